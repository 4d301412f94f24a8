/**
 * S35: a cluster that is reverted while the listing hides its last writes keeps its ordinal. What
 * looks like one history then has several branches, in one change log or in several.
 */
import { largest } from '../../plain-data.ts';
import type { History } from '../graph/histories.ts';
import { byHistory, type E2dEntry } from '../snapshot-order.ts';
import { narrowedTo, tipsOf, withoutSegments } from './chains.ts';
import { Comparer } from './comparer.ts';
import { withoutDiverged, withPendingInDoubt } from './doubts.ts';
import { newestIn, runsOf } from './runs.ts';
import type { ChangeRange, Requester, StoreContents, Unread } from './types.ts';
import { hasKeyFor, minLogs } from './view.ts';

/** A history and the store's contents, without the data that belongs only to other branches. */
export interface Branch {
  readonly history: History;
  readonly contents: StoreContents;
}

/** A snapshot, and one way through its change log. */
interface Strand {
  readonly entry: E2dEntry;
  readonly range: ChangeRange;
}

/** Returns the snapshots that decide how a history ends. Comparing each costs a download or two. */
export function decidingSnapshots(
  snapshots: readonly E2dEntry[],
  { logs }: StoreContents,
): readonly E2dEntry[] {
  const ends = snapshots.map(({ id }) => logs.get(id)).map((log) => (log ? newestIn(log) : 0));
  const used = ends.flatMap((end, at) => (end > 0 ? [at] : [])).slice(0, minLogs);
  const last = largest(used, minLogs - 1);
  const newest = snapshots[0]?.record.revision ?? 0;
  return snapshots.filter(
    ({ record }, at) => at <= last || Math.max(record.revision, ends[at] ?? 0) > newest,
  );
}

/**
 * Splits a history where the compared snapshots or their logs differ. Usually there is no fork.
 * `isPastGaps` also compares the segments after a gap, for callers that do not prove each join.
 */
export function branchesOf(
  whole: Branch,
  requester: Requester,
  compared = decidingSnapshots(whole.history.snapshots, whole.contents),
  { isPastGaps = false } = {},
): readonly Branch[] | Unread {
  const comparer = new Comparer(whole.contents);
  const strands = [...new Set(compared)]
    .filter((entry) => entry.record.digests !== undefined && hasKeyFor(entry, requester))
    .flatMap((entry) => [
      ...strandsOf(entry, whole.contents, comparer),
      ...(isPastGaps ? strandsPastGaps(entry, whole.contents) : []),
    ])
    .sort((a, b) => b.range.last - a.range.last);
  const groups: Strand[][] = [];
  for (const strand of strands) {
    const verdicts = groups.map((group) => compareWith(group, strand, comparer));
    const matching = groups.filter((_, at) => verdicts[at] === 'same');
    const possible = verdicts.includes('different')
      ? []
      : groups.filter((_, at) => verdicts[at] !== 'outOfOrder');
    const joined = matching.length > 0 ? matching : possible;
    if (joined.length === 0) groups.push([strand]);
    for (const group of joined) group.push(strand);
  }
  if (comparer.unread !== null) return comparer.unread;
  return groups.length > 1 ? groups.map((group) => branchWith(group, strands, whole)) : [whole];
}

function strandsOf(entry: E2dEntry, { logs }: StoreContents, comparer: Comparer): Strand[] {
  const stored = logs.get(entry.id);
  if (stored === undefined) return [];
  const log = withoutDiverged(stored);
  return tipsOf(log).map((tip) => {
    const last = Math.max(tip.revision, comparer.endOf(entry));
    const chain = narrowedTo([tip], log);
    return { entry, range: { snapshotId: entry.id, chain, first: log.start.revision + 1, last } };
  });
}

function strandsPastGaps(entry: E2dEntry, { logs }: StoreContents): Strand[] {
  const log = logs.get(entry.id);
  return (log ? runsOf(log) : []).map((range) => ({ entry, range })).filter(isPastGap);
}

function isPastGap({ entry, range }: Strand): boolean {
  return range.first > entry.record.revision + 1;
}

/** Compares the end of a strand with strands of one branch, none of which ends earlier. */
function compareWith(group: readonly Strand[], strand: Strand, comparer: Comparer) {
  const { last } = strand.range;
  const spanning = group
    .filter(({ entry }) => entry.record.revision <= last)
    .sort((a, b) => Number(b.entry === strand.entry) - Number(a.entry === strand.entry));
  for (const other of spanning) {
    const verdict = comparer.compare(strand, other, last);
    if (verdict !== 'unknown') return verdict;
  }
  // Within one history, a snapshot of a later raft term or index cannot have an earlier revision.
  const isOutOfOrder = group
    .filter(({ entry: { record } }) => record.revision > last && record.raftTerm > 0)
    .some(
      ({ entry }) =>
        byHistory(strand.entry, entry) < 0 ||
        strand.entry.record.raftIndex > entry.record.raftIndex,
    );
  return isOutOfOrder ? 'outOfOrder' : 'unknown';
}

function branchWith(own: readonly Strand[], all: readonly Strand[], whole: Branch): Branch {
  const logs = new Map(whole.contents.logs);
  const foreign = new Set<E2dEntry>();
  const pastGaps = all.filter((strand) => isPastGap(strand) && !own.includes(strand));
  const dropped = new Set(pastGaps.flatMap(({ range }) => range.chain.segments));
  for (const entry of new Set(all.map((strand) => strand.entry))) {
    const tips = own.filter((strand) => strand.entry === entry).map(({ range }) => range.chain.end);
    const log = logs.get(entry.id);
    if (log && tips.length > 0)
      logs.set(
        entry.id,
        withoutSegments(narrowedTo(tips, withoutDiverged(withPendingInDoubt(log))), dropped),
      );
    else foreign.add(entry);
  }
  const snapshots = whole.history.snapshots.filter((entry) => !foreign.has(entry));
  return { history: { ...whole.history, snapshots }, contents: { ...whole.contents, logs } };
}
