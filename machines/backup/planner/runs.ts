import { type JoinedChain, joinChain } from '../change-log-segments.ts';
import type { E2dEntry } from '../snapshot-order.ts';
import type { Comparer } from './comparer.ts';
import { doubtfulIn, withoutDiverged } from './doubts.ts';
import type { ChangeLog, ChangeRange } from './types.ts';

/** Splits a change log at its gaps into runs of consecutive revisions. */
export function runsOf(
  stored: ChangeLog,
  brokenSegments?: ReadonlySet<string>,
): readonly ChangeRange[] {
  const log = withoutDiverged(stored);
  const doubtful = doubtfulIn(log);
  const { snapshotId } = log.start;
  const runs: ChangeRange[] = [];
  const listed = log.listed.filter(({ key }) => !brokenSegments?.has(key));
  const [start = log.end] = log.points;
  let chain: JoinedChain = listed.length === log.listed.length ? log : joinChain(start, listed);
  let first = log.start.revision + 1;
  for (;;) {
    const last = chain.end.revision;
    const doubtfulFrom = chain.segments.find((segment) => doubtful.has(segment))?.first;
    if (last >= first)
      runs.push({ snapshotId, chain, first, last, ...(doubtfulFrom && { doubtfulFrom }) });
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

/** S35: tells whether a path replays changes that may belong to another history. */
export function isDoubtful({ ranges }: Pick<ReplayPath, 'ranges'>): boolean {
  return ranges.some(({ doubtfulFrom = Infinity, last }) => doubtfulFrom <= last);
}

export function replayPathFrom(
  entry: E2dEntry,
  { runs, comparer }: { readonly runs: readonly ChangeRange[]; readonly comparer?: Comparer },
  upTo = Infinity,
): ReplayPath {
  const ranges = rangesAfter(
    entry.record,
    runs,
    upTo,
    (range, next) => comparer?.mayJoin({ entry, range }, next) ?? true,
  );
  return { entry, ranges, revision: ranges.at(-1)?.last ?? entry.record.revision };
}

/** Follows a snapshot's own log, and then any other run of the same history that continues it. */
export function rangesAfter(
  snapshot: { readonly id: string; readonly revision: number },
  runs: readonly ChangeRange[],
  upTo: number,
  mayJoin: (previous: ChangeRange | undefined, next: ChangeRange) => boolean = () => true,
): readonly ChangeRange[] {
  const ranges: ChangeRange[] = [];
  for (let { revision } = snapshot; revision < upTo;) {
    const first = revision + 1;
    const isOwn = ({ snapshotId }: ChangeRange) => Number(snapshotId === snapshot.id);
    const next = runs
      .filter((run) => run.first <= first && run.last >= first)
      .sort((a, b) => isOwn(b) - isOwn(a) || b.last - a.last)
      .map((run) => ({ ...run, first, last: Math.min(run.last, upTo) }))
      .find((range) => mayJoin(ranges.at(-1), range));
    if (next === undefined) break;
    revision = next.last;
    ranges.push(next);
  }
  return ranges;
}

/** Returns the newest revision that a log shows to have been stored; 0 if it is empty. */
export function newestIn({ listed, coverage }: ChangeLog): number {
  const stored = listed.reduce((newest, { last }) => Math.max(newest, last), 0);
  // Of the coverage records, only `idle` ones count. The other kinds can be written before the
  // segments that lead up to them are stored.
  const idle = coverage.filter(({ kind }) => kind === 'idle');
  return idle.reduce((newest, { revision }) => Math.max(newest, revision), stored);
}

/** Returns the newest revision that etcd compacted before a log could store it; 0 for none. */
export function compactedIn({ coverage }: ChangeLog): number {
  return coverage.reduce(
    (newest, record) => Math.max(newest, record.kind === 'gap' ? record.upTo : 0),
    0,
  );
}
