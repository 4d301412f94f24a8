import { largest } from '../../plain-data.ts';
import { hasLineage } from '../graph/graph.ts';
import { historyOf } from '../graph/histories.ts';
import { hasSnapshot } from '../graph/timeline.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { type Branch, branchesOf } from './branches.ts';
import { unlessDisputed } from './disputed.ts';
import { type Answer, chooseBranch } from './forks.ts';
import * as listing from './latest-listing.ts';
import * as messages from './latest-messages.ts';
import { compactedIn, newestIn } from './runs.ts';
import type { Outcome, Refusal, Requester, RestorePlan, StoreContents } from './types.ts';
import { refuseDiverged, refuseDoubtful, undoubted } from './unverified-end.ts';
import { haveSameUsers, planFor, type View, viewOf, withProvedJoins } from './view.ts';

/**
 * Plans the newest stored revision of the requester's cluster. That is the end of the history of
 * its newest usable snapshot, unless the plan would skip a newer snapshot or the backup is disputed.
 */
export function planLatest(all: StoreContents, requester: Requester): Outcome {
  const start = listing.startOfCluster(all, requester);
  if ('kind' in start) return start;
  const latest = unlessSkipping(planEnd(start), start);
  // An operator has already chosen, and the restored cluster has no snapshot of its own yet.
  const { lastSeen } = requester;
  if (lastSeen?.isChosen && !hasLineage(all.entries, lastSeen.lineage)) return latest;
  return unlessDisputed(latest, { ...all, requester }, (from) =>
    planEndOfHistory(from, all, requester),
  );
}

/** Plans the newest stored revision of a snapshot's history, even if a restore discarded it. */
export function planEndOfHistory(
  from: E2dEntry,
  all: StoreContents,
  requester: Requester,
): Outcome {
  const history = historyOf(from, all.entries);
  const start = listing.startOfHistory(history, all, requester);
  if ('kind' in start) return start;
  const plan = unlessSkipping(planEnd(start, from), start);
  return history.heir ? warn(plan, messages.continuesIn(history.heir, history.lineage)) : plan;
}

export function snapshotOnlyPlan(entry: SnapshotEntry): RestorePlan {
  const withoutChanges = { ranges: [], revision: null, isPinned: false };
  return { kind: 'plan', entry, ...withoutChanges, skipped: [], warnings: [] };
}

/** Plans the end of each branch of the history, and chooses among them if it has forked. */
function planEnd(start: listing.Start, from?: E2dEntry): Outcome {
  if (!isE2dEntry(start.first)) return snapshotOnlyPlan(start.first);
  const search = listing.searchFrom(start.first, start);
  if ('kind' in search) return search;
  const { history } = search;
  const contents = search.isLeft ? undoubted(history, search.contents) : search.contents;
  const branches = branchesOf({ history, contents }, search.requester);
  if ('kind' in branches) return branches;
  const requester = listing.withoutExplainedLastSeen(search, contents, branches);
  const answers: Answer[] = [];
  for (const branch of branches) {
    const outcome = planEndOfBranch(branch, { ...search, requester });
    if (outcome.kind === 'unread') return outcome;
    if (branches.length === 1) return withDoubtWarning(outcome, search);
    answers.push({ branch, outcome });
  }
  const meant = meantEnds(answers, from, search.end);
  return chooseBranch(answers, { point: messages.latest, requester, meant });
}

/** S26: restores exactly the newest revision that is known of a branch, or refuses. */
function planEndOfBranch(branch: Branch, search: listing.Search): Outcome {
  const { history, contents } = branch;
  const { requester, end } = search;
  const view = viewOf(history, contents, requester);
  const [previous] = history.snapshots;
  if (previous === undefined) throw new Error('A branch always has a snapshot.');
  const newest = hasSnapshot(history, search.first) ? search.first : previous;
  const revision = Math.min(end, listing.newestStored(newest, view, contents, requester));
  const plan = planFor({ revision, previous, preferred: undefined, isPinned: false }, view);
  const proved = (outcome: RestorePlan | Refusal) =>
    withProvedJoins({ ...outcome, revision }, view, contents);
  if (plan === null) {
    const orphan = listing.orphanLogs(history, contents).find((log) => newestIn(log) === revision);
    return search.olderLogs ?? proved(messages.unreachable(revision, view, orphan));
  }
  // The end needs no confirmation if the cluster has left this history, or if an earlier restore
  // has already accepted this exact revision.
  const isSettled = search.isLeft || revision === end;
  return proved(
    refuseConflict(plan, view) ??
      refuseLaterChanges(plan, search.later, contents) ??
      (isSettled
        ? null
        : (refuseDoubtful(plan, branch, requester) ?? refuseDiverged(plan, branch))) ??
      withGapWarning(plan, view),
  );
}

