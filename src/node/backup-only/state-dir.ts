import { basename, join } from 'node:path';
import { identityPath } from '../../adapters/etcd/data-dir/identity-file.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { isKnownToExist } from '../../base/files/exists.ts';

/** The `--state-dir` of e2d-backup.service. */
export const serviceStateDir = '/var/lib/e2d-backup';

const markerIn = (stateDir: string) => join(stateDir, 'backup-only');

/** Lets commands give the right advice after this process has exited. */
export function markBackupStateDir(stateDir: string): Promise<void> {
  return writeFileAtomically(markerIn(stateDir), '');
}

/** The service's directory has no marker if its options have never been valid. */
export async function isBackupStateDir(stateDir: string): Promise<boolean> {
  if (await isKnownToExist(identityPath(stateDir))) return false;
  return basename(stateDir) === basename(serviceStateDir) || isKnownToExist(markerIn(stateDir));
}
