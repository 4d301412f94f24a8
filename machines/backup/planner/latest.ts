import { largest } from '../../plain-data.ts';
import { endOfHistory, pointArgument } from '../../suggested-command.ts';
import { type Candidates, candidatesFor, type SkippedSnapshot } from '../candidates.ts';
import { lineageOfNodes } from '../graph/copies.ts';
import { lastActiveMs, lastSnapshots } from '../graph/external-lineages.ts';
import { hasLineage, latestHistoryOf } from '../graph/graph.ts';
import { eventBetween, type History, historiesOfLineage, historyOf } from '../graph/histories.ts';
import { lastLineages } from '../graph/lineages.ts';
import { describeOwner } from '../graph/owners.ts';
import { hasSnapshot, lastRevisionOf } from '../graph/timeline.ts';
import { branchRevision } from '../point-in-time.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { parseSnapshotId, utcSeconds } from '../snapshot-id.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { mayBeNewer } from '../stored-lineage.ts';
import { type Branch, branchesOf } from './branches.ts';
import { unlessDisputed } from './disputed.ts';
import { type Answer, chooseBranch } from './forks.ts';
import {
  ambiguous,
  gapBefore,
  refusal,
  refusePoint,
  revisions,
  unusableReason,
} from './refusals.ts';
import { compactedIn, newestIn } from './runs.ts';
import type { Outcome, Refusal, Requester, RestorePlan, StoreContents, Unread } from './types.ts';
import { refuseDiverged, refuseDoubtful, undoubted } from './unverified-end.ts';
import {
  haveSameUsers,
  lowestId,
  minLogs,
  planFor,
  type View,
  viewOf,
  whyUnusable,
  windowSizes,
  withProvedJoins,
} from './view.ts';

type Snapshots = Pick<StoreContents, 'entries' | 'unknown'>;

/** Ranks the snapshots from which the requester's cluster could be restored. */
export function candidatesOf({ entries, unknown }: Snapshots, requester: Requester): Candidates {
  const { lineages, lastSeen } = requester;
  const inStore = (lineage: string) => hasLineage(entries, lineage);
  const listed = { ...requester, entries, unknown };
  const own = lineages[0] ?? lastSeen?.lineage ?? null;
  if (own !== null && !inStore(own) && lastSeen?.isChosen && lastSeen.lineage === own) {
    const restoredFrom = entries.filter(isE2dEntry).find(({ id }) => id === lastSeen.id);
    if (restoredFrom !== undefined) return candidatesFor({ ...listed, lineage: own, restoredFrom });
  }
  // A lineage that was lost before its first snapshot falls back to its parent's.
  const remembered = lineages.find(inStore) ?? lineages[0];
  const seen = lastSeen !== undefined && inStore(lastSeen.lineage) ? lastSeen.lineage : null;
  const lineage = remembered ?? seen ?? lineageOfNodes(entries, requester.nodes);
  return candidatesFor({ ...listed, lineage, unlistedLineage: own === lineage ? null : own });
}

/** Plans the newest stored revision of the requester's cluster. */
export function planLatest(all: StoreContents, requester: Requester): Outcome {
  const contents = withoutOtherLineages(all, requester);
  const found = candidatesOf(contents, requester);
  if (found.ambiguous !== null) return askForLineage(found.ambiguous, contents);
  const failed = (entry: SnapshotEntry) => requester.unusable?.has(entry.id) === true;
  const firstIndex = found.candidates.findIndex((entry) => !failed(entry));
  const first = found.candidates[firstIndex];
  const newer: readonly SkippedSnapshot[] = [
    ...found.obstructed,
    ...found.candidates
      .slice(0, first === undefined ? undefined : firstIndex)
      .map(({ id }) => ({ id, sentence: requester.unusable?.get(id) ?? '' })),
  ];
  if (first === undefined) {
    const entry = all.entries.find(({ id }) => id === newer[0]?.id);
    return noUsableSnapshot(newer[0] ?? found.passedOver[0], entry, requester);
  }
  const blockingSnapshots = found.inDoubt.map(({ id, problem }) => ({ id, sentence: problem }));
  const latest = planSkipping(
    { first, newer, doubts: [...blockingSnapshots, ...withoutRecord(first, all)] },
    contents,
    requester,
  );
  // An operator has already chosen, and the restored cluster has no snapshot of its own yet.
  const { lastSeen } = requester;
  if (lastSeen?.isChosen && !hasLineage(all.entries, lastSeen.lineage)) return latest;
  return unlessDisputed(latest, all, (from) => planEndOfHistory(from, all, requester));
}