/**
 * S35: returns the branches that `latest` can mean. A named snapshot, an earlier restore or a
 * higher ordinal can select a branch, but a timestamp never does.
 */
function meantEnds(answers: readonly Answer[], from: E2dEntry | undefined, end: number) {
  const ordinalOf = ({ branch }: Answer) => branch.history.snapshots[0]?.record.ordinal ?? 0;
  const selected = answers.filter(({ branch, outcome }) =>
    from ? hasSnapshot(branch.history, from) : outcome.revision === end,
  );
  const open = selected.length > 0 ? selected : answers;
  return open.filter((answer) => ordinalOf(answer) === largest(open.map(ordinalOf)));
}

/**
 * S1: only an operator may skip a newer snapshot that may be intact. A damaged one is skipped if the
 * plan passes through its state, or if the requester may fall back (S4).
 */
function unlessSkipping(plan: Outcome, start: listing.Start): Outcome {
  const { newer, doubts, contents, requester } = start;
  if (plan.kind === 'unread') return plan;
  if (plan.kind === 'refusal' && ['forked', 'unverified'].includes(plan.reason)) return plan;
  if (plan.kind === 'refusal')
    return { ...plan, ...(newer[0] && messages.blockedBy(newer[0], start, plan.nearest)) };
  const skipped = newer.filter(({ id }) => !passesThrough(plan, id, contents));
  const blocker = doubts[0] ?? (requester.mayFallBack ? undefined : skipped[0]);
  const { entry, revision } = plan;
  const nearest = isE2dEntry(entry) && revision !== null ? [{ entry, revision }] : [];
  if (blocker !== undefined) return messages.blockedBy(blocker, start, nearest);
  return { ...plan, skipped, warnings: [...newer.map(messages.skipped), ...plan.warnings] };
}

function passesThrough({ entry, revision }: RestorePlan, id: string, { entries }: StoreContents) {
  const other = entries.find((listed) => listed.id === id);
  if (other?.kind !== 'e2d' || entry.kind !== 'e2d' || revision === null) return false;
  const isInHistory = historyOf(entry, entries).snapshots.includes(other);
  return isInHistory && other.record.revision < revision && haveSameUsers(entry, other);
}

/**
 * S1: a segment that joins nothing may belong to the history that the cluster really had, so only
 * an operator may ignore it. S15: the segments that do join are offered first, as they lose least.
 */
function refuseConflict({ entry, ranges, revision }: RestorePlan, { logs }: View): Refusal | null {
  if (entry.kind !== 'e2d' || revision === null) return null;
  const logOf = (id: string) => logs.find(({ start }) => start.snapshotId === id);
  const conflicts = ranges
    .flatMap(({ snapshotId }) => logOf(snapshotId)?.breaks ?? [])
    .filter(({ kind }) => kind !== 'missing')
    .filter(({ from, to }) => to > entry.record.revision && from <= revision);
  const [conflict] = conflicts;
  if (conflict === undefined) return null;
  const before = { entry, revision: Math.max(entry.record.revision, conflict.from - 1) };
  const isForked = conflicts.some(({ kind }) => kind === 'forked');
  return messages.conflict(conflict, revision, before, isForked ? null : { entry, revision });
}

/** Refuses a plan if a newer, unusable snapshot of a later history has stored changes. */
function refuseLaterChanges(
  { entry, revision }: RestorePlan,
  later: readonly E2dEntry[],
  { logs }: StoreContents,
): Refusal | null {
  const lost = later.find(({ id }) => logs.get(id)?.listed.length);
  if (lost === undefined || entry.kind !== 'e2d' || revision === null) return null;
  return messages.changesFollow(lost, { entry, revision });
}

function withGapWarning(plan: RestorePlan, { logs }: View): RestorePlan {
  const [revision, upTo] = [plan.revision ?? 0, largest(logs.map(compactedIn))];
  return upTo <= revision ? plan : warn(plan, messages.compacted(revision + 1, upTo));
}

function withDoubtWarning(outcome: Outcome, search: listing.Search): Outcome {
  if (outcome.kind !== 'plan' || !search.isLeft) return outcome;
  const { logs } = viewOf(search.history, search.contents, search.requester);
  const first = (outcome.revision ?? 0) + 1;
  const last = Math.min(search.end, largest(logs.map(newestIn)));
  return last < first ? outcome : warn(outcome, messages.leavesOut(first, last));
}

function warn<Planned extends Outcome>(outcome: Planned, warning: string): Planned {
  if (outcome.kind !== 'plan') return outcome;
  return { ...outcome, warnings: [...outcome.warnings, warning] };
}
