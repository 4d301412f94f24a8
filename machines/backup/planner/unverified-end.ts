import type { History } from '../graph/histories.ts';
import { isE2dEntry, isScheduled } from '../snapshot-order.ts';
import type { Branch } from './branches.ts';
import { recordsOf, withoutDiverged, withoutDoubtful } from './doubts.ts';
import { latest } from './latest-messages.ts';
import { nearestPoints, refusePoint, revisions } from './refusals.ts';
import type { Refusal, Requester, RestorePlan, StoreContents } from './types.ts';
import { viewOf } from './view.ts';

/** Hides the changes of a history that are, or may be, of another one. */
export function undoubted({ snapshots }: History, contents: StoreContents): StoreContents {
  const logs = new Map(contents.logs);
  for (const log of snapshots.flatMap(({ id }) => logs.get(id) ?? []))
    logs.set(log.start.snapshotId, withoutDoubtful(withoutDiverged(log)));
  return { ...contents, logs };
}

/**
 * S35: refuses a plan that ends in unverified changes. Only an operator can choose between losing
 * those writes and restoring data that may never have existed.
 */
export function refuseDoubtful(
  { entry, revision, branch, isDoubtful }: RestorePlan,
  { history, contents }: Branch,
  requester: Requester,
  point = latest,
): Refusal | null {
  if (!isDoubtful || !isE2dEntry(entry) || revision === null) return null;
  const view = viewOf(history, undoubted(history, contents), requester);
  const [verified = { entry, revision: entry.record.revision }] = nearestPoints(view, {
    atMost: revision - 1,
    atLeast: Infinity,
  });
  const why = `the backup is verified only up to revision ${verified.revision}. e2d stored ${revisions(verified.revision + 1, revision)} before it could compare etcd with the backup. If the cluster had been reverted just before, or e2d had read a damaged member, restoring them gives data that never existed.`;
  const unverified = { entry, revision, ...(branch && { branch }) };
  return refusePoint('unverified', { point, why }, [verified, unverified]);
}

/**
 * S35: refuses a plan if the cluster was reverted, accepted new writes, and was lost before it took
 * a snapshot of that new history.
 */
export function refuseDiverged(
  { entry, revision }: RestorePlan,
  { history: { snapshots }, contents }: Branch,
): Refusal | null {
  const [newest] = snapshots;
  // A requested snapshot can be ahead of the log, and still be from before the revert.
  const settledUpTo = snapshots.find(isScheduled)?.record.revision ?? 0;
  const hasDiverged = snapshots
    .filter(({ record }) => record.ordinal === newest?.record.ordinal)
    .flatMap(({ id }) => contents.logs.get(id) ?? [])
    .flatMap((log) => recordsOf(log, 'diverged'))
    .some((record) => record.revision > settledUpTo);
  if (!hasDiverged || !isE2dEntry(entry) || revision === null) return null;
  const why = `the cluster was reverted, and its later writes cannot be restored, because no snapshot has been stored since. The history from before the revert ends at revision ${revision}.`;
  return refusePoint('forked', { point: latest, why }, [{ entry, revision }]);
}
