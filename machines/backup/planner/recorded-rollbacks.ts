import { hasLineage } from '../graph/graph.ts';
import { historyOf } from '../graph/histories.ts';
import type { RecordedRollback } from '../graph/rollback-records.ts';
import { hasSnapshot } from '../graph/timeline.ts';
import { isE2dEntry } from '../snapshot-order.ts';
import { planLatest } from './latest.ts';
import { planPoint } from './point.ts';
import { pointsOf, refusePoint } from './refusals.ts';
import type { Outcome, Requester, RestorePoint, StoreContents, Unread } from './types.ts';

/**
 * S35: plans `latest`, but asks if a recorded rollback has discarded that point. A record never
 * selects a point, because the nodes may have abandoned the rollback (S1), and because it can be
 * written without the encryption key (S34).
 */
export function planLatestUnlessRolledBack(contents: StoreContents, requester: Requester): Outcome {
  const { lastSeen, lineages, isLineageCertain } = requester;
  const recorded = isLineageCertain ? [] : (contents.rollbacks ?? []);
  const remembered = recorded.find(
    ({ lineage }) => lastSeen?.isChosen && lastSeen.lineage === lineage,
  );
  // A machine repeats a rollback that it saw serve, unless the old cluster kept serving too (S1).
  const seeker = remembered?.isOutlived
    ? { ...requester, lineages: [remembered.replaces], lastSeen: undefined }
    : requester;
  const latest = planLatest(contents, seeker);
  const isRepeat =
    seeker.lastSeen?.isChosen && !hasLineage(contents.entries, seeker.lastSeen.lineage);
  if (latest.kind !== 'plan' || isRepeat) return latest;
  const [end] = pointsOf(latest);
  if (end === undefined) return latest;
  const rollbacks = recorded
    .filter((rollback) => !rollback.isOutlived || rollback === remembered)
    .filter(
      ({ lineage, replaces }) => replaces === end.entry.record.lineage || lineage === lineages[0],
    )
    .filter((rollback) => discards(rollback, end, contents));
  if (rollbacks.length === 0) return latest;
  const points = [end];
  for (const rollback of rollbacks.slice(0, maxOffered)) {
    const targets = targetsOf(rollback, contents, requester);
    if ('kind' in targets) return targets;
    for (const target of targets) points.push(target);
  }
  const revisions = new Set(rollbacks.slice(0, maxOffered).map(({ revision }) => revision));
  const why =
    `the backup store records a rollback to revision ${[...revisions].join(' or ')}, but has no ` +
    `snapshot from after it. Revision ${end.revision} has the writes that it was to discard. ` +
    'Choose that revision unless you know that the rollback was requested and completed.';
  const refusal = refusePoint('forked', { point: 'the latest revision', why }, points);
  return { ...refusal, revision: end.revision };
}

/** Each offer can cost a listing. */
const maxOffered = 3;

function sourceOf({ snapshotId }: RecordedRollback, { entries }: StoreContents) {
  return entries.filter(isE2dEntry).find(({ id }) => id === snapshotId);
}

function discards(rollback: RecordedRollback, end: RestorePoint, contents: StoreContents): boolean {
  const source = sourceOf(rollback, contents);
  if (!source || !hasSnapshot(historyOf(end.entry, contents.entries), source)) return true;
  return end.revision > Math.max(rollback.revision, source.record.revision);
}

/** S28: returns the point that a rollback restored, or the nearest that can still be restored. */
function targetsOf(
  rollback: RecordedRollback,
  contents: StoreContents,
  requester: Requester,
): readonly RestorePoint[] | Unread {
  const entry = sourceOf(rollback, contents);
  if (entry === undefined) return [];
  const revision = Math.max(rollback.revision, entry.record.revision);
  const point = { kind: 'revision', revision, from: entry.id } as const;
  const outcome = planPoint(point, historyOf(entry, contents.entries), contents, requester);
  if (outcome.kind === 'unread') return outcome;
  return pointsOf(outcome).filter((offered) => offered.revision <= revision);
}
