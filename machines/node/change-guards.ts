import { changesAreWanted, endOfChain } from '../backup/change-log.ts';
import { snapshotsAreOurs } from '../backup/taking-snapshots.ts';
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

/**
 * Every node completes the change log when it stops. It cannot know whether the node that writes
 * the log is stopping too, or is in the middle of a takeover.
 */
export function changesAreLeft(context: NodeContext): boolean {
  const { lineage, plan } = context.identity;
  // During a restore, etcd may already belong to another lineage than the identity says.
  const isMember = context.hasServed && lineage !== null && plan === null;
  return context.changes?.followed !== undefined || (isMember && changesAreWanted(context));
}
