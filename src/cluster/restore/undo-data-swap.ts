import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { runOn, words } from '../../../machines/advice/wording.ts';
import type { DataOwner } from '../../../machines/disk-facts.ts';
import { hasMember } from '../../adapters/etcd/data-dir/member-layout.ts';
import { moveAside, movedAsideAt, moveIntoPlace } from '../../adapters/etcd/data-dir/move-aside.ts';
import { hasHadLeader } from '../../adapters/etcd/data-dir/wal-end.ts';
import { readOwner } from '../../adapters/etcd/data-dir/wal-owner.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/** The name suffix for restored data that is undone because too few other nodes restored it. */
const undoneSuffix = 'unfollowed';

/**
 * Undoes the latest restore with two renames: moves the restored data aside and puts the previous
 * data back. Returns that data's owner. If it throws `E2D_RESTORE_FAILED`, nothing has moved.
 */
export async function takeDataBack(dataDir: string, now: Date): Promise<DataOwner> {
  const previousDir = await findPreRestoreData(dataDir);
  if (previousDir === null) throw cannotUndoError(`its previous data is no longer in ${dataDir}`);
  if (await hasHadLeader(join(dataDir, 'member', 'wal')))
    throw cannotUndoError('the restored cluster may have accepted writes');
  await moveAside(dataDir, undoneSuffix, now);
  await moveIntoPlace(join(dataDir, previousDir), dataDir);
  return readOwner(join(dataDir, 'member', 'wal'));
}

/**
 * Finishes an interrupted `takeDataBack`, even after its last rename, and returns the data's owner.
 * Returns null if none was started since the latest restore.
 */
export async function resumeTakingBack(dataDir: string): Promise<DataOwner | null> {
  const [latest = ''] = await listMovedAside(dataDir);
  if (!latest.endsWith(`.${undoneSuffix}`)) return null;
  if (!(await hasMember(dataDir))) {
    const previousDir = await findPreRestoreData(dataDir);
    if (previousDir === null) return null;
    await moveIntoPlace(join(dataDir, previousDir), dataDir);
  }
  return readOwner(join(dataDir, 'member', 'wal'));
}

/** Lists the directories that were moved aside, newest first. */
async function listMovedAside(dataDir: string): Promise<readonly string[]> {
  const names = await readdir(dataDir);
  return names
    .filter((name) => movedAsideAt(name) !== null)
    .sort()
    .reverse();
}

/** Finds the data that the latest restore moved aside. Older data may be from another cluster. */
async function findPreRestoreData(dataDir: string): Promise<string | null> {
  const names = await listMovedAside(dataDir);
  const previousDir = names.find((name) => !name.endsWith(`.${undoneSuffix}`));
  if (!previousDir?.endsWith('.restored')) return null;
  const owner = await readOwner(join(dataDir, previousDir, 'wal')).catch(() => null);
  return owner && previousDir;
}

function cannotUndoError(problem: string): E2dError {
  return new E2dError(`Cannot reverse the restore on this node: ${problem}.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: words`To continue with the remaining data, ${runOn('the node with the latest data', 'recover')}.`,
  });
}
