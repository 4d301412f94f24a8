import { sayOn } from '../../advice/render.ts';
import { runThere } from '../../advice/wording.ts';
import type { ErrorInfo, OperatorRestoreRequest, PinnedSnapshot } from '../../facts.ts';
import { message } from '../../messages.ts';
import { nodesUnableToRollBack, withoutEtcdForCopy } from '../../restore-requests/claims.ts';
import { nothingPrepared, type RestoreContext, type RestoreUpdate } from './context.ts';
import type { StagedRestore } from './effects.ts';

/** Records the chosen snapshot and what the operator agreed to discard. The plan contains both. */
export function recordChoice({ order }: RestoreContext, choice: PinnedSnapshot): RestoreUpdate {
  return { choice: { ...choice, ...approvalOf(order) }, failedRestores: 0 };
}

function approvalOf(order: OperatorRestoreRequest | null): Partial<PinnedSnapshot> {
  if (order?.kind === 'approve') return { isOrdered: true };
  if (order === null || order.lineage === null) return {};
  const { kind, lineage, successor } = order;
  return {
    isOrdered: true,
    replaces: lineage,
    ...(successor === undefined ? {} : { successor }),
    ...(kind === 'rebuild' ? { isRebuild: true } : {}),
  };
}

/** No data was moved, so the next attempt starts from the beginning. */
export function recordRestoreError(context: RestoreContext, fault: ErrorInfo): RestoreUpdate {
  return {
    error: fault,
    planStep: null,
    choice: null,
    hasFetched: false,
    fit: null,
    vouchedPlan: null,
    stagedPlan: null,
    failedRestores: context.failedRestores + 1,
    send: [message('restore.failed', fault)],
  };
}

/** Ends the request and reports why, so that it cannot run unexpectedly hours later (S2). */
export function failForOtherNodes(context: RestoreContext): RestoreUpdate {
  const names = nodesUnableToRollBack(context).map(({ name }) => name);
  const say = sayOn(context.settings.platform);
  const text = say`${names.join(' and ')} cannot prepare the snapshot. ${runThere(names, 'status')} for the cause`;
  return recordRestoreError(context, { code: 'E2D_RESTORE_FAILED', message: text });
}

/** Ends the request. Writes have not been blocked yet. */
export function failForMissingBinary(context: RestoreContext): RestoreUpdate {
  const names = withoutEtcdForCopy(context);
  const version = context.order?.etcdVersion ?? '';
  const say = sayOn(context.settings.platform);
  const text = say`${names.join(' and ')} cannot download etcd ${version}. ${runThere(names, 'status')} for the cause`;
  return recordRestoreError(context, { code: 'E2D_RESTORE_FAILED', message: text });
}

export function recordRestored(): RestoreUpdate {
  const send = [message('restore.installed')];
  return {
    ...nothingPrepared,
    choice: null,
    fit: null,
    vouchedPlan: null,
    failedRestores: 0,
    send,
  };
}

export function forgetChoice(): RestoreUpdate {
  return { choice: null };
}

/** A withdrawn rollback counts as a failure, so that the files it has staged are removed. */
export function recordWithdrawal(
  context: RestoreContext,
  order: OperatorRestoreRequest | null,
): RestoreUpdate {
  const minFailures = order?.kind === 'goBack' ? 1 : 0;
  return { choice: null, failedRestores: Math.max(context.failedRestores, minFailures) };
}

export function recordFetched(_: RestoreContext): RestoreUpdate {
  return { hasFetched: true };
}

export function recordUsableSnapshot(_: RestoreContext, snapshotId: string | null): RestoreUpdate {
  return { fit: snapshotId };
}

/** A node without a valid snapshot checks again, because the coordinator may need its result. */
export function fetchAgainIfUnusable({ fit: snapshotId }: RestoreContext): RestoreUpdate {
  return { hasFetched: snapshotId !== null };
}

/** Records that the plan has passed the last check before its commit (S2). */
export function recordLastCheck({ identity }: RestoreContext): RestoreUpdate {
  return { securedPlan: identity.plan?.plan.id ?? null };
}

export function recordStaged(
  _: RestoreContext,
  { planId, settings }: StagedRestore,
): RestoreUpdate {
  return { stagedPlan: planId, stagedSettings: settings ?? null };
}

export function recordConfirmation(_: RestoreContext, vouchedPlan: string): RestoreUpdate {
  return { vouchedPlan };
}

export function forgetRollback(_: RestoreContext): RestoreUpdate {
  return { vouchedPlan: null, stagedPlan: null, failedRestores: 0 };
}
