import { join } from 'node:path';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { inspectDataDir } from '../../../adapters/etcd/data-dir/inspect-data-dir.ts';
import { readOwner } from '../../../adapters/etcd/data-dir/wal-owner.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';

/**
 * Checks a restored data dir before it is installed: the database and WAL must exist and have valid
 * headers. Returns the member and cluster IDs. The cluster ID is the same for every restore with
 * the same initial cluster and token. Throws `E2D_RESTORE_FAILED` if the check fails.
 */
export async function verifyRestoredDataDir(dataDir: string): Promise<DataOwner> {
  const { data } = await inspectDataDir(dataDir);
  if (data.kind === 'unreadable') throw invalidRestoredDirError(dataDir, data.problem);
  if (data.kind !== 'readable')
    throw invalidRestoredDirError(dataDir, 'it contains no member data');
  try {
    return await readOwner(join(dataDir, 'member', 'wal'));
  } catch (cause) {
    throw invalidRestoredDirError(dataDir, textOf(cause), cause);
  }
}

function invalidRestoredDirError(dataDir: string, problem: string, cause?: unknown): E2dError {
  return new E2dError(`The restored data directory ${dataDir} is invalid: ${problem}.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: 'Restore the snapshot again.',
    cause,
  });
}
