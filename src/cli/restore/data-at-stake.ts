import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { inSeries } from '../../../machines/in-series.ts';
import { isBeside } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

/**
 * Returns the reason why no snapshot can be restored now, whatever an operator says: other nodes
 * have data, or may have (S2). Returns null when none has.
 */
export function heldData({ peers, waitingFor }: StatusReport): string | null {
  // The node itself may have seen that nothing is at stake, as with a member that had left before.
  const isClear = waitingFor?.rule === 'S4' || waitingFor?.rule === 'S6';
  const holders = peers.filter(
    ({ data, status }) => status === 'running' || (data !== 'none' && !isClear),
  );
  if (holders.length === 0) return null;
  const names = inSeries(holders.map(({ name }) => name));
  return `${names} ${holders.length === 1 ? 'has' : 'have'} data, or may have, and data outranks every snapshot (S2)`;
}

/**
 * Returns the voters of the cluster that this snapshot was taken of, except those that are here.
 * They may still have its data (S2). The node asks for one thing at a time, and may be asking for
 * another now.
 */
export function votersAway({ etcd, peers }: StatusReport, entry: SnapshotEntry): readonly string[] {
  if (entry.kind !== 'e2d') return [];
  const own = { peerUrl: '', clientUrl: etcd.clientUrl };
  const here = [own, ...peers.filter(({ liveness }) => liveness === 'alive')];
  return entry.record.members
    .filter((member) => !member.learner && !here.some((node) => isBeside(node, member)))
    .map(({ name, id, peerUrls }) => `${name || id} at ${peerUrls[0]}`);
}
