import type { Segment } from '../../../../../machines/backup/change-log-segments.ts';
import type { Bounds, ObjectStore } from '../../../../adapters/object-stores/object-store.ts';

/** Up to `prefetchCount` objects are prefetched. Larger objects than this are read on demand. */
const maxPrefetchBytes = 8 * 1024 * 1024;
const prefetchCount = 8;

/** Opens an object's content. It can be called again. */
export type OpenContent = () => Promise<AsyncIterable<Uint8Array>>;

export interface FetchedSegment {
  readonly segment: Segment;
  /** Opens the original. */
  readonly open: OpenContent;
  /** An unverified copy from a merged object. */
  readonly copy?: Uint8Array;
}

/** Yields the objects in order, while it downloads the next few. */
export function* prefetch<Item extends Pick<Segment, 'key' | 'storedBytes'>>(
  objects: ObjectStore,
  items: readonly Item[],
  bounds: Bounds,
): Generator<{ readonly item: Item; readonly open: OpenContent }> {
  const prefetched = new Map<Item, Promise<readonly Uint8Array[]>>();
  for (const [index, item] of items.entries()) {
    for (const next of items.slice(index, index + prefetchCount)) {
      if (next.storedBytes > maxPrefetchBytes || prefetched.has(next)) continue;
      const bytes = readAllChunks(objects, next.key, bounds);
      // Avoids an unhandled rejection. The promise is awaited later, in order.
      bytes.catch(() => undefined);
      prefetched.set(next, bytes);
    }
    const bytes = prefetched.get(item);
    prefetched.delete(item);
    const open = async () =>
      bytes === undefined ? objects.read(item.key, bounds) : chunksOf(await bytes);
    yield { item, open };
  }
}

export function* fetchOriginals(
  objects: ObjectStore,
  segments: readonly Segment[],
  bounds: Bounds,
): Generator<FetchedSegment> {
  for (const { item, open } of prefetch(objects, segments, bounds)) yield { segment: item, open };
}

export async function readAllChunks(objects: ObjectStore, key: string, bounds: Bounds) {
  const chunks: Uint8Array[] = [];
  for await (const chunk of await objects.read(key, bounds)) chunks.push(chunk);
  return chunks;
}

export async function* chunksOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
