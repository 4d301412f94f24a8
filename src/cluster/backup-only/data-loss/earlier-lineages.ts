import { externalClusters } from '../../../../machines/backup/graph/backed-up-clusters.ts';
import {
  type ExternalLineage,
  lastActiveMs,
} from '../../../../machines/backup/graph/external-lineages.ts';
import { externalLineages } from '../../../../machines/backup/graph/graph.ts';
import { isE2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { BackupReader } from '../../backup/listing/backup-reader.ts';
import { listRecentLogs } from '../../backup/listing/latest-logs.ts';
import { restoreTargetFor } from '../../backup/listing/restorable-points.ts';
import type { StoreView } from '../../backup/open-snapshots.ts';

/** A lineage that stopped this shortly before the last one may be the same cluster's. */
const recentMs = 60_000;

interface Source extends Bounds {
  readonly store: StoreView;
}

/**
 * S40: returns the lineages that a new one may follow, the most likely first. They are of the
 * cluster with its ID or one of its addresses. If none has, all machines may be new, so it is the
 * cluster that was backed up last. There are several only if a clone or a second writer ran.
 */
export async function earlierLineages(
  first: SnapshotRecord,
  backup: BackupReader,
  source: Source,
): Promise<readonly ExternalLineage[]> {
  const { entries, logs } = backup.contents;
  const all = externalLineages(entries);
  const likeness = ({ newest }: ExternalLineage) => likenessOf(newest.record, first);
  const [related] = all.toSorted((a, b) => likeness(b) - likeness(a));
  if (related === undefined) return [];
  await listRecentLogs(
    backup,
    all.map(({ snapshots }) => snapshots),
  );
  const names = externalClusters(all, logs).find((cluster) => cluster.includes(related.name));
  const own = all.filter(({ name }) => (names ?? [related.name]).includes(name));
  const last = (await withLatestWrites(own, backup, source)) ?? related;
  const sinceMs = Math.max(last.sinceMs, lastActiveMs(last, logs) - recentMs);
  const alongside = all.filter(
    (lineage) =>
      lineage !== last && likeness(lineage) === 2 && lastActiveMs(lineage, logs) > sinceMs + 1_000,
  );
  return [last, ...alongside];
}

/** An earlier writer may have outlived the one that started last. */
async function withLatestWrites(
  lineages: readonly ExternalLineage[],
  { listing }: BackupReader,
  { store, signal }: Source,
): Promise<ExternalLineage | undefined> {
  if (lineages.length < 2) return lineages[0];
  const entries = listing.entries.filter(
    (entry) => isE2dEntry(entry) && lineages.some(({ name }) => name === entry.record.lineage),
  );
  const backup = BackupReader.of(store, { ...listing, entries }, { signal });
  const lived = await backup.histories(restoreTargetFor(null, backup));
  const latest = 'kind' in lived ? undefined : lived[0]?.lineage;
  return lineages.find(({ name }) => name === latest) ?? lineages[0];
}

/** Many clusters have the same endpoints, such as 127.0.0.1, so those count least. */
function likenessOf(a: SnapshotRecord, b: SnapshotRecord): number {
  const share = (namesOf: (record: SnapshotRecord) => readonly string[]) =>
    namesOf(a).some((name) => namesOf(b).includes(name));
  const identity = ({ external, members }: SnapshotRecord) => [
    external?.clusterId ?? '',
    ...members.flatMap(({ peerUrls }) => peerUrls),
  ];
  return share(identity) ? 2 : Number(share(({ external }) => external?.endpoints ?? []));
}
