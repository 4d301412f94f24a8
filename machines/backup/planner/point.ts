import { countOf } from '../../phrases.ts';
import { eventBetween, type History } from '../graph/histories.ts';
import { hasSnapshot } from '../graph/timeline.ts';
import { describePointInTime, isBefore } from '../point-in-time.ts';
import { restorePointName, utcSeconds } from '../snapshot-id.ts';
import type { E2dEntry } from '../snapshot-order.ts';
import { type Branch, branchesOf, decidingSnapshots } from './branches.ts';
import { clockPeriodsOf, periodAt } from './clock-periods.ts';
import { withoutDiverged } from './doubts.ts';
import { type Answer, chooseBranch } from './forks.ts';
import { gapBefore, nearestPoints, refusePoint, unusableReason } from './refusals.ts';
import { replayPathFrom } from './runs.ts';
import { type Bounds, boundsAt, logsForTime } from './time.ts';
import type {
  Outcome,
  Refusal,
  Requester,
  RestorePlan,
  RestoreRequest,
  StoreContents,
} from './types.ts';
import { refuseDoubtful } from './unverified-end.ts';
import {
  lowestId,
  minLogs,
  planFor,
  type View,
  viewOf,
  whyUnusable,
  windowSizes,
  withProvedJoins,
} from './view.ts';

/** A revision or a time to restore. With `from`, it is in the history of that snapshot. */
export type Point = Exclude<RestoreRequest, { kind: 'latest' | 'snapshot' }>;

/** Plans a revision or a time within one history. */
export function planPoint(
  point: Point,
  history: History,
  contents: StoreContents,
  requester: Requester,
): Outcome {
  const unread = point.kind === 'time' ? logsForTime(point.timeMs, history, contents) : null;
  if (unread !== null) return unread;
  // The running hash that names a branch can be in any later log.
  if (point.branch !== undefined && contents.listedFrom.get(history.lineage) !== '')
    return { kind: 'unread', lineage: history.lineage, logsFrom: '' };
  const earlier = snapshotsBefore(point, history, contents);
  const [previous] = earlier;
  if (previous === undefined)
    return refuseBeforeFirstSnapshot(point, viewOf(history, contents, requester));
  const named = earlier.filter(({ id }) => id === point.from);
  let outcome: Outcome | undefined;
  for (const size of windowSizes(earlier.length)) {
    const unlisted = [...named, ...earlier.slice(0, size)].filter(
      ({ id }) => !contents.logs.has(id),
    );
    if (unlisted.length > minLogs + named.length) {
      return { kind: 'unread', lineage: history.lineage, logsFrom: lowestId(unlisted) };
    }
    if (unlisted.length > 0) return { kind: 'unread', logsOf: unlisted };
    outcome = planInBranches(point, earlier, { history, contents }, requester);
    if (outcome.kind !== 'refusal' || ['forked', 'unverified'].includes(outcome.reason))
      return outcome;
  }
  if (outcome?.kind !== 'refusal') throw new Error('There is always at least one window.');
  const blocker = whyUnusable(previous, requester);
  if (blocker === null) return outcome;
  const why = `snapshot ${previous.id} cannot be used. ${blocker}`;
  return refusePoint(
    unusableReason(previous, requester),
    { point: describePointInTime(point), why },
    outcome.nearest,
  );
}

/**
 * Returns the snapshots from before a point. They include those that a wrong clock dated after the
 * point, if their revisions show that they came earlier.
 */
function snapshotsBefore(point: Point, history: History, contents: StoreContents) {
  const period =
    point.kind === 'time' ? periodAt(point.timeMs, clockPeriodsOf(history, contents)) : null;
  const hasBegun = period !== null && point.kind === 'time' && period.fromMs <= point.timeMs;
  const start = hasBegun ? (period.timestamps[0]?.revision ?? 0) : 0;
  return history.snapshots.filter(
    (entry) => isBefore(entry, point) || entry.record.revision < start,
  );
}

