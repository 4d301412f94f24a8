/**
 * S35: finds every fork of a history, for retention and for the commands that read the backup. A
 * restore only looks for a fork at the requested point.
 */
import { largest } from '../../plain-data.ts';
import { lastActiveMs } from '../graph/external-lineages.ts';
import type { History } from '../graph/histories.ts';
import { hasSnapshot } from '../graph/timeline.ts';
import { type E2dEntry, isBehind, isScheduled, takenAtMs } from '../snapshot-order.ts';
import { type Branch, branchesOf, decidingSnapshots } from './branches.ts';
import { Comparer } from './comparer.ts';
import { endOf, pointOf } from './forks.ts';
import { newestIn } from './runs.ts';
import type { Requester, StoreContents, Unread } from './types.ts';
import { undoubted } from './unverified-end.ts';

/**
 * Splits a history at every fork in its listed logs. The branches are sorted oldest first, by
 * ordinal and then by time. Comparing costs downloads, so all logs are compared only once a fork is
 * found.
 */
export function allBranchesOf(whole: Branch, requester: Requester): readonly Branch[] | Unread {
  const split = (compared: readonly E2dEntry[]) =>
    branchesOf(whole, requester, compared, { isPastGaps: true });
  const { snapshots } = whole.history;
  const suspected = split([...decidingSnapshots(snapshots, whole.contents), ...suspectsIn(whole)]);
  const branches = 'kind' in suspected || suspected.length === 1 ? suspected : split(snapshots);
  if ('kind' in branches || branches.length === 1) return branches;
  const ordinalOf = ({ history }: Branch) => history.snapshots[0]?.record.ordinal ?? 0;
  const endMs = ({ history, contents }: Branch) => lastActiveMs(history, contents.logs);
  const ordered = branches.toSorted((a, b) => ordinalOf(a) - ordinalOf(b) || endMs(a) - endMs(b));
  const comparer = new Comparer(whole.contents);
  const labelled = ordered.map((current, at) => {
    const shared = ordered.slice(0, at).map((earlier) => lastShared(current, earlier, comparer));
    const [end] = endOf(current, requester).map(pointOf);
    const branch = { logs: current.contents.logs, sharedUpTo: largest(shared), end };
    return { ...current, history: { ...current.history, branch } };
  });
  return comparer.unread ?? labelled;
}

/** Returns the backup store without the changes that are, or may be, of another history. */
export function contentsFor(history: History, contents: StoreContents): StoreContents {
  const { branch, heir, lineage } = history;
  const own = branch
    ? { ...contents, logs: new Map([...contents.logs, ...branch.logs]) }
    : contents;
  return heir?.record.lineage === lineage ? undoubted(history, own) : own;
}

/** Returns the snapshots that are out of order or have an irregular log, and their neighbours. */
function suspectsIn({ history: { snapshots }, contents: { logs } }: Branch): readonly E2dEntry[] {
  const endOfLog = ({ id, record }: E2dEntry) => {
    const log = logs.get(id);
    return Math.max(record.revision, log ? newestIn(log) : 0);
  };
  const spans = snapshots.map((entry) => ({ entry, end: endOfLog(entry) }));
  return spans.flatMap(({ entry, end }, at) => {
    const [log, next = entry] = [logs.get(entry.id), snapshots[at - 1]];
    // A log normally ends soon after the next one begins.
    const afterNext = snapshots.slice(0, at).filter(isScheduled).at(-2);
    const isSuspect =
      log?.segments.length !== log?.listed.length ||
      isBehind(next.record, entry.record) ||
      takenAtMs(next) < takenAtMs(entry) ||
      (afterNext && takenAtMs(afterNext) < lastActiveMs({ snapshots: [entry] }, logs));
    if (!isSuspect) return [];
    const overlapping = spans.filter(
      (other) => other.entry.record.revision <= end && other.end >= entry.record.revision,
    );
    return [next, ...overlapping.map((other) => other.entry)];
  });
}

/** Returns the last revision that two branches are known to share, or 0. */
function lastShared(branch: Branch, other: Branch, comparer: Comparer): number {
  const common = branch.history.snapshots.filter((entry) => hasSnapshot(other.history, entry));
  const ends = common.map((entry) => {
    const [own, others] = [branch, other].map(({ contents }) => contents.logs.get(entry.id));
    let shared = entry.record.revision;
    if (!own || !others) return shared;
    const marks = new Set(others.points.map(({ mark }) => mark));
    shared = own.segments.findLast(({ after }) => marks.has(after))?.last ?? shared;
    // The fork can be inside a segment.
    for (let last = Math.min(own.end.revision, others.end.revision); shared < last;) {
      const middle = Math.ceil((shared + last) / 2);
      const range = { snapshotId: entry.id, first: middle, last: middle };
      const sideOf = (chain: typeof own) => ({ entry, range: { ...range, chain } });
      const verdict = comparer.compare(sideOf(own), sideOf(others), middle);
      if (verdict === 'unread') break;
      if (verdict === 'same') shared = middle;
      else last = middle - 1;
    }
    return shared;
  });
  return largest(ends);
}
