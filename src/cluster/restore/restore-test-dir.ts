import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { removeStaleScratch } from './offline/scratch-directory.ts';

/** The directory in the state dir where a node runs restore tests, one at a time. */
export function restoreTestDirOf(stateDir: string): string {
  return join(stateDir, 'proving');
}

/**
 * Cleans up a restore test that a killed e2d left behind, and kills its etcd. The leftovers can be
 * two copies of the database, on etcd's disk. The caller must hold the state dir lock.
 */
export async function clearRestoreTestDir(stateDir: string): Promise<void> {
  const directory = restoreTestDirOf(stateDir);
  await removeStaleScratch(directory);
  await rm(directory, { recursive: true, force: true });
}