function planInBranches(
  point: Point,
  earlier: readonly E2dEntry[],
  whole: Branch,
  requester: Requester,
): Outcome {
  const { snapshots } = whole.history;
  const named = snapshots.filter(
    (entry) => entry.id === point.from || hasBranch(entry, point, whole.contents),
  );
  const start = named[0] === undefined ? Infinity : snapshots.indexOf(named[0]);
  const between = snapshots.slice(start).filter((entry) => !earlier.includes(entry));
  const compared = [...between, ...decidingSnapshots(earlier, whole.contents), ...named];
  const branches = branchesOf(whole, requester, compared);
  if ('kind' in branches) return branches;
  const pointText = describePointInTime(point);
  // S26, S35: an operator chooses unverified changes only by naming their revision.
  const refuse = (outcome: Outcome, branch: Branch) =>
    outcome.kind === 'plan' && point.kind === 'time'
      ? refuseDoubtful(outcome, branch, requester, pointText)
      : null;
  const answers: Answer[] = [];
  for (const branch of branches) {
    const { history, contents } = branch;
    const view = viewOf(history, contents, requester);
    const previous = earlier.find((entry) => hasSnapshot(history, entry));
    const found = previous
      ? planInView(point, previous, view, contents)
      : refuseBeforeFirstSnapshot(point, view);
    const outcome = withProvedJoins(found, view, contents);
    if (outcome.kind === 'unread') return outcome;
    if (branches.length === 1 && point.branch === undefined)
      return refuse(outcome, branch) ?? outcome;
    answers.push({ branch, outcome });
  }
  const selected = answers.filter((answer) => isSelected(answer, point));
  if (selected.length === 0) {
    const why = `the backup store lists no branch ${point.branch}, or only a part of it.`;
    return refusePoint('gap', { point: pointText, why });
  }
  const plans = selected.filter(({ outcome }) => outcome.kind === 'plan');
  const meant = plans.length > 0 ? plans : selected.slice(0, 1);
  const chosen = chooseBranch(answers, { point: pointText, requester, meant });
  const { branch } = meant[0] ?? { branch: whole };
  const outcome = refuse(chosen, branch);
  if (outcome === null) return chosen;
  return chooseBranch(answers, { point: pointText, requester, meant: [{ branch, outcome }] });
}

function isSelected(answer: Answer, { from, branch }: Point): boolean {
  const { history, contents } = answer.branch;
  if (branch === undefined) return from === undefined || hasSnapshot(history, { id: from });
  const logs = history.snapshots.flatMap(({ id }) => contents.logs.get(id) ?? []);
  const ranges = answer.outcome.kind === 'plan' ? answer.outcome.ranges : [];
  const chains = [...logs.map(withoutDiverged), ...ranges.map(({ chain }) => chain)];
  return chains.some(({ points }) => points.some(({ mark }) => mark.startsWith(branch)));
}

function hasBranch({ id }: E2dEntry, { branch }: Point, { logs }: StoreContents): boolean {
  if (branch === undefined) return false;
  return logs.get(id)?.listed.some(({ after }) => after.startsWith(branch)) === true;
}

function planInView(
  point: Point,
  previous: E2dEntry,
  view: View,
  contents: StoreContents,
): Outcome {
  const bounds =
    point.kind === 'time'
      ? boundsAt(point.timeMs, view, contents)
      : ({ kind: 'bounds', lowest: point.revision, highest: point.revision } as const);
  if (bounds.kind === 'unread') return bounds;
  const isExact =
    bounds.lowest === bounds.highest || isTimeOfLastWrite(point, bounds, view, contents);
  if (bounds.isClockWrong || !isExact) return notCovered(point, bounds, view, contents);
  const revision = bounds.lowest;
  const { snapshots } = view.history;
  // A snapshot dated within the same second may have been taken after the point.
  const last = snapshots
    .slice(snapshots.indexOf(previous))
    .find(({ record }) => record.revision <= revision);
  const target = { revision, previous: last ?? previous, preferred: point.from, isPinned: true };
  const pointText =
    point.kind === 'time'
      ? `${describePointInTime(point)} (revision ${revision})`
      : describePointInTime(point);
  const plan = planFor(target, view);
  if (plan === null) return gapBefore(revision, pointText, view, point.kind === 'time');
  return point.kind === 'time' ? withLastSecondWarning(plan, point.timeMs, view) : plan;
}