/** Plans the newest stored revision of a snapshot's history, even if a restore discarded it. */
export function planEndOfHistory(
  from: E2dEntry,
  all: StoreContents,
  requester: Requester,
): Outcome {
  const { snapshots, lineage, heir } = historyOf(from, all.entries);
  const first = snapshots.find((entry) => whyUnusable(entry, requester) === null);
  const newer = snapshots
    .slice(0, first && snapshots.indexOf(first))
    .map((entry) => ({ id: entry.id, sentence: whyUnusable(entry, requester) ?? '' }));
  if (first === undefined) return noUsableSnapshot(newer[0], snapshots[0], requester);
  const entries = all.entries.filter(
    (entry) => isE2dEntry(entry) && entry.record.lineage === lineage,
  );
  const unread = all.unknown
    .filter((snapshot) => snapshot.lineage === lineage && mayBeNewer(snapshot, first))
    .map(({ id, problem }) => ({ id, sentence: problem }));
  const blockingSnapshots = heir === undefined ? [...unread, ...withoutRecord(first, all)] : [];
  const isLeft = heir !== undefined || !lastLineages(all.entries).includes(lineage);
  const plan = planSkipping(
    { first, newer, doubts: blockingSnapshots, from, isLeft },
    { ...all, entries },
    requester,
  );
  if (plan.kind !== 'plan' || heir === undefined) return plan;
  const later = pointArgument(endOfHistory(heir.id));
  const warning = `${describeEnd(lineage, heir)} after this point. Its later writes are in ${later}.`;
  return { ...plan, warnings: [...plan.warnings, warning] };
}

function describeEnd(lineage: string, heir: E2dEntry): string {
  if (heir.record.contradiction?.isRevert === false) return 'The cluster contradicted the backup';
  return eventBetween(lineage, heir) === 'gap'
    ? 'The backup has a gap'
    : 'The cluster was rolled back';
}

/**
 * Finds the snapshots that may be newer than `first`, but have lost their record. They are listed
 * as snapshots of etcd-manager, and only their IDs show that e2d took them.
 */
function withoutRecord(first: SnapshotEntry, { entries }: Snapshots): readonly SkippedSnapshot[] {
  if (!isE2dEntry(first)) return [];
  return entries
    .filter((entry) => entry.kind === 'etcd-manager' && parseSnapshotId(entry.id) !== null)
    .filter(({ id }) => mayBeNewer({ id, isOwn: true }, first))
    .map(({ id }) => ({
      id,
      sentence: `Its e2d.json is missing, but it can still be restored by its ID.`,
    }));
}

interface SnapshotSelection extends Pick<EndOptions, 'from' | 'isLeft'> {
  /** The newest usable snapshot. */
  readonly first: SnapshotEntry;
  readonly newer: readonly SkippedSnapshot[];
  /** The newer snapshots that may be intact, and that only an operator may skip (S1). */
  readonly doubts: readonly SkippedSnapshot[];
}

