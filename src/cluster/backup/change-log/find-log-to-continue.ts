import { defectOf } from '../../../../machines/backup/defects.ts';
import {
  type E2dEntry,
  isBehind,
  latestHistory,
  snapshotsByLineage,
} from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import {
  newestToContinue,
  type StoredLineageState,
} from '../../../../machines/backup/stored-lineage.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots, StoreView } from '../open-snapshots.ts';
import { lastRevisionIn, listLatestChangeLogs } from './segments/list-change-logs.ts';

/** Hashing reads all keys. */
const hashTimeoutMs = 60_000;

interface ClusterLookup extends Bounds {
  readonly lineage: string;
  readonly endpoint: Pick<EtcdEndpoint, 'hashKv'>;
  /** A listing that the caller already has. */
  readonly listing?: Pick<Listing, 'entries'>;
}

interface ContinueOptions extends ClusterLookup {
  readonly snapshots: StoreView & Pick<OpenSnapshots, 'config'>;
  readonly clock: Clock;
}

/**
 * Finds the snapshot whose change log this node can continue after a takeover. `atMs` is when the
 * snapshot was taken, on this node's monotonic clock. Returns null if a new snapshot is needed.
 */
export async function findLogToContinue(
  stored: StoredLineageState,
  current: Parameters<typeof newestToContinue>[1],
  { snapshots, clock, ...cluster }: ContinueOptions,
): Promise<{ readonly record: SnapshotRecord; readonly atMs: number } | null> {
  if (stored.newest === null || isBehind(current, stored.newest.record)) return null;
  const newest = await findLatestLogBase(snapshots, cluster);
  const nowMs = clock.wallTime().getTime();
  const withinMs = snapshots.config.fullIntervalMs;
  const record = newestToContinue({ ...stored, newest }, current, { nowMs, withinMs });
  if (record === null) return null;
  return { record, atMs: clock.nowMs() - Math.max(0, nowMs - Date.parse(record.takenAt)) };
}

/**
 * Returns the latest snapshot that has a change log, or else the newest snapshot. S6: the cluster
 * may have been rolled back since, so there must be something to compare with etcd: a segment,
 * which the follower reads again, or the snapshot's hash of all keys. Returns null otherwise.
 */
export async function findLatestLogBase(
  { catalogue }: StoreView,
  { lineage, endpoint, listing, signal }: ClusterLookup,
): Promise<E2dEntry | null> {
  const { entries } = listing ?? (await catalogue.list({ signal }));
  const snapshotsOfLineage = latestHistory(snapshotsByLineage(entries).get(lineage) ?? []);
  const records = snapshotsOfLineage.map(({ record }) => record);
  const logs = await listLatestChangeLogs(catalogue.store.objects, records, { signal });
  const entry = snapshotsOfLineage.find(({ id }) => logs.has(id)) ?? snapshotsOfLineage[0];
  if (entry === undefined || defectOf(entry) !== null) return null;
  if (entry.proof?.withoutChanges !== undefined) return null;
  if (lastRevisionIn(logs.get(entry.id) ?? []) > 0) return entry;
  const { hashKv, revision } = entry.record;
  if (hashKv === null) return null;
  const bounds = { signal, timeoutMs: hashTimeoutMs };
  const live = await endpoint.hashKv(revision, bounds).catch(() => null);
  signal.throwIfAborted();
  const isSame = live?.hash === hashKv.hash && live.compactRevision === hashKv.compactRevision;
  return isSame ? entry : null;
}
