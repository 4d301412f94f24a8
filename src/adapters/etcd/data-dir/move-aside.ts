import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { isTaken } from '../../../base/files/exists.ts';
import { mountsIn } from '../../../base/files/mounts.ts';
import { syncDirectory } from '../../../base/files/sync-directory.ts';
import { isVacant, timeInName } from './member-layout.ts';
import { moveIntoMember, moveOutOfMember } from './mounted-member.ts';

const movedName = /^member\.(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.[a-z0-9-]+$/;

/**
 * Renames `<data-dir>/member` to `<data-dir>/member.<utc time>.<reason>`, and never deletes data
 * (S3). Returns the new path, or null if there is nothing to move. The rename stays inside the data
 * dir, which may be a mount point. A linked WAL stays on its disk, and belongs to the new path.
 * Throws `E2D_MOVE_ASIDE` if nothing could be moved.
 */
export async function moveAside(
  dataDir: string,
  reason: string,
  now: Date,
): Promise<string | null> {
  const from = join(dataDir, 'member');
  const time = timeInName(now);
  const slug = reason
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '');
  const to = join(dataDir, `member.${time}.${slug === '' ? 'unknown' : slug}`);
  if (await isTaken(to)) throw moveAsideError(from, `${to} already exists`);
  return moveMemberTo(dataDir, to);
}

/** Like `moveAside`, to a path in the data dir that the caller has chosen. */
export async function moveMemberTo(dataDir: string, to: string): Promise<string | null> {
  const from = join(dataDir, 'member');
  try {
    if (!(await isTaken(from)) || (await isVacant(dataDir))) return null;
    await oneMoveAtATime(dataDir, async () => {
      if ((await mountsIn(from)).length === 0) return rename(from, to);
      return moveOutOfMember(from, to);
    });
  } catch (error) {
    throw moveAsideError(from, textOf(error), error);
  }
  await syncDirectory(dataDir);
  return to;
}

/** Makes `from` the data dir's `member`, after `moveAside`. A crash leaves it in one of the two. */
export async function moveIntoPlace(from: string, dataDir: string): Promise<void> {
  const member = join(dataDir, 'member');
  await oneMoveAtATime(dataDir, async () => {
    if (!(await isVacant(dataDir))) return rename(from, member);
    return moveIntoMember(from, member);
  });
  await syncDirectory(dataDir);
}

const lastMoves = new Map<string, Promise<unknown>>();

/** Keeps the clean-up of interrupted moves from disturbing one that this process still runs. */
export function oneMoveAtATime<T>(dataDir: string, move: () => Promise<T>): Promise<T> {
  const result = (lastMoves.get(dataDir) ?? Promise.resolve()).then(move);
  lastMoves.set(
    dataDir,
    result.catch(() => null),
  );
  return result;
}

/** Parses the time at which a directory was moved aside from its name. Null for other names. */
export function movedAsideAt(name: string): Date | null {
  const parts = movedName.exec(name)?.slice(1);
  if (parts === undefined) return null;
  const [year, month, day, hour, minute, second] = parts;
  const at = new Date(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  return Number.isNaN(at.getTime()) ? null : at;
}

function moveAsideError(from: string, problem: string, cause?: unknown): E2dError {
  return new E2dError(`Cannot move aside the data in ${from} (S3): ${problem}.`, {
    code: 'E2D_MOVE_ASIDE',
    remedy: `Check that ${from} is a directory, and that its disks are writable and not full.`,
    cause,
  });
}
