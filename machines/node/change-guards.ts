import { snapshotsAreOurs } from './backup-guards.ts';
import { changesAreWanted, endOfChain } from './change-readings.ts';
import type { NodeContext } from './context.ts';

/** The guards of the changes since a full snapshot. */

export function changesAreToFollow(context: NodeContext): boolean {
  const { last } = context.backup;
  const isThere = last !== null && endOfChain(context) === null;
  return changesAreWanted(context) && isThere && snapshotsAreOurs(context);
}

/** Also true once there is another full snapshot: changes are then followed from there. */
export function changesAreToRest(context: NodeContext): boolean {
  const { followed } = context.changes ?? {};
  const isAnother = followed !== undefined && followed.snapshotId !== context.backup.last?.id;
  return isAnother || !changesAreToFollow(context);
}

export function changesWait({ changes }: NodeContext): boolean {
  return changes?.followed?.waits ?? false;
}

/** This node followed the changes until it was told to stop. */
export function changesAreLeft({ changes }: NodeContext): boolean {
  return changes?.followed !== undefined;
}
