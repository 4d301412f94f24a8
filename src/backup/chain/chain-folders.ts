import { parseSegmentName } from '../../../machines/backup/chain.ts';
import { takenOver } from '../../../machines/backup/lineages.ts';
import { fewestLogs, windowSizes } from '../../../machines/backup/planner/view.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { inParallel } from '../catalogue/in-parallel.ts';
import type { Bounds, ListBounds, ObjectStore, StoredObject } from '../store/object-store.ts';
import { lineageFolder } from './stored-chain.ts';

const removalsAtOnce = 8;

type Folders = ReadonlyMap<string, readonly StoredObject[]>;

/** Lists the stored changes of a lineage: their segments, by the id of the snapshot before them. */
export async function listChainFolders(
  objects: ObjectStore,
  lineage: string,
  bounds: ListBounds,
): Promise<Folders> {
  const folder = lineageFolder(lineage);
  const folders = new Map<string, StoredObject[]>();
  for (const object of await objects.list(folder, bounds)) {
    const [id = ''] = object.key.slice(folder.length).split('/');
    const segments = folders.get(id) ?? [];
    segments.push(object);
    folders.set(id, segments);
  }
  return folders;
}

/**
 * Lists the changes behind the latest of these snapshots that have any; they are of one lineage,
 * the newest first. Changes may go on for a day behind a snapshot, whatever others are taken then.
 */
export async function listLatestChains(
  objects: ObjectStore,
  newestFirst: readonly Pick<SnapshotRecord, 'id' | 'lineage'>[],
  { signal }: Bounds,
): Promise<Folders> {
  const [newest] = newestFirst;
  if (newest === undefined) return new Map();
  const { lineage } = newest;
  let latest: Folders = new Map();
  for (const count of windowSizes(newestFirst.length)) {
    const ids = newestFirst.slice(0, count).map(({ id }) => id);
    const [oldest = ''] = [...ids].sort();
    const after = `${lineageFolder(lineage)}${oldest}`;
    const found = await listChainFolders(objects, lineage, { signal, after });
    latest = new Map([...found].filter(([id]) => ids.includes(id)));
    if (latest.size >= fewestLogs) break;
  }
  return latest;
}

/** Returns the last revision that these segments have by their names; 0 where there are none. */
export function lastRevisionIn(segments: Iterable<StoredObject>): number {
  let last = 0;
  for (const { key } of segments) {
    const name = parseSegmentName(key.slice(key.lastIndexOf('/') + 1));
    last = Math.max(last, name?.last ?? 0);
  }
  return last;
}

/**
 * Looks up where a lineage has stored changes after another one was restored from it, and notes
 * them as `changesUpTo`: that one has not taken its place.
 */
export async function withLaterChanges(
  objects: ObjectStore,
  entries: readonly SnapshotEntry[],
  { signal }: Bounds,
): Promise<readonly SnapshotEntry[]> {
  const later = new Map<SnapshotEntry, SnapshotEntry>();
  for (const [origin, revision] of takenOver(entries)) {
    const folder = lineageFolder(origin.record.lineage);
    const next = String(revision + 1).padStart(12, '0');
    const after = `${folder}${origin.id}/${next}`;
    const changesUpTo = lastRevisionIn(await objects.list(folder, { signal, after }));
    if (changesUpTo > revision) later.set(origin, { ...origin, changesUpTo });
  }
  return entries.map((entry) => later.get(entry) ?? entry);
}

/**
 * Removes the changes since a snapshot, the newest first: cut short, it leaves a chain that ends
 * earlier, and never one without its middle.
 */
export async function removeChain(
  objects: ObjectStore,
  segments: readonly StoredObject[],
  { signal }: Bounds,
): Promise<void> {
  const newestFirst = segments
    .map(({ key }) => key)
    .sort()
    .reverse();
  for (let at = 0; at < newestFirst.length; at += removalsAtOnce) {
    const some = newestFirst.slice(at, at + removalsAtOnce);
    const remove = (key: string, either: AbortSignal) => objects.remove(key, { signal: either });
    await inParallel(some, remove, { atMost: removalsAtOnce, signal });
  }
}