/** e2d prints the end of a range in whole seconds, and that time leaves out the last writes. */
function withLastSecondWarning(plan: RestorePlan, timeMs: number, view: View): RestorePlan {
  if (plan.entry.kind !== 'e2d') return plan;
  const { revision, ranges } = replayPathFrom(plan.entry, view);
  const last = ranges.at(-1)?.chain.segments.find((segment) => segment.last === revision);
  const count = revision - (plan.revision ?? revision);
  if (last?.seenMs !== timeMs || count <= 0) return plan;
  const warning =
    `This point leaves out the last ${countOf(count, 'write')} of the second ${utcSeconds(timeMs)}. ` +
    `To restore all of that second, pass ${restorePointName(plan.entry.id, revision)} instead of a time.`;
  return { ...plan, warnings: [...plan.warnings, warning] };
}

/**
 * Tells whether a point is exactly the time that `snapshot log` shows for the last write before it.
 * That time selects the write, even if nothing later is stored.
 */
function isTimeOfLastWrite(
  point: Point,
  { lowest, highest }: Bounds,
  { runs }: View,
  { times }: StoreContents,
): boolean {
  if (point.kind !== 'time' || highest < lowest) return false;
  return runs
    .flatMap(({ chain }) => chain.segments.filter(({ last }) => last === lowest))
    .map(({ key }) => times.get(key)?.at(-1))
    .some((seen) => seen?.fromMs === point.timeMs && seen.toMs === point.timeMs);
}

function refuseBeforeFirstSnapshot(point: Point, view: View): Refusal {
  const first = point.kind === 'time' ? view.history.snapshots.at(-1) : undefined;
  const start =
    first === undefined ? '' : ` The oldest snapshot of this lineage is from ${first.takenAt}.`;
  const why = `the backup store has no snapshot from before that point.${start}`;
  return refusePoint(
    'noSnapshot',
    { point: describePointInTime(point), why },
    nearestPoints(view, { atMost: 0, atLeast: 1 }),
  );
}

function notCovered(point: Point, bounds: Bounds, view: View, contents: StoreContents): Refusal {
  const { lowest, highest } = bounds;
  const [atMost, atLeast] = [Math.min(lowest, highest), Math.max(lowest, highest)];
  return refusePoint(
    'notCovered',
    { point: describePointInTime(point), why: `${whyUnknown(bounds, view, contents)}.` },
    nearestPoints(view, { atMost, atLeast }),
  );
}

function whyUnknown(
  { lowest, highest, isClockWrong }: Bounds,
  view: View,
  contents: StoreContents,
): string {
  if (isClockWrong || lowest > highest)
    return 'the recorded times contradict each other, so a clock was wrong or the backup lagged';
  if (lowest === 0) return 'it falls in the second in which the first snapshot was taken';
  if (highest !== Infinity) {
    return `the cluster was somewhere between revisions ${lowest} and ${highest}, and the backup store has no exact times for those writes`;
  }
  const endMs = clockPeriodsOf(view.history, contents).at(-1)?.toMs ?? 0;
  const end = `the backup store covers this cluster only up to ${new Date(endMs).toISOString()}`;
  const { heir } = view.history;
  if (heir === undefined)
    return `${end}. If your time is recent and the backup is running, retry in a minute`;
  const cause =
    eventBetween(view.history.lineage, heir) === 'gap'
      ? 'The backup has a gap in between'
      : 'The cluster was restored or reverted in between';
  return `${end}, and again from ${heir.takenAt}. ${cause}`;
}
