import { eventBetween, type History } from '../graph/histories.ts';
import { isReusedByOtherCluster, lastRevisionOf, maySpan } from '../graph/timeline.ts';
import { restorePointName } from '../snapshot-id.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { Comparer } from './comparer.ts';
import { planPoint } from './point.ts';
import { refusePoint } from './refusals.ts';
import type { Outcome, Requester, RestorePlan, StoreContents, Unread } from './types.ts';
import { minLogs } from './view.ts';

/**
 * S26: plans a revision in whichever history of the timeline has it. A rollback can repeat a
 * number, so several histories count as one only if they have the same keys and values there.
 * Returns null if no history has the revision.
 */
export function planRevision(
  revision: number,
  timeline: readonly History[],
  contents: StoreContents,
  requester: Requester,
): Outcome | null {
  const spanning = timeline.filter((candidate) => maySpan(candidate, revision, contents.logs));
  const unread = timeline.length > 1 ? unlistedEnds(spanning, contents) : null;
  if (unread !== null) return unread;
  const point = { kind: 'revision', revision } as const;
  const outcomes = spanning.map((candidate) => planPoint(point, candidate, contents, requester));
  const pending = outcomes.find(({ kind }) => kind === 'unread');
  if (pending !== undefined) return pending;
  const [[history], [latest]] = [spanning, outcomes];
  // The unverified end of an earlier history is most likely the start of the next one.
  const plans = outcomes
    .filter((outcome) => outcome.kind === 'plan')
    .filter((plan) => plan === latest || !plan.isDoubtful);
  const fork = outcomes.find(
    (outcome) => outcome.kind === 'refusal' && outcome.reason === 'forked',
  );
  if (history === undefined || latest === undefined || plans.length === 0) return latest ?? null;
  const points = plans.flatMap(({ entry, branch }) =>
    isE2dEntry(entry) ? [{ entry, revision, ...(branch && { branch }) }] : [],
  );
  if (fork?.kind === 'refusal') return { ...fork, nearest: [...points, ...fork.nearest] };
  const refuse = (why: string) =>
    refusePoint('ambiguous', { point: `revision ${revision}`, why }, points);
  const sources = points
    .map(({ entry }) => `lineage ${entry.record.lineage} (snapshot of ${entry.takenAt})`)
    .join(' and ');
  if (latest.kind !== 'plan') {
    return refuse(`it is in a gap of lineage ${history.lineage}, and may differ in ${sources}.`);
  }
  if (history !== timeline[0] && history.clones !== undefined) {
    // S33: nothing shows whether the current cluster continues this history or its clone.
    return refuse(`it is in ${sources}, which ran alongside a clone.`);
  }
  if (points[0] !== undefined && isReusedByOtherCluster(points[0], timeline)) {
    return refuse(`it is only in ${sources}, from before the cluster was replaced.`);
  }
  if (plans.length > 1) {
    const digests = storedDigests(plans, contents) ?? rebuiltDigests(plans, contents);
    if ('kind' in digests) return digests;
    if (digests.has(null)) return refuse(`it is in ${sources}, and they cannot be compared.`);
    if (digests.size > 1)
      return refuse(`the cluster had different data at it in ${sources}. The latest is first.`);
  }
  return history === timeline[0] ? latest : withOrigin(latest, history);
}

type Digests = ReadonlySet<string | null> | Unread;

/** Returns the digests that etcd had at these points, or null unless all of them are stored. */
function storedDigests(plans: readonly RestorePlan[], contents: StoreContents): Digests | null {
  const comparer = new Comparer(contents);
  const values = plans.flatMap(({ entry, ranges, revision }) => {
    if (!isE2dEntry(entry) || entry.record.digests === undefined) return [];
    const digest = comparer.digestAt({ entry, range: ranges.at(-1) }, revision ?? 0);
    return typeof digest === 'object' ? [digest.value] : [];
  });
  return comparer.unread ?? (values.length === plans.length ? new Set(values) : null);
}

/** Without stored digests, as in the backups of earlier releases, all keys have to be read. */
function rebuiltDigests(plans: readonly RestorePlan[], { states }: StoreContents): Digests {
  const names = new Set(plans.map(stateNameOf));
  if (names.size === 1) return names;
  const statesOf = plans.filter((plan) => !states?.has(stateNameOf(plan)));
  if (statesOf.length > 0) return { kind: 'unread', statesOf };
  return new Set([...names].map((name) => states?.get(name) ?? null));
}

/** Plans with the same name restore the same keys. A crash loop stores one state many times. */
export function stateNameOf({ entry, ranges, revision, branch }: RestorePlan): string {
  const known = isE2dEntry(entry) && ranges.length === 0 ? entry.record.hashKv : null;
  return known?.revision === revision
    ? `${revision} ${known.compactRevision} ${known.hash}`
    : restorePointName(entry.id, revision ?? 0, branch);
}

/** Asks for the logs that show where these histories end. */
export function unlistedEnds(
  histories: readonly History[],
  { logs }: StoreContents,
): Unread | null {
  const open = histories.filter((history) => lastRevisionOf(history, logs) === null);
  const logsOf = open
    .flatMap(({ snapshots }) => snapshots.slice(0, minLogs))
    .filter(({ id }) => !logs.has(id));
  if (logsOf.length > 0) return { kind: 'unread', logsOf };
  return open[0] ? { kind: 'unread', lineage: open[0].lineage, logsFrom: '' } : null;
}

/**
 * Adds a warning if the revision is from before a gap or a rollback, because the cluster may have
 * used its number again. A restore by e2d needs no warning, because it makes the numbers jump.
 */
function withOrigin(plan: RestorePlan, { lineage, heir }: History): RestorePlan {
  if (heir === undefined) return plan;
  const event = eventBetween(lineage, heir);
  if (event !== 'gap' && event !== 'rollback') return plan;
  const warning =
    event === 'gap'
      ? `Using revision ${plan.revision} from before the gap in the backup that ended at ${heir.takenAt}. This matters only if the cluster was restored or reverted since, and used the number again.`
      : `Revision ${plan.revision} is from before the revert at ${heir.takenAt}. The cluster may have used that number again.`;
  return { ...plan, warnings: [...plan.warnings, warning] };
}
