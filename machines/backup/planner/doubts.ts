import type { Segment } from '../change-log-segments.ts';
import type { CoverageRecord } from '../coverage-records.ts';
import { leadingTo, onwardFrom, withoutSegments } from './chains.ts';
import type { ChangeLog } from './types.ts';

export function recordsOf({ coverage }: ChangeLog, kind: CoverageRecord['kind']) {
  return coverage.filter((record) => record.kind === kind);
}

/** S35: drops the segments that their writer found to be of another history. */
export function withoutDiverged(log: ChangeLog): ChangeLog {
  const starts = recordsOf(log, 'diverged');
  return starts.length === 0 ? log : withoutSegments(log, onwardFrom(starts, log.listed));
}

/** S35: returns the segments that were never compared with etcd, and may be of another history. */
export function doubtfulIn(log: ChangeLog): ReadonlySet<Segment> {
  const records = recordsOf(log, 'unverified');
  if (records.length === 0) return new Set();
  const verified = leadingTo([...recordsOf(log, 'verified'), ...(log.cleared ?? [])], log);
  const settled = new Set([...verified].map(({ after }) => after));
  const starts = records.filter(({ mark }) => !settled.has(mark));
  return onwardFrom(starts, log.listed);
}

/** Returns the last segment of each doubtful stretch. */
export function doubtfulEnds(log: ChangeLog): readonly Segment[] {
  const doubtful = [...doubtfulIn(withoutDiverged(log))];
  const continued = new Set(doubtful.map(({ before }) => before));
  return doubtful.filter(({ after }) => !continued.has(after));
}

/**
 * S38: a writer rules out a revert without reading etcd's keys, but not a member that has skipped
 * writes. Once a backup has forked, its `pending` changes may continue the other member's branch.
 */
export function withPendingInDoubt(log: ChangeLog): ChangeLog {
  const coverage = log.coverage.map((record) =>
    record.kind === 'pending' ? { ...record, kind: 'unverified' as const } : record,
  );
  return { ...log, coverage };
}

export function withoutDoubtful(log: ChangeLog): ChangeLog {
  return withoutSegments(log, doubtfulIn(log));
}