function planSkipping(
  { first, newer, doubts, ...named }: SnapshotSelection,
  contents: StoreContents,
  requester: Requester,
): Outcome {
  const entryOf = ({ id }: SkippedSnapshot) => contents.entries.find((listed) => listed.id === id);
  const blockedBy = (blocker: SkippedSnapshot, nearest: Refusal['nearest']) =>
    refusePoint(
      entryOf(blocker)?.kind === 'e2d' ? unusableReason(entryOf(blocker), requester) : 'damaged',
      {
        point: 'the latest revision',
        why: `the newer snapshot ${blocker.id} cannot be used, and an older one may lack its keys, users or roles. ${blocker.sentence}`,
      },
      nearest,
    );
  const unusable = newer.flatMap((snapshot) => entryOf(snapshot) ?? []).filter(isE2dEntry);
  const plan = isE2dEntry(first)
    ? planEndOf(first, contents, { ...named, requester, unusable })
    : snapshotOnlyPlan(first);
  if (plan.kind === 'unread') return plan;
  if (plan.kind === 'refusal' && ['forked', 'unverified'].includes(plan.reason)) return plan;
  if (plan.kind === 'refusal')
    return { ...plan, ...(newer[0] && blockedBy(newer[0], plan.nearest)) };
  const skipped = newer.filter((snapshot) => !isContainedIn(plan, entryOf(snapshot), contents));
  const blocker = doubts[0] ?? (requester.mayFallBack ? undefined : skipped[0]);
  const { entry, revision } = plan;
  if (blocker !== undefined) {
    return blockedBy(blocker, isE2dEntry(entry) && revision !== null ? [{ entry, revision }] : []);
  }
  const notes = newer.map(({ id, sentence }) => `Skipped snapshot ${id}: ${sentence}`);
  return { ...plan, skipped, warnings: [...notes, ...plan.warnings] };
}

export function snapshotOnlyPlan(entry: SnapshotEntry): RestorePlan {
  return {
    kind: 'plan',
    entry,
    ranges: [],
    revision: null,
    isPinned: false,
    skipped: [],
    warnings: [],
  };
}

function withoutOtherLineages(contents: StoreContents, requester: Requester): StoreContents {
  const [lineage] = requester.lineages;
  if (lineage === undefined || !requester.isLineageCertain) return contents;
  const own = new Set(
    historiesOfLineage(contents.entries, lineage).map((history) => history.lineage),
  );
  const entries = contents.entries.filter(
    (entry) => !isE2dEntry(entry) || own.has(entry.record.lineage),
  );
  return { ...contents, entries };
}

function noUsableSnapshot(
  newest: SkippedSnapshot | undefined,
  entry: SnapshotEntry | undefined,
  requester: Requester,
): Refusal {
  if (newest === undefined) return refusal('noSnapshot', 'The backup store holds no snapshot.');
  return refusal(
    entry === undefined ? 'noSnapshot' : unusableReason(entry, requester),
    `No snapshot in the backup store can be restored. Snapshot ${newest.id}: ${newest.sentence}`,
  );
}

/** Tells whether replaying the plan's changes passes through an unusable snapshot's state. */
function isContainedIn(
  { entry, revision }: RestorePlan,
  other: SnapshotEntry | undefined,
  { entries }: Snapshots,
): boolean {
  if (other?.kind !== 'e2d' || entry.kind !== 'e2d' || revision === null) return false;
  const isInHistory = historyOf(entry, entries).snapshots.includes(other);
  return isInHistory && other.record.revision < revision && haveSameUsers(entry, other);
}

interface EndOptions {
  readonly requester: Requester;
  /** The newer snapshots that cannot be restored. Their change logs still count as stored. */
  readonly unusable: readonly E2dEntry[];
  /** The snapshot that the request names. */
  readonly from?: E2dEntry;
  /** True if the cluster has continued in another history. */
  readonly isLeft?: boolean;
}

