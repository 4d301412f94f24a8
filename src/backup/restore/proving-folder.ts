import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { removeStaleScratch } from './offline/scratch-folder.ts';

/** The folder in the state dir where a node proves its snapshots, one at a time. */
export function provingFolderOf(stateDir: string): string {
  return join(stateDir, 'proving');
}

/**
 * Removes all that a killed e2d has left of a proof, after ending the etcd in it: a copy or two of
 * the database, on the disk that etcd writes to. Only for who holds the lock of the state dir.
 */
export async function clearProvingFolder(stateDir: string): Promise<void> {
  const folder = provingFolderOf(stateDir);
  await removeStaleScratch(folder);
  await rm(folder, { recursive: true, force: true });
}
