import { join } from 'node:path';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { EtcdBinaries, EtcdSearch } from './etcd-binaries.ts';
import { findEtcd } from './find.ts';
import { installEtcd } from './install.ts';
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
  return installEtcd({ ...options, passedOver: rejectionReasons }).catch((error) => {
    // The image's cache is read-only, and the backup chart must work with any cluster's version.
    const { POD_SCRATCH_BYTES: scratch, E2D_STATE_DIR: stateDir } = options.env;
    const cacheDir = scratch && stateDir && join(stateDir, 'etcd-cache');
    const isUnwritable = error instanceof E2dError && error.code === 'E2D_ETCD_CACHE';
    if (!isUnwritable || !cacheDir || cacheDir === options.cacheDir) throw error;
    return locateEtcd({ ...options, cacheDir });
  });
}
