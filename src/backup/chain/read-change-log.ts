import type { Segment, StoredRevision } from '../../../machines/backup/change-log-segments.ts';
import { textOf } from '../../errors/e2d-error.ts';
import { isEnvironmentError } from '../../errors/environment-error.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import type { Bounds, ObjectStore } from '../store/object-store.ts';
import { BrokenChangeLogError, DamagedSegmentError } from './change-log-errors.ts';
import type { StoredChangeLog } from './change-log-layout.ts';
import { readSegment, readSegmentHeader } from './read-segment.ts';
import { RunningHash } from './running-hash.ts';

/** Up to `prefetchCount` segments are prefetched. Larger segments than this are read on demand. */
const maxPrefetchBytes = 8 * 1024 * 1024;
const prefetchCount = 8;

export interface ReadChangeLogOptions extends Bounds {
  /** The last revision to read. Defaults to the last restorable one. */
  readonly to?: number;
  /** The segment to start at, if earlier ones are not needed. Defaults to the first. */
  readonly from?: Segment | undefined;
  /** Updated while reading. After each revision, it covers all events up to that revision. */
  readonly hash?: RunningHash;
}

/**
 * Yields the changes since a full snapshot in order, without gaps, in bounded memory. The
 * snapshot's database is slightly newer than its record says, so it may already contain the first
 * changes. Throws `E2D_CHAIN_BROKEN`, with the newest restorable revision, if a segment is unusable
 * or conflicts with another stored history. Backup store errors are passed through.
 */
export async function* readChangeLog(
  objects: ObjectStore,
  chain: StoredChangeLog,
  { signal, from, to = chain.end.revision, ...options }: ReadChangeLogOptions,
): AsyncGenerator<StoredRevision> {
  const { start, key } = chain;
  const keys = key === null ? [] : [key];
  const marks = new Map(chain.points.map(({ revision, mark }) => [revision, mark]));
  let safe = from === undefined ? start.revision : from.first - 1;
  let { hash = from === undefined ? RunningHash.from(start, key) : null } = options;
  const damagedError = (what: string, cause?: unknown) =>
    new DamagedSegmentError({ safe, last: chain.last, what }, { cause });
  const wanted = chain.segments.filter(({ first }) => first > safe && first <= to);
  for await (const { segment, stored } of prefetchSegments(objects, wanted, { signal })) {
    // S1: if another node stored the same revisions, the two copies must match.
    try {
      hash ??= new RunningHash(await pointBefore(segment, { objects, keys, signal }));
      for await (const revision of readSegment(stored, { start, hash, keys })) {
        const { point } = hash;
        if ((marks.get(point.revision) ?? point.mark) !== point.mark) {
          throw damagedError(`revision ${point.revision} is stored twice with different content`);
        }
        if (revision.revision <= to) yield revision;
      }
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof BrokenChangeLogError || isEnvironmentError(error)) throw error;
      throw damagedError(`${segment.key} cannot be used (${textOf(error)})`, error);
    }
    safe = segment.last;
  }
}

/**
 * Returns the running hash before a segment, according to its header. Reading the segment verifies
 * the value, because only the correct hash leads to the mark in the segment's name.
 */
export async function pointBefore(
  { key, first }: Segment,
  {
    objects,
    keys,
    signal,
  }: Bounds & { readonly objects: ObjectStore; readonly keys: readonly SnapshotKey[] },
): Promise<{ readonly revision: number; readonly digest: string }> {
  const { before } = await readSegmentHeader(await objects.read(key, { signal }), keys);
  return { revision: first - 1, digest: before };
}

interface FetchedSegment {
  readonly segment: Segment;
  readonly stored: AsyncIterable<Uint8Array>;
}

async function* prefetchSegments(
  objects: ObjectStore,
  segments: readonly Segment[],
  bounds: Bounds,
): AsyncGenerator<FetchedSegment> {
  const prefetched = new Map<Segment, Promise<readonly Uint8Array[]>>();
  for (const [index, segment] of segments.entries()) {
    for (const next of segments.slice(index, index + prefetchCount)) {
      if (next.storedBytes > maxPrefetchBytes || prefetched.has(next)) continue;
      const bytes = readAllChunks(objects, next, bounds);
      // Avoids an unhandled rejection. The promise is awaited later, in order.
      bytes.catch(() => undefined);
      prefetched.set(next, bytes);
    }
    const bytes = prefetched.get(segment);
    prefetched.delete(segment);
    const stored =
      bytes === undefined ? await objects.read(segment.key, bounds) : toAsyncIterable(await bytes);
    yield { segment, stored };
  }
}

async function readAllChunks(objects: ObjectStore, { key }: Segment, bounds: Bounds) {
  const chunks: Uint8Array[] = [];
  for await (const chunk of await objects.read(key, bounds)) chunks.push(chunk);
  return chunks;
}

async function* toAsyncIterable(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}
