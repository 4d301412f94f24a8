import { type ChainPoint, joinChain, pointKey, type Segment } from '../change-log-segments.ts';
import type { ChangeLog } from './types.ts';

// The segments of a change log form a graph, because several can start or end at one point.

const startKey = ({ first, before }: Segment): string => pointKey(first - 1, before);
const endKey = ({ last, after }: Segment): string => pointKey(last, after);
const keyOfPoint = ({ revision, mark }: ChainPoint): string => pointKey(revision, mark);

/** Returns the segments that lead to any of these points. */
export function leadingTo(points: readonly ChainPoint[], { listed }: ChangeLog): Set<Segment> {
  const reached = new Set(points.map(keyOfPoint));
  const found = new Set<Segment>();
  for (const segment of listed.toSorted((a, b) => b.last - a.last)) {
    if (!reached.has(endKey(segment))) continue;
    reached.add(startKey(segment));
    found.add(segment);
  }
  return found;
}

/** Returns the segments that end at any of these points, and all that follow them. */
export function onwardFrom(points: readonly ChainPoint[], segments: readonly Segment[]) {
  const reached = new Set(points.map(keyOfPoint));
  const found = new Set<Segment>();
  for (const segment of segments.toSorted((a, b) => a.first - b.first)) {
    if (!reached.has(endKey(segment)) && !reached.has(startKey(segment))) continue;
    reached.add(endKey(segment));
    found.add(segment);
  }
  return found;
}

/** Returns the points that the snapshot leads to, and that no segment continues. */
export function tipsOf({ listed, segments, points, end }: ChangeLog): readonly ChainPoint[] {
  if (segments.length === listed.length) return [end];
  const continued = new Set(listed.map(startKey));
  return points.filter((point) => !continued.has(keyOfPoint(point)));
}

/** Returns a log as if these segments, and the records at their ends, had never been stored. */
export function withoutSegments(log: ChangeLog, dropped: ReadonlySet<Segment>): ChangeLog {
  if (dropped.size === 0) return log;
  const listed = log.listed.filter((segment) => !dropped.has(segment));
  const ends = new Set([...dropped].map(endKey));
  const coverage = log.coverage.filter((record) => !ends.has(keyOfPoint(record)));
  return { ...log, ...joinChain(log.points[0] ?? log.end, listed), listed, coverage };
}

/** Drops the segments that only lead to other tips. Those after a gap stay. */
export function narrowedTo(tips: readonly ChainPoint[], log: ChangeLog): ChangeLog {
  if (log.segments.length === log.listed.length) return log;
  const kept = leadingTo(tips, log);
  const others = [...leadingTo(log.points, log)].filter((segment) => !kept.has(segment));
  return withoutSegments(log, new Set(others));
}
