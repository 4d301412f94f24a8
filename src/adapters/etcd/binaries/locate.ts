import type { EtcdBinaries, EtcdSearch } from './etcd-binaries.ts';
import { findEtcd } from './find.ts';
import type { OnProgress } from './progress.ts';

export interface EtcdLocateOptions extends EtcdSearch {
  readonly onProgress: OnProgress;
}

/**
 * Finds etcd, or installs it if there is none. Throws the errors of `findEtcd` and `installEtcd`.
 */
export async function locateEtcd(options: EtcdLocateOptions): Promise<EtcdBinaries> {
  const { binaries, passedOver: rejectionReasons } = await findEtcd(options);
  if (binaries !== null) return binaries;
  // Loaded lazily, because most starts install nothing.
  const { installEtcd } = await import('./install.ts');
  return installEtcd({ ...options, passedOver: rejectionReasons });
}
