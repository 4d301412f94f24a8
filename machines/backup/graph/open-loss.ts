/** S40: an etcd that has lost its data, until it is restored or an operator accepts that. */

import { countOf } from '../../phrases.ts';
import type { DataLossReport } from '../../status-report.ts';
import { endOfHistory, pointArgument } from '../../suggested-command.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { utcSeconds } from '../snapshot-id.ts';
import type { LostCluster, SnapshotRecord } from '../snapshot-record.ts';
import { latestHistoryOf, snapshotsOf } from './graph.ts';

/** Returns the clusters whose data a lineage lacks, oldest first. */
export function lostBefore(
  entries: readonly SnapshotEntry[],
  lineage: string,
): readonly LostCluster[] {
  return snapshotsOf(entries, lineage)[0]?.record.dataLoss?.lost ?? [];
}

export function openLoss(
  entries: readonly SnapshotEntry[],
  lineage: string,
): DataLossReport | undefined {
  const [newest] = snapshotsOf(entries, lineage);
  return newest && lossReportOf(newest.record);
}

export function lossReportOf({
  lineage,
  takenAt: at,
  dataLoss,
}: Pick<SnapshotRecord, 'lineage' | 'takenAt' | 'dataLoss'>): DataLossReport | undefined {
  if (dataLoss === undefined || dataLoss.lost.length === 0) return undefined;
  const lost = dataLoss.lost.map(({ lineage, snapshotId, keys, backedUpAtMs }) => ({
    lineage,
    restorePoint: pointArgument(endOfHistory(snapshotId)),
    keys,
    at: utcSeconds(backedUpAtMs),
  }));
  return { lineage, keys: dataLoss.keys, at, lost };
}

/** Returns a phrase such as "60 keys at 2026-11-21T09:00:00Z". */
export function keysAtTime({ keys, at }: Pick<DataLossReport, 'keys' | 'at'>): string {
  return `${keys === null ? 'an unknown number of keys' : countOf(keys, 'key')} at ${at}`;
}

/** Returns the snapshots that retention keeps for a lost cluster, each with the reason. */
export function heldForLoss(entries: readonly SnapshotEntry[], lineage: string) {
  return lostBefore(entries, lineage)
    .flatMap((lost) => latestHistoryOf(entries, lost.lineage))
    .map(({ id }) => [id, 'Kept because etcd has lost this data (S40).'] as const);
}

/** The name of this marker is its whole content. */
export function acceptedLossKey({ lineage }: Pick<LostCluster, 'lineage'>): string {
  return `e2d.verdicts/accepted-loss/${lineage}`;
}

export function withoutAcceptedLosses(
  entry: SnapshotEntry,
  markers: readonly string[],
): SnapshotEntry {
  if (entry.kind !== 'e2d' || entry.record.dataLoss === undefined) return entry;
  const { dataLoss, ...record } = entry.record;
  const lost = dataLoss.lost.filter((one) => !markers.includes(acceptedLossKey(one)));
  return { ...entry, record: { ...record, ...(lost[0] && { dataLoss: { ...dataLoss, lost } }) } };
}
