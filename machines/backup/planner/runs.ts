import { type JoinedChain, joinChain } from '../change-log-segments.ts';
import type { E2dEntry } from '../snapshot-order.ts';
import type { ChangeLog, ChangeRange } from './types.ts';

/** Splits a change log at its gaps into runs of consecutive revisions. */
export function runsOf(
  log: ChangeLog,
  brokenSegments?: ReadonlySet<string>,
): readonly ChangeRange[] {
  const { snapshotId } = log.start;
  const runs: ChangeRange[] = [];
  const listed = log.listed.filter(({ key }) => !brokenSegments?.has(key));
  const [start = log.end] = log.points;
  let chain: JoinedChain = listed.length === log.listed.length ? log : joinChain(start, listed);
  let first = log.start.revision + 1;
  for (;;) {
    const last = chain.end.revision;
    if (last >= first) runs.push({ snapshotId, chain, first, last });
    // Once two histories share a log, nothing shows which of them a later run belongs to.
    if (chain.breaks.some(({ kind }) => kind !== 'missing')) return runs;
    const rest = listed.filter((segment) => segment.first > last + 1);
    const [next] = rest.toSorted((a, b) => a.first - b.first);
    if (next === undefined) return runs;
    first = next.first;
    chain = joinChain({ revision: first - 1, mark: next.before }, rest);
  }
}

/** A snapshot, and how far the stored changes lead from it. */
export interface ReplayPath {
  readonly entry: E2dEntry;
  readonly ranges: readonly ChangeRange[];
  readonly revision: number;
}

export function replayPathFrom(
  entry: E2dEntry,
  runs: readonly ChangeRange[],
  upTo = Infinity,
): ReplayPath {
  const ranges = rangesAfter(entry.record, runs, upTo);
  return { entry, ranges, revision: ranges.at(-1)?.last ?? entry.record.revision };
}

/** Follows a snapshot's own log, and then any other run of the same history that continues it. */
export function rangesAfter(
  snapshot: { readonly id: string; readonly revision: number },
  runs: readonly ChangeRange[],
  upTo: number,
): readonly ChangeRange[] {
  const ranges: ChangeRange[] = [];
  for (let { revision } = snapshot; revision < upTo; ) {
    const first = revision + 1;
    const usable = runs.filter((run) => run.first <= first && run.last >= first);
    const ownRun = usable.find(({ snapshotId }) => snapshotId === snapshot.id);
    const run = ownRun ?? usable.toSorted((a, b) => b.last - a.last)[0];
    if (run === undefined) break;
    revision = Math.min(run.last, upTo);
    ranges.push({ ...run, first, last: revision });
  }
  return ranges;
}

/** Returns the newest revision that a log shows to have been stored; 0 if it is empty. */
export function newestIn({ listed, coverage }: ChangeLog): number {
  const stored = listed.reduce((newest, { last }) => Math.max(newest, last), 0);
  // Only an idle record counts, because only it is written after the segments before it.
  const idle = coverage.filter(({ kind }) => kind === 'idle');
  return idle.reduce((newest, { revision }) => Math.max(newest, revision), stored);
}

/** Returns the newest revision that etcd compacted before a log could store it; 0 for none. */
export function compactedIn({ coverage }: ChangeLog): number {
  return coverage.reduce((newest, one) => Math.max(newest, one.kind === 'gap' ? one.upTo : 0), 0);
}
