import { isBehind, type LogPosition } from '../backup/snapshot-order.ts';
import type { ClusterId, MemberStatus } from '../facts.ts';

/** What e2d last saw of the cluster of a lineage. */
export interface LineageEvidence {
  readonly lineage: string;
  readonly clusterId: ClusterId;
  readonly position: LogPosition;
}

/** Why a lineage cannot be continued. */
export interface Doubt {
  /** A clause. */
  readonly text: string;
  /** True if etcd is shown to have another history. Otherwise e2d only cannot tell. */
  readonly isOtherHistory: boolean;
}

export const unproved = (text: string): Doubt => ({ text, isOtherHistory: false });
export const disproved = (text: string): Doubt => ({ text, isOtherHistory: true });

export function isDoubt(result: LineageEvidence | Doubt): result is Doubt {
  return 'isOtherHistory' in result;
}

export function positionOf({ revision, raftTerm, raftAppliedIndex }: MemberStatus): LogPosition {
  return { revision, raftTerm, raftIndex: raftAppliedIndex };
}

/**
 * S26: returns what a member's status, read through the quorum, shows against a lineage. Null
 * proves nothing, because a restore can repeat both the cluster ID and the position.
 */
export function doubtFromStatus(
  { clusterId, position }: LineageEvidence,
  status: MemberStatus,
): Doubt | null {
  if (status.clusterId !== clusterId) return disproved(`the cluster ID is now ${status.clusterId}`);
  // S38: a member that has skipped writes is behind too.
  if (!isBehind(positionOf(status), position)) return null;
  return disproved('etcd is behind it, as after a restore or a revert');
}
