import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EtcdBinaries } from '../../../../../src/adapters/etcd/binaries/etcd-binaries.ts';

/** Returns the same etcd, reporting itself as a release candidate. e2d does not write its WAL. */
export async function asPreRelease(
  binaries: EtcdBinaries,
  directory: string,
): Promise<EtcdBinaries> {
  const etcd = join(directory, 'etcd-rc');
  const version = `[ "$1" = --version ] && exec echo 'etcd Version: ${binaries.version}-rc.1'`;
  await writeFile(etcd, `#!/bin/sh\n${version}\nexec '${binaries.etcd}' "$@"\n`, { mode: 0o700 });
  return { ...binaries, etcd };
}
