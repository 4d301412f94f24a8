import { changeLogIsEnabled } from '../../backup/change-log.ts';
import { idInSource } from '../../backup/snapshot-id.ts';
import type { ErrorInfo, Peer } from '../../facts.ts';
import { decidedToCopy } from '../../lifecycle/restore-from.ts';
import { isBoundByRollback } from '../../lifecycle/rollback.ts';
import { etcdIsNotRunning } from '../../local-member/status.ts';
import { decidedTo } from '../../node/current-decision.ts';
import { nodesUnableToRollBack, withoutEtcdForCopy } from '../../restore-requests/claims.ts';
import { nextPlanStep, planIsLaunched } from '../plan-steps.ts';
import type { RestoreContext, RestoreUpdate } from './context.ts';

export function chooseNextStep(context: RestoreContext): RestoreUpdate {
  const { hasFetched, order } = context;
  const isFromSource = decidedToCopy(context.decision);
  // The cluster's own backup store may have got a snapshot since this node chose from the source.
  const choseFromSource = idInSource(context.choice?.id ?? '') !== null;
  const choice = choseFromSource === isFromSource ? context.choice : null;
  const update = nextPlanStep(context, { choice, hasFetched, order, isFromSource });
  // The cluster keeps accepting writes while this node waits, so it needs a new final snapshot
  // (S2).
  return update.planStep.kind === 'wait' ? { ...update, securedPlan: null } : update;
}

export function restoreIsOver(context: RestoreContext): boolean {
  const isWanted = decidedTo(context, 'restore-from-snapshot') && !rollbackLostANode(context);
  return context.identity.plan === null && !isWanted;
}

/**
 * A node has died or left since the rollback was requested. This node resumes its normal duties,
 * and an operator has to repeat the request.
 */
function rollbackLostANode({ order, planStep, identity, peers }: RestoreContext): boolean {
  const isGone = ({ liveness, lineage }: Peer) =>
    (liveness === 'failed' || liveness === 'left') && lineage === identity.lineage;
  return order?.kind === 'goBack' && planStep?.kind === 'wait' && peers.some(isGone);
}

/**
 * The etcd to be replaced may still be running. One that is just starting is not known yet, and
 * would come up on the data that is being moved aside.
 */
export function replacedEtcdMayRun(context: RestoreContext): boolean {
  const isRollback = context.identity.plan?.plan.snapshot?.replaces !== undefined;
  return planIsLaunched(context) && (isRollback || !etcdIsNotRunning(context));
}

/** S30: the data that the plan replaces may have writes that the backup lacks. */
export function replacedDataNeedsBackup({ settings, identity, data }: RestoreContext): boolean {
  const isReplacing = identity.plan?.plan.snapshot?.replaces !== undefined;
  return isReplacing && settings.snapshots !== null && data.kind === 'readable';
}

/** A cluster that is rebuilt or copied accepts no writes, so it has no changes waiting. */
export function rollbackNeedsFlush(context: RestoreContext): boolean {
  const { isRebuild, copy } = context.identity.plan?.plan.snapshot ?? {};
  const takesWrites = isRebuild !== true && copy === undefined && !etcdIsNotRunning(context);
  const isDue = planIsLaunched(context) && replacedDataNeedsBackup(context);
  return isDue && takesWrites && changeLogIsEnabled(context);
}

/** This node has proposed a rebuild on its own, and has only just announced it (S15). */
export function rebuildIsProposed({ identity: { plan, requiredSize } }: RestoreContext): boolean {
  const isRebuild = plan?.plan.snapshot?.isRebuild === true;
  return isRebuild && plan.stage === 'acknowledged' && requiredSize > 1;
}

/** The cluster has accepted writes since the copy that was to replace it was made (S2). */
function rebuildIsOutdated({ identity }: RestoreContext, { code }: ErrorInfo): boolean {
  const { isRebuild, copy } = identity.plan?.plan.snapshot ?? {};
  return (isRebuild === true || copy !== undefined) && code === 'E2D_DATA_AT_STAKE';
}

/** S28: a recovery from this node's data can never continue once its staged copy is gone. */
export function ownDataIsGone(_: RestoreContext, { code }: ErrorInfo): boolean {
  return code === 'E2D_RESTORE_COPY_GONE';
}

/** An undo that has failed before is repeated only after a pause. */
export function undoIsDue(context: RestoreContext, error: ErrorInfo): boolean {
  return rebuildIsOutdated(context, error) && !context.wayBackIsGone;
}

