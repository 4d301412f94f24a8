import { readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import type { DataOwner } from '../../../machines/disk-facts.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { moveAside, movedAsideAt } from '../../etcd/data-dir/move-aside.ts';
import { hasHadLeader } from '../../etcd/data-dir/wal-end.ts';
import { readOwner } from '../../etcd/data-dir/wal-owner.ts';
import { syncFolder } from '../../files/sync-folder.ts';

/** Names what was restored here and too few others have followed. */
const unfollowed = 'unfollowed';

/**
 * Takes the data of before the latest restore into its place again, by two renames, and moves what
 * was restored aside. Returns whose data it is. Throws `E2D_RESTORE_FAILED`, and nothing has moved
 * then.
 */
export async function takeDataBack(dataDir: string, now: Date): Promise<DataOwner> {
  const former = await dataOfBefore(dataDir);
  if (former === null) throw refusal(`the data of before is not in ${dataDir} any more`);
  if (await hasHadLeader(join(dataDir, 'member', 'wal')))
    throw refusal('what was restored may have taken writes');
  await moveAside(dataDir, unfollowed, now);
  await place(former, dataDir);
  return readOwner(join(dataDir, 'member', 'wal'));
}

/**
 * Completes a way back that was cut short, also after its last rename, and returns whose data it
 * is. Null where none was begun since the latest restore.
 */
export async function resumeTakingBack(dataDir: string): Promise<DataOwner | null> {
  const [latest = ''] = await movedAside(dataDir);
  if (!latest.endsWith(`.${unfollowed}`)) return null;
  if (!(await readdir(dataDir)).includes('member')) {
    const former = await dataOfBefore(dataDir);
    if (former === null) return null;
    await place(former, dataDir);
  }
  return readOwner(join(dataDir, 'member', 'wal'));
}

/** Returns the names of what was moved aside, the latest first. */
async function movedAside(dataDir: string): Promise<readonly string[]> {
  const names = await readdir(dataDir);
  return names
    .filter((name) => movedAsideAt(name) !== null)
    .sort()
    .reverse();
}

/** Finds what the latest restore moved aside: an earlier one may have been of another cluster. */
async function dataOfBefore(dataDir: string): Promise<string | null> {
  const names = await movedAside(dataDir);
  const former = names.find((name) => !name.endsWith(`.${unfollowed}`));
  if (!former?.endsWith('.restored')) return null;
  const owner = await readOwner(join(dataDir, former, 'wal')).catch(() => null);
  return owner && former;
}

async function place(former: string, dataDir: string): Promise<void> {
  await rename(join(dataDir, former), join(dataDir, 'member'));
  await syncFolder(dataDir);
}

function refusal(problem: string): E2dError {
  return new E2dError(`This node cannot go back to the cluster of before: ${problem}.`, {
    code: 'E2D_RESTORE_FAILED',
    remedy: '"e2d recover", on the node with the latest data, goes on with what is left.',
  });
}