/** Plans the newest stored revision of the history whose last usable snapshot is `newest`. */
function planEndOf(newest: E2dEntry, contents: StoreContents, options: EndOptions): Outcome {
  const { unusable } = options;
  const fullHistory = historyOf(newest, contents.entries);
  const later = unusable.filter((entry) => !fullHistory.snapshots.includes(entry));
  const unlisted = later.filter(({ id }) => !contents.logs.has(id));
  if (unlisted.length > 0) return { kind: 'unread', logsOf: unlisted };
  const end = abandonedAt(newest, contents, options) ?? Infinity;
  const snapshots = fullHistory.snapshots.filter(({ record }) => record.revision <= end);
  const history = { lineage: fullHistory.lineage, snapshots };
  const { lineage } = history;
  for (const size of windowSizes(snapshots.length)) {
    const isLast = size >= snapshots.length;
    const logsFrom = isLast ? '' : lowestId(snapshots.slice(0, size));
    const listedFrom = contents.listedFrom.get(lineage);
    if (listedFrom === undefined || listedFrom > logsFrom)
      return { kind: 'unread', lineage, logsFrom };
    // After a wrong clock, the listing also has older logs, which say nothing about the last one.
    const recent = snapshots.slice(0, size).flatMap(({ id }) => contents.logs.get(id) ?? []);
    if (!isLast && recent.filter((log) => newestIn(log) > 0).length < minLogs) continue;
    const outcome = planEnds({ history, contents }, { ...options, newest, end, later, isLast });
    if (outcome !== null) return outcome;
  }
  throw new Error('The last window always includes every snapshot.');
}

interface EndSearch extends EndOptions {
  readonly newest: E2dEntry;
  /** The revision after which a restore discarded the history, or `Infinity`. */
  readonly end: number;
  /** The unusable snapshots of later histories. */
  readonly later: readonly E2dEntry[];
  /** True if all logs are listed. Until then, a search returns null instead of reporting a gap. */
  readonly isLast: boolean;
}

function planEnds(stored: Branch, search: EndSearch): Outcome | null {
  const { history } = stored;
  const contents = search.isLeft ? undoubted(history, stored.contents) : stored.contents;
  const branches = branchesOf({ history, contents }, search.requester);
  if ('kind' in branches) return branches;
  const { logs } = viewOf(history, contents, search.requester);
  const isWhole = logs.every((log) => log === stored.contents.logs.get(log.start.snapshotId));
  const listedUpTo = largest(
    history.snapshots.flatMap(({ id }) => stored.contents.logs.get(id) ?? []).map(newestIn),
    largest(history.snapshots.map(({ record }) => record.revision)),
  );
  // What this machine saw last may be among the changes that are left out.
  const isExplained =
    (branches.length > 1 || !isWhole) && (search.requester.lastSeen?.revision ?? 0) <= listedUpTo;
  const requester = { ...search.requester, ...(isExplained && { lastSeen: undefined }) };
  const answers: Answer[] = [];
  for (const branch of branches) {
    const outcome = planEndOfBranch(branch, { ...search, requester });
    if (outcome === null || outcome.kind === 'unread') return outcome;
    if (branches.length === 1) return withDoubtWarning(outcome, stored, search);
    answers.push({ branch, outcome });
  }
  const meant = meantEnds(answers, search);
  return chooseBranch(answers, { point: 'the latest revision', requester, meant });
}

/**
 * S35: returns the branches that `latest` can mean. A named snapshot, an earlier restore or a
 * higher ordinal can select a branch, but a timestamp never does.
 */
function meantEnds(answers: readonly Answer[], { from, end }: EndSearch): readonly Answer[] {
  const ordinalOf = ({ branch }: Answer) => branch.history.snapshots[0]?.record.ordinal ?? 0;
  const selected = answers.filter(({ branch, outcome }) =>
    from ? hasSnapshot(branch.history, from) : outcome.revision === end,
  );
  const open = selected.length > 0 ? selected : answers;
  return open.filter((answer) => ordinalOf(answer) === largest(open.map(ordinalOf)));
}

