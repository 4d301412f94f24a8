import type {
  Segment,
  StoredRevision,
} from '../../../../../machines/backup/change-log-segments.ts';
import type { DataCondition } from '../../../../../machines/verdict.ts';
import type { Bounds, ObjectStore } from '../../../../adapters/object-stores/object-store.ts';
import { isEnvironmentError } from '../../../../base/errors/environment-error.ts';
import {
  corruptError,
  segmentProblemOf,
  UnknownFormatError,
} from '../../../../base/errors/format-errors.ts';
import { BrokenChangeLogError, DamagedSegmentError } from './change-log-errors.ts';
import type { StoredChangeLog } from './change-log-layout.ts';
import { fetchOriginals } from './fetch-segments.ts';
import type { KeyFilter } from './key-index.ts';
import { MergedReader } from './merged-reader.ts';
import { hashBefore, readSegmentRuns, type SegmentOptions } from './read-segment.ts';
import { RunningHash } from './running-hash.ts';

export interface ReadChangeLogOptions extends Bounds, Pick<SegmentOptions, 'inParts'> {
  /** The last revision to read. Defaults to the last restorable one. */
  readonly to?: number;
  /** The segment to start at, if earlier ones are not needed. Defaults to the first. */
  readonly from?: Segment | undefined;
  /**
   * Updated while reading. When the last revision is yielded, it covers all events up to that
   * revision. Do not use it with `filter`.
   */
  readonly hash?: RunningHash;
  /** Skips segments that an index rules out. Other changes are still yielded, too. */
  readonly filter?: KeyFilter | undefined;
}

/**
 * Yields the changes since a full snapshot in order, without gaps, in bounded memory. They come in
 * runs, because passing each one through several generators costs as much as parsing it. The
 * snapshot's database is slightly newer than its record says, so it may already contain the first
 * changes. Throws `E2D_CHAIN_BROKEN`, with the newest restorable revision, if a segment is unusable
 * or conflicts with another stored history. Backup store errors are passed through.
 */
export async function* readChangeLog(
  objects: ObjectStore,
  log: StoredChangeLog,
  { signal, from, to = log.end.revision, filter, inParts, ...options }: ReadChangeLogOptions,
): AsyncGenerator<readonly StoredRevision[]> {
  const { start, key } = log;
  const keys = key === null ? [] : [key];
  const marks = new Map(log.points.map(({ revision, mark }) => [revision, mark]));
  // S1: if another node stored the same revisions, the two copies must match. A segment's own end
  // is checked anyway, and a lookup in a large map would slow down every revision.
  for (const { last, after } of log.segments) if (marks.get(last) === after) marks.delete(last);
  const agrees = (hash: RunningHash) =>
    !marks.has(hash.revision) || marks.get(hash.revision) === hash.point.mark;
  let { hash = from === undefined ? RunningHash.from(start, key) : null } = options;
  const after = from === undefined ? start.revision : from.first - 1;
  const inRange = log.segments.filter(({ first }) => first > after && first <= to);
  const merged = log.merged.length === 0 ? null : new MergedReader(objects, log, { signal });
  const wanted = merged && filter ? await merged.select(inRange, filter, to) : inRange;
  for await (const fetched of merged?.fetch(wanted) ??
    fetchOriginals(objects, wanted, { signal })) {
    const { segment, open } = fetched;
    const lastGoodRevision = segment.first - 1;
    if (hash?.revision !== lastGoodRevision) hash = null;
    // A merged copy advances the hash to the segment's end in one step, so it is used only if the
    // whole segment is needed.
    const copy = segment.last <= to ? await merged?.verify(fetched, hash, agrees) : null;
    if (copy) {
      signal.throwIfAborted();
      hash = hash?.moveTo(copy.hash) ?? copy.hash;
      yield copy.revisions;
      continue;
    }
    const damagedError = (what: string, cause?: unknown) =>
      new DamagedSegmentError(
        { safe: lastGoodRevision, last: log.last, what, condition: conditionAfter(cause) },
        { cause },
      );
    let stored = await open();
    try {
      if (hash === null) {
        hash = new RunningHash(await hashBefore(segment, stored, keys));
        stored = await open();
      }
      const reading = { start, hash, keys, inParts, requiresEncryption: key !== null };
      for await (const revisions of readSegmentRuns(stored, reading)) {
        const run: StoredRevision[] = [];
        for (const revision of revisions) {
          if (!agrees(hash)) {
            throw damagedError(`revision ${hash.revision} is stored twice with different content`);
          }
          if (revision.revision <= to) run.push(revision);
          // The caller reads the hash of the last revision before it moves on.
          if (revision.revision === to) yield run.splice(0);
        }
        if (run.length > 0) yield run;
      }
      if (!hash.isAtEndOf(segment)) throw corruptError('it contains different revisions');
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof BrokenChangeLogError || isEnvironmentError(error)) throw error;
      throw damagedError(`${segment.key} cannot be used (${segmentProblemOf(error)})`, error);
    }
  }
}

/** S24: a later version of e2d may have written a segment whose format is unknown. */
function conditionAfter(error: unknown): DataCondition {
  return error instanceof UnknownFormatError ? 'unusable' : 'damaged';
}
