import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { PointInTime } from '../../../../machines/backup/point-in-time.ts';
import type { SearchContext } from '../changes-after.ts';
import { type ClassifiedWrite, memoryMs, WriteClassifier } from './classify-writes.ts';
import { type MissingRevisions, timelineChanges } from './timeline-changes.ts';

/** The writes after `since`, up to and including `until`. */
export interface Period {
  readonly since: PointInTime;
  readonly until: PointInTime;
}

export interface ClassifiedRevision extends Pick<StoredRevision, 'revision' | 'seen'> {
  readonly kind: 'writes';
  readonly writes: readonly ClassifiedWrite[];
}

export function isAfter(
  { revision, seen }: Pick<StoredRevision, 'revision' | 'seen'>,
  point: PointInTime,
): boolean {
  if (point.kind === 'revision') return revision > point.revision;
  return point.kind === 'time' && seen.toMs > point.timeMs;
}

/** Yields every revision of a period with its writes classified, and the gaps that may be in it. */
export async function* periodWrites(
  { since, until }: Period,
  root: string,
  context: SearchContext,
): AsyncGenerator<ClassifiedRevision | MissingRevisions> {
  const classifier = new WriteClassifier(root);
  let gaps: MissingRevisions[] = [];
  for await (const step of timelineChanges(await warmUpPoint(since, context), context)) {
    if (step.kind === 'gap') {
      const isBefore = since.kind === 'revision' && step.to <= since.revision;
      if (until.kind === 'revision' && step.from > until.revision) break;
      if (!isBefore) gaps.push(step);
      continue;
    }
    const { change } = step;
    if (isAfter(change, until)) break;
    const writes = await classifier.classify(change);
    if (isAfter(change, since)) {
      yield* gaps;
      yield { kind: 'writes', revision: change.revision, seen: change.seen, writes };
    }
    gaps = [];
  }
  yield* gaps;
}

/** Returns the point from which the classifier must read to judge the writes after `since`. */
async function warmUpPoint(since: PointInTime, context: SearchContext): Promise<PointInTime> {
  const before = (timeMs: number) => ({ kind: 'time', timeMs: timeMs - memoryMs - 1 }) as const;
  if (since.kind === 'time') return before(since.timeMs);
  for await (const step of timelineChanges(since, context)) {
    return step.kind === 'change' ? before(step.change.seen.toMs) : since;
  }
  return since;
}