function planEndOfBranch(branch: Branch, search: EndSearch): Outcome | null {
  const { history, contents } = branch;
  const { requester, end, later, isLast, isLeft } = search;
  const view = viewOf(history, contents, requester);
  const [previous] = history.snapshots;
  if (previous === undefined) throw new Error('A branch always has a snapshot.');
  const newest = hasSnapshot(history, search.newest) ? search.newest : previous;
  const revision = Math.min(end, newestStored(newest, view, contents, requester));
  const plan = planFor({ revision, previous, preferred: undefined, isPinned: false }, view);
  if (plan === null && !isLast) return null;
  const proved = (outcome: RestorePlan | Refusal) =>
    withProvedJoins({ ...outcome, revision }, view, contents);
  if (plan === null) return proved(refuseUnreachable(revision, view, contents));
  // The end needs no confirmation if the cluster has left this history, or if an earlier restore
  // has already accepted this exact revision.
  const isSettled = isLeft || revision === end;
  return proved(
    conflictIn(plan, view) ??
      refuseLaterChanges(plan, later, contents) ??
      (isSettled
        ? null
        : (refuseDoubtful(plan, branch, requester) ?? refuseDiverged(plan, branch))) ??
      withGapWarning(plan, view),
  );
}

function withDoubtWarning(outcome: Outcome, stored: Branch, search: EndSearch): Outcome {
  if (outcome.kind !== 'plan' || !search.isLeft) return outcome;
  const { logs } = viewOf(stored.history, stored.contents, search.requester);
  const [first, last] = [
    (outcome.revision ?? 0) + 1,
    Math.min(search.end, largest(logs.map(newestIn))),
  ];
  if (last < first) return outcome;
  const warning = `This point leaves out the unverified ${revisions(first, last)}, which may belong to another history.`;
  return { ...outcome, warnings: [...outcome.warnings, warning] };
}

function refuseUnreachable(revision: number, view: View, contents: StoreContents): Refusal {
  const target = `the latest revision (${revision})`;
  const gap = gapBefore(revision, target, view);
  const orphan = orphanLogs(view.history, contents).find((log) => newestIn(log) === revision);
  if (orphan === undefined) return gap;
  const cause = `its changes follow snapshot ${orphan.start.snapshotId}, whose e2d.json is missing or unreadable`;
  return refusePoint('gap', { point: target, why: `${cause}.` }, gap.nearest);
}

/** Returns the revision after which a restore discarded this history; null if none did. */
function abandonedAt(
  newest: E2dEntry,
  { entries }: Snapshots,
  { requester: { lastSeen }, unusable }: EndOptions,
): number | null {
  // S1: a restore that is not marked as chosen may have been abandoned after its installation.
  const restored =
    lastSeen?.isChosen && lastSeen.revision !== undefined
      ? { ...lastSeen, revision: lastSeen.revision }
      : null;
  const { lineage, revision } = newest.record;
  const source = historyOf(newest, entries).snapshots.find(({ id }) => id === restored?.id);
  const ends = [
    branchRevision(source ?? newest, { entries, restored }),
    branchRevision(newest, { entries, restored }),
    ...unusable.map(({ record: { parent } }) =>
      parent?.lineage === lineage ? parent.revision : null,
    ),
  ];
  return ends.find((end) => end !== null && end >= revision) ?? null;
}

function newestStored(
  newest: E2dEntry,
  { history, logs }: View,
  contents: StoreContents,
  { lastSeen }: Requester,
): number {
  // What a machine saw before a rollback was discarded, so only this history counts.
  const isInThisHistory =
    lastSeen?.lineage === history.lineage && history.snapshots.some(({ id }) => id === lastSeen.id);
  const stored = [...logs, ...orphanLogs(history, contents)].map(newestIn);
  return largest(
    [...stored, isInThisHistory ? (lastSeen.revision ?? 0) : 0],
    newest.record.revision,
  );
}

/** Finds logs whose snapshot record is gone. Nothing shows their history, so none is replayed. */
export function orphanLogs({ lineage, snapshots }: History, { entries, logs }: StoreContents) {
  const ids = new Set(entries.filter(isE2dEntry).map(({ id }) => id));
  const oldest = snapshots.at(-1);
  const isOnlyHistory =
    historiesOfLineage(entries, lineage).filter((history) => history.lineage === lineage).length ===
    1;
  return [...logs.values()].filter(
    ({ start }) =>
      start.lineage === lineage &&
      !ids.has(start.snapshotId) &&
      (isOnlyHistory || start.snapshotId > (oldest?.id ?? '')),
  );
}

