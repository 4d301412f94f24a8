import { parseSegmentName } from '../../../../../machines/backup/change-log-segments.ts';
import { lastSnapshots } from '../../../../../machines/backup/graph/external-lineages.ts';
import { lineagesIn, snapshotsOf } from '../../../../../machines/backup/graph/graph.ts';
import { historyOf } from '../../../../../machines/backup/graph/histories.ts';
import { recordedEnds } from '../../../../../machines/backup/graph/lineage-ends.ts';
import { takeoverPoints } from '../../../../../machines/backup/graph/lineages.ts';
import {
  includeLastWrites,
  lowestId,
  windowSizes,
} from '../../../../../machines/backup/planner/view.ts';
import type { SnapshotEntry } from '../../../../../machines/backup/snapshot-entry.ts';
import { type E2dEntry, latestHistory } from '../../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import type {
  Bounds,
  ListBounds,
  ObjectStore,
  StoredObject,
} from '../../../../adapters/object-stores/object-store.ts';
import { inParallel } from '../../../../base/clock/in-parallel.ts';
import { lineageDirectory } from './change-log-layout.ts';

const removalConcurrency = 8;

type SegmentsBySnapshot = ReadonlyMap<string, readonly StoredObject[]>;

/** Lists the change log segments of a lineage, grouped by the ID of their base snapshot. */
export async function listChangeLogs(
  objects: ObjectStore,
  lineage: string,
  bounds: ListBounds,
): Promise<SegmentsBySnapshot> {
  const directory = lineageDirectory(lineage);
  const bySnapshot = new Map<string, StoredObject[]>();
  for (const object of await objects.list(directory, bounds)) {
    const [id = ''] = object.key.slice(directory.length).split('/');
    const segments = bySnapshot.get(id) ?? [];
    segments.push(object);
    bySnapshot.set(id, segments);
  }
  return bySnapshot;
}

/**
 * Lists the change logs of the latest snapshots that have one. The snapshots must be of one
 * lineage, newest first. A change log can continue for a day, even if newer snapshots are taken.
 */
export async function listLatestChangeLogs(
  objects: ObjectStore,
  newestFirst: readonly Pick<SnapshotRecord, 'id' | 'lineage'>[],
  { signal }: Bounds,
): Promise<SegmentsBySnapshot> {
  const [newest] = newestFirst;
  if (newest === undefined) return new Map();
  const { lineage } = newest;
  let latest: SegmentsBySnapshot = new Map();
  for (const count of windowSizes(newestFirst.length)) {
    const ids = newestFirst.slice(0, count).map(({ id }) => id);
    const [oldest = ''] = [...ids].sort();
    const after = `${lineageDirectory(lineage)}${oldest}`;
    const found = await listChangeLogs(objects, lineage, { signal, after });
    latest = new Map([...found].filter(([id]) => ids.includes(id)));
    if (includeLastWrites(ids.filter((id) => latest.has(id)))) break;
  }
  return latest;
}

/** Returns the last revision in these segments according to their names, or 0 if there is none. */
export function lastRevisionIn(segments: Iterable<StoredObject>): number {
  let last = 0;
  for (const { key } of segments) {
    const name = parseSegmentName(key.slice(key.lastIndexOf('/') + 1));
    last = Math.max(last, name?.last ?? 0);
  }
  return last;
}

/**
 * Sets `changesUpTo` where a lineage kept storing changes after another lineage was restored from
 * it. In that case the restored lineage has not replaced it.
 */
export async function withLaterChanges(
  objects: ObjectStore,
  entries: readonly SnapshotEntry[],
  { signal }: Bounds,
): Promise<readonly SnapshotEntry[]> {
  const later = new Map<SnapshotEntry, SnapshotEntry>();
  for (const [origin, revision] of takeoverPoints(entries)) {
    const directory = lineageDirectory(origin.record.lineage);
    const next = String(revision + 1).padStart(12, '0');
    const { snapshots } = historyOf(origin, entries);
    const upToOrigin = snapshots.slice(snapshots.indexOf(origin));
    const base = lastSnapshots({ snapshots: upToOrigin }).at(-1) ?? origin;
    const after = `${directory}${base.id}/${next}`;
    const changesUpTo = lastRevisionIn(await objects.list(directory, { signal, after }));
    if (changesUpTo > revision) later.set(origin, { ...origin, changesUpTo });
  }
  const marked = entries.map((entry) => later.get(entry) ?? entry);
  return withChangesPastEnds(objects, marked, { signal });
}

/** S35: sets `storedUpTo` where a lineage has changes after the end that another has recorded. */
async function withChangesPastEnds(
  objects: ObjectStore,
  entries: readonly SnapshotEntry[],
  bounds: Bounds,
): Promise<readonly SnapshotEntry[]> {
  const ends = new Map<string, number>();
  for (const { snapshots } of lineagesIn(entries)) {
    const { parentEnd, outlived } = recordedEnds(snapshots);
    for (const { lineage, revision } of outlived.concat(parentEnd ?? []))
      ends.set(lineage, Math.min(revision, ends.get(lineage) ?? revision));
  }
  const later = new Map<SnapshotEntry, SnapshotEntry>();
  for (const [lineage, revision] of ends) {
    const snapshots = snapshotsOf(entries, lineage);
    const [newest] = snapshots;
    const storedUpTo = await lastChangeAfter(objects, snapshots, revision, bounds);
    if (newest && storedUpTo > revision) later.set(newest, { ...newest, storedUpTo });
  }
  return entries.map((entry) => later.get(entry) ?? entry);
}

/**
 * Returns the last revision in the change log of a lineage's latest history. It may be too low if
 * no segment starts after `revision`.
 */
export async function lastChangeAfter(
  objects: ObjectStore,
  newestFirst: readonly E2dEntry[],
  revision: number,
  { signal }: Bounds,
): Promise<number> {
  const history = latestHistory(newestFirst);
  const lineage = history[0]?.record.lineage;
  if (lineage === undefined) return 0;
  const bases = lastSnapshots({ snapshots: history });
  const next = String(revision + 1).padStart(12, '0');
  const after = `${lineageDirectory(lineage)}${lowestId(bases)}/${next}`;
  const logs = await listChangeLogs(objects, lineage, { signal, after });
  return lastRevisionIn(bases.flatMap(({ id }) => logs.get(id) ?? []));
}

/**
 * Removes a change log, newest segments first. An interruption then leaves a shorter log, never one
 * with a gap.
 */
export async function removeChangeLog(
  objects: ObjectStore,
  segments: readonly StoredObject[],
  { signal }: Bounds,
): Promise<void> {
  const newestFirst = segments
    .map(({ key }) => key)
    .sort()
    .reverse();
  for (let at = 0; at < newestFirst.length; at += removalConcurrency) {
    const batch = newestFirst.slice(at, at + removalConcurrency);
    const remove = (key: string, workerSignal: AbortSignal) =>
      objects.remove(key, { signal: workerSignal });
    await inParallel(batch, remove, { atMost: removalConcurrency, signal });
  }
}
