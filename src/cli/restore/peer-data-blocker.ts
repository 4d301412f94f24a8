import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { joinWithAnd } from '../../../machines/join-with-and.ts';
import { isNodeOfMember } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

/**
 * Returns why no snapshot can be restored now, even with confirmation: other nodes have data, or
 * may have (S2). Returns null if none has.
 */
export function peerDataBlocker({ peers, waitingFor }: StatusReport): string | null {
  // The node may already know that a peer's data is irrelevant, as with a member that has left.
  const isPeerDataIrrelevant = waitingFor?.rule === 'S4' || waitingFor?.rule === 'S6';
  const holders = peers.filter(
    ({ data, status }) => status === 'running' || (data !== 'none' && !isPeerDataIrrelevant),
  );
  if (holders.length === 0) return null;
  const names = joinWithAnd(holders.map(({ name }) => name));
  return `${names} may still have data, which takes precedence over any snapshot (S2)`;
}

/**
 * Returns the voters recorded in this snapshot that are not reachable. They may still have the
 * cluster's data (S2). The node reports one blocker at a time, so it may not mention them.
 */
export function unreachableVoters(
  { etcd, peers }: StatusReport,
  entry: SnapshotEntry,
): readonly string[] {
  if (entry.kind !== 'e2d') return [];
  const local = { peerUrl: '', clientUrl: etcd.clientUrl };
  const reachable = [local, ...peers.filter(({ liveness }) => liveness === 'alive')];
  return entry.record.members
    .filter((member) => !member.learner && !reachable.some((node) => isNodeOfMember(node, member)))
    .map(({ name, id, peerUrls }) => `${name || id} at ${peerUrls[0]}`);
}