/**
 * S1: a segment that joins nothing may belong to the history that the cluster really had, so only
 * an operator may ignore it. S15: the segments that do join are offered first, as they lose least.
 */
function conflictIn({ entry, ranges, revision }: RestorePlan, { logs }: View): Refusal | null {
  if (entry.kind !== 'e2d' || revision === null) return null;
  const conflicts = ranges
    .flatMap(
      ({ snapshotId }) => logs.find(({ start }) => start.snapshotId === snapshotId)?.breaks ?? [],
    )
    .filter(
      ({ kind, from, to }) => kind !== 'missing' && to > entry.record.revision && from <= revision,
    );
  const [conflict] = conflicts;
  if (conflict === undefined) return null;
  const point = `the latest revision (${revision})`;
  const why = `the backup store holds conflicting changes for ${revisions(conflict.from, conflict.to)}.`;
  const before = { entry, revision: Math.max(entry.record.revision, conflict.from - 1) };
  if (conflicts.some(({ kind }) => kind === 'forked'))
    return refusePoint('gap', { point, why }, [before]);
  return refusePoint(
    'gap',
    {
      point,
      why: `${why} Only one version of them continues snapshot ${entry.id}. To accept that version, ask for revision ${revision} by its number.`,
    },
    [{ entry, revision }, before],
  );
}

/** Refuses a plan if a newer, unusable snapshot of a later history has stored changes. */
function refuseLaterChanges(
  { entry, revision }: RestorePlan,
  later: readonly E2dEntry[],
  { logs }: StoreContents,
): Refusal | null {
  const lost = later.find(({ id }) => logs.get(id)?.listed.length);
  if (lost === undefined || entry.kind !== 'e2d' || revision === null) return null;
  return refusePoint(
    'gap',
    {
      point: 'the latest revision',
      why: `its changes follow snapshot ${lost.id}, which cannot be used.`,
    },
    [{ entry, revision }],
  );
}

function withGapWarning(plan: RestorePlan, { logs }: View): RestorePlan {
  const [revision, upTo] = [plan.revision ?? 0, largest(logs.map(compactedIn))];
  if (upTo <= revision) return plan;
  const warning = `The restore lacks ${revisions(revision + 1, upTo)} and any later writes: etcd compacted them before they were backed up.`;
  return { ...plan, warnings: [...plan.warnings, warning] };
}

/** A node that was away for many nights can have hundreds of lineages to choose from. */
const maxDescribed = 4;

/** S35: refuses to choose a lineage, and gives the time, revision and origin of each. */
function askForLineage(
  names: readonly string[],
  { entries, logs }: StoreContents,
): Refusal | Unread {
  const histories = names.slice(-maxDescribed).map((lineage) => ({
    lineage,
    snapshots: lastSnapshots({ snapshots: latestHistoryOf(entries, lineage) }),
  }));
  const logsOf = histories.flatMap(({ snapshots }) => snapshots).filter(({ id }) => !logs.has(id));
  if (logsOf.length > 0) return { kind: 'unread', logsOf };
  const sentences = histories.flatMap((history) => {
    const [newest] = history.snapshots;
    if (newest === undefined) return [];
    const { parent } = newest.record;
    const source = parent?.lineage ? `lineage ${parent.lineage}` : `snapshot ${parent?.snapshotId}`;
    const origin = parent ? `restored from revision ${parent.revision} of ${source}` : 'original';
    return (
      `Lineage ${history.lineage} (${origin}) ends at revision ${lastRevisionOf(history, logs)}, ` +
      `and was last backed up at ${utcSeconds(lastActiveMs(history, logs))} from ` +
      `${describeOwner(newest)}: ${pointArgument(endOfHistory(newest.id))}.`
    );
  });
  const refusal = ambiguous(names);
  return { ...refusal, message: [refusal.message, ...sentences].join(' ') };
}