export function undoIsToBeRepeated(context: RestoreContext): boolean {
  const { wayBackIsGone, error } = context;
  return wayBackIsGone && error !== null && rebuildIsOutdated(context, error);
}

/** The plan rolls back a cluster of several members at an operator's request. */
function isClusterRollback({ identity, planStep }: RestoreContext): boolean {
  const plan = planStep !== null && 'plan' in planStep ? planStep.plan : identity.plan?.plan;
  return plan?.snapshot?.replaces !== undefined && plan.members.length > 1;
}

/**
 * The cluster must confirm a rollback before anything is downloaded, so that a claim in gossip
 * alone cannot make a node do work.
 */
export function rollbackNeedsConfirmation(context: RestoreContext): boolean {
  const { planStep, vouchedPlan } = context;
  const isNew = planStep?.kind === 'acknowledge' && planStep.plan.id !== vouchedPlan;
  return isNew && isClusterRollback(context);
}

export function rollbackIsRequested({ order, identity }: RestoreContext): boolean {
  return order?.kind === 'goBack' && identity.plan === null;
}

/**
 * A node lacks the etcd version that all keys are to be copied for. Without this check, writes
 * could be blocked before a node finds that it cannot get the other etcd version (S2).
 */
export function copyLacksEtcd(context: RestoreContext): boolean {
  return rollbackIsRequested(context) && withoutEtcdForCopy(context).length > 0;
}

export function copyHasEtcd(context: RestoreContext): boolean {
  return !copyLacksEtcd(context);
}

/**
 * etcd is not restarted if its cluster has lost quorum and is being rebuilt, or once the plan that
 * replaces it is committed.
 */
export function etcdIsNotNeeded({ order, planStep }: RestoreContext): boolean {
  return order?.kind === 'rebuild' || planStep?.kind === 'launch';
}

/**
 * A rollback needs a fresh snapshot before its commit. The other nodes may be ready only hours
 * after the request, and the writes since then must not be lost.
 */
export function commitNeedsSnapshot({ order, planStep, securedPlan }: RestoreContext): boolean {
  const isCommit = planStep?.kind === 'commit' && order?.kind === 'goBack';
  return isCommit && planStep.plan.id !== securedPlan;
}

/**
 * Members of the lost cluster may have returned during the download and restore, which can take
 * hours (S2). An operator who requested the restore has already agreed to discard their data.
 */
export function lossIsUnconfirmed({ planStep, securedPlan }: RestoreContext): boolean {
  if (planStep?.kind !== 'commit' || planStep.plan.id === securedPlan) return false;
  const { replaces, isOrdered } = planStep.plan.snapshot ?? {};
  return replaces === undefined && isOrdered !== true;
}

export function plannedSnapshotIsStaged({ planStep, stagedPlan }: RestoreContext): boolean {
  return planStep?.kind === 'acknowledge' && planStep.plan.id === stagedPlan;
}

/**
 * This node announces its proposal before it restores the snapshot, so that all nodes restore in
 * parallel.
 */
export function proposalIsOwn({ planStep, identity }: RestoreContext): boolean {
  return planStep?.kind === 'acknowledge' && planStep.plan.coordinator === identity.nodeId;
}

/** This node has announced its proposal, but has not committed it. */
export function proposalIsPending({ identity: { plan, nodeId } }: RestoreContext): boolean {
  return plan?.stage === 'acknowledged' && plan.plan.coordinator === nodeId;
}

/**
 * The plan's snapshot must be staged before the coordinator's commit, and before any launch. After
 * a restart, this node no longer knows that it was staged, and stages it again.
 */
export function boundSnapshotIsNotStaged(context: RestoreContext): boolean {
  const { identity, planStep, stagedPlan } = context;
  const isDue = proposalIsPending(context) || planStep?.kind === 'launch';
  return isDue && identity.plan?.plan.id !== stagedPlan;
}

/**
 * If a rollback waited for a node that cannot take part, it could run unexpectedly hours later
 * (S2).
 */
export function othersCannotRollBack(context: RestoreContext): boolean {
  return proposalIsPending(context) && nodesUnableToRollBack(context).length > 0;
}

/** This node has done its part of the rollback. The others may take long, or never finish. */
export function rollbackWaitsForOthers({ identity, planStep, data }: RestoreContext): boolean {
  return isBoundByRollback(identity) && planStep?.kind === 'wait' && data.kind === 'readable';
}
