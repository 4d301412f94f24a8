import { largest } from '../../plain-data.ts';
import { branchDigits, restorePointName, utcSeconds } from '../snapshot-id.ts';
import { isE2dEntry, takenAtMs } from '../snapshot-order.ts';
import type { Branch } from './branches.ts';
import { Comparer } from './comparer.ts';
import { refusePoint } from './refusals.ts';
import { isDoubtful, type ReplayPath, replayPathFrom } from './runs.ts';
import type { Outcome, Refusal, Requester, RestorePlan, RestorePoint } from './types.ts';
import { viewOf } from './view.ts';

/** What the planner would answer if a branch were the only one. */
export interface Answer {
  readonly branch: Branch;
  readonly outcome: RestorePlan | Refusal;
}

export const forkWarning =
  'The backup has forked, and this point lacks the writes of the other history.';

interface Question {
  /** The requested point, for a message. */
  readonly point: string;
  readonly requester: Requester;
  /** The answers that the request can mean. */
  readonly meant: readonly Answer[];
}

/**
 * S35: returns a plan if all branches that the request can mean lead to the same state. Otherwise
 * it refuses, and lists the branches to choose from.
 */
export function chooseBranch(
  all: readonly Answer[],
  { point, requester, meant }: Question,
): Outcome {
  const [first, ...rest] = meant;
  if (first === undefined) throw new Error('A request always means at least one branch.');
  const comparer = new Comparer(first.branch.contents);
  const isAgreed = rest.every(({ outcome }) => isSameState(first.outcome, outcome, comparer));
  if (comparer.unread !== null) return comparer.unread;
  if (!isAgreed) {
    const paths = pathsOf(meant, requester);
    const why = `the backup has forked, because the cluster was reverted or a backup is damaged. e2d cannot prove which history the cluster had last. ${paths.map(describe).join(' ')}`;
    const revision = largest(meant.map(({ outcome }) => outcome.revision ?? 0));
    return { ...refusePoint('forked', { point, why }, paths.map(pointOf)), revision };
  }
  const { outcome } = first;
  const own = pathsOf([first], requester);
  if (outcome.kind === 'refusal')
    return { ...outcome, nearest: own.map(pointOf).sort((a, b) => a.revision - b.revision) };
  const others = all
    .filter((answer) => !meant.includes(answer))
    .flatMap(({ branch }) => endOf(branch, requester));
  const warnings = others.map((path) => `${forkWarning} ${describe(path)}`);
  return {
    ...outcome,
    ...own.map(pointOf)[0],
    rivals: others.map(pointOf),
    warnings: [...outcome.warnings, ...warnings],
  };
}

function isSameState(a: Answer['outcome'], b: Answer['outcome'], comparer: Comparer): boolean {
  const [side, other] = [a, b].map((plan) =>
    plan.kind === 'plan' && isE2dEntry(plan.entry)
      ? { entry: plan.entry, range: plan.ranges.at(-1) }
      : null,
  );
  if (!side || !other || a.revision !== b.revision) return false;
  if (side.entry === other.entry && !side.range && !other.range) return true;
  return comparer.compare(side, other, a.revision ?? 0) === 'same';
}

/** The clock only decides the order in which the choices are shown. */
function pathsOf(answers: readonly Answer[], requester: Requester): readonly ReplayPath[] {
  const paths = answers.flatMap(({ branch, outcome }) => {
    if (outcome.kind === 'refusal') {
      const view = viewOf(branch.history, branch.contents, requester);
      return outcome.nearest.map(({ entry, revision }) => replayPathFrom(entry, view, revision));
    }
    const { entry, ranges, revision } = outcome;
    return isE2dEntry(entry) && revision !== null ? [{ entry, ranges, revision }] : [];
  });
  return paths.sort(
    (a, b) => Number(isDoubtful(a)) - Number(isDoubtful(b)) || timeOf(b) - timeOf(a),
  );
}

export function endOf({ history, contents }: Branch, requester: Requester): readonly ReplayPath[] {
  const view = viewOf(history, contents, requester);
  const paths = view.bases.map((entry) => replayPathFrom(entry, view));
  return paths.sort((a, b) => b.revision - a.revision).slice(0, 1);
}

function lastSegmentOf({ ranges, revision }: ReplayPath) {
  return ranges.at(-1)?.chain.segments.find(({ last }) => last >= revision);
}

function timeOf(path: ReplayPath): number {
  return lastSegmentOf(path)?.seenMs ?? takenAtMs(path.entry);
}

/**
 * Returns the restore point at the end of a path. Its branch is named by a running hash, which
 * means the same changes on every node, even if their listings differ.
 */
export function pointOf(path: ReplayPath): RestorePoint {
  const branch = lastSegmentOf(path)?.after.slice(0, branchDigits);
  return { entry: path.entry, revision: path.revision, isForked: true, ...(branch && { branch }) };
}

function describe(path: ReplayPath): string {
  const { entry, revision, branch } = pointOf(path);
  const name = branch ? restorePointName(entry.id, revision, branch) : entry.id;
  const members = entry.record.members.map((member) => member.name).join(', ') || 'the cluster';
  const doubt = isDoubtful(path) ? ' (unverified)' : '';
  return `${name} is revision ${revision}${doubt}, backed up at ${utcSeconds(timeOf(path))}, from the snapshot of ${members} at revision ${entry.record.revision}.`;
}
