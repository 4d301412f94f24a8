import { defectOf } from '../../../../machines/backup/defects.ts';
import { latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { type E2dEntry, isBehind } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import {
  newestToContinue,
  type StoredLineageState,
} from '../../../../machines/backup/stored-lineage.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { readHistoryEnd } from '../digests/stored-end.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots, StoreView } from '../open-snapshots.ts';
import { changeLogDirectoryOf } from './segments/change-log-layout.ts';
import { listLatestChangeLogs } from './segments/list-change-logs.ts';

interface ClusterLookup extends Bounds {
  readonly lineage: string;
  /** A listing that the caller already has. */
  readonly listing?: Pick<Listing, 'entries'>;
}

interface ContinueOptions extends ClusterLookup {
  readonly snapshots: StoreView & Pick<OpenSnapshots, 'config'>;
  readonly clock: Clock;
  /** Also continues a change log that is due for a new snapshot. */
  readonly ofAnyAge?: boolean;
}

/**
 * Finds the snapshot whose change log this node can continue after a takeover. `atMs` is when the
 * snapshot was taken, on this node's monotonic clock. Returns null if a new snapshot is needed.
 */
export async function findLogToContinue(
  stored: StoredLineageState,
  current: Parameters<typeof newestToContinue>[1],
  { snapshots, clock, ofAnyAge, ...cluster }: ContinueOptions,
): Promise<{ readonly record: SnapshotRecord; readonly atMs: number } | null> {
  if (stored.newest === null || isBehind(current, stored.newest.record)) return null;
  const newest = await findLatestLogBase(snapshots, cluster);
  const nowMs = clock.wallTime().getTime();
  const withinMs = ofAnyAge ? Infinity : snapshots.config.fullIntervalMs;
  const record = newestToContinue({ ...stored, newest }, current, { nowMs, withinMs });
  if (record === null || !(await endsWithDigest(record, snapshots, cluster))) return null;
  return { record, atMs: clock.nowMs() - Math.max(0, nowMs - Date.parse(record.takenAt)) };
}

/** S35: a log that an earlier release wrote last cannot be compared with etcd. */
async function endsWithDigest(
  record: SnapshotRecord,
  { catalogue: { store }, keys }: StoreView,
  { signal }: Bounds,
): Promise<boolean> {
  const { objects } = store;
  const directory = changeLogDirectoryOf({ lineage: record.lineage, snapshotId: record.id });
  const listed = new Map([[record.id, await objects.list(directory, { signal })]]);
  const end = await readHistoryEnd([record], listed, { objects, keys, signal });
  return end !== null && end.verified.digest !== null;
}

/**
 * Returns the latest snapshot that has a change log, or else the newest snapshot. Returns null if
 * that one has a known defect.
 */
export async function findLatestLogBase(
  { catalogue }: StoreView,
  { lineage, listing, signal }: ClusterLookup,
): Promise<E2dEntry | null> {
  const { entries } = listing ?? (await catalogue.list({ signal }));
  const snapshotsOfLineage = latestHistoryOf(entries, lineage);
  const records = snapshotsOfLineage.map(({ record }) => record);
  const logs = await listLatestChangeLogs(catalogue.store.objects, records, { signal });
  const entry = snapshotsOfLineage.find(({ id }) => logs.has(id)) ?? snapshotsOfLineage[0];
  if (entry === undefined || defectOf(entry) !== null) return null;
  return entry.proof?.withoutChanges === undefined ? entry : null;
}
