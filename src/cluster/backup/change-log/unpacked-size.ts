import type { Segment } from '../../../../machines/backup/change-log-segments.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { segmentText } from './segments/read-segment.ts';

const sampleCount = 8;
/** The backup waits for the sample when it continues a change log. */
const timeoutMs = 3_000;

type StoredSegment = Pick<Segment, 'key' | 'storedBytes'>;

export interface SegmentSource extends Bounds {
  readonly objects: ObjectStore;
  readonly keys: readonly SnapshotKey[];
}

/**
 * Estimates the unpacked size of segments from a few of them, because a listing shows only stored
 * sizes. Returns the stored size if none can be read in time.
 */
export async function estimateUnpackedBytes(
  segments: readonly StoredSegment[],
  source: SegmentSource,
): Promise<number> {
  const totalBytes = segments.reduce((sum, { storedBytes }) => sum + storedBytes, 0);
  const signal = deadline(timeoutMs, source.signal);
  let [sampledBytes, unpackedBytes] = [0, 0];
  for (const [segment, representedBytes] of sampleOf(segments, totalBytes)) {
    if (signal.aborted) break;
    // An estimate must not stop the backup. Restore tests report a damaged segment.
    const reading = untilAborted(unpackedBytesOf(segment, { ...source, signal }), signal);
    const sizeBytes = await reading.catch(() => null);
    if (sizeBytes === null) continue;
    sampledBytes += representedBytes;
    unpackedBytes += (representedBytes * sizeBytes) / segment.storedBytes;
  }
  source.signal.throwIfAborted();
  return sampledBytes === 0 ? totalBytes : Math.round((totalBytes * unpackedBytes) / sampledBytes);
}

/** Picks segments at equal distances in stored bytes, each with the bytes that it stands for. */
function* sampleOf(segments: readonly StoredSegment[], totalBytes: number) {
  const stepBytes = totalBytes / sampleCount;
  let offset = 0;
  for (const segment of segments) {
    const before = Math.round(offset / stepBytes);
    offset += segment.storedBytes;
    const steps = Math.round(offset / stepBytes) - before;
    if (segments.length <= sampleCount) yield [segment, segment.storedBytes] as const;
    else if (steps > 0) yield [segment, steps * stepBytes] as const;
  }
}

async function unpackedBytesOf(
  { key }: StoredSegment,
  { objects, keys, signal }: SegmentSource,
): Promise<number> {
  let sizeBytes = 0;
  const stored = await objects.read(key, { signal });
  for await (const chunk of segmentText(stored, keys)) sizeBytes += chunk.length;
  return sizeBytes;
}
