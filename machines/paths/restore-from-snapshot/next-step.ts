import type { Fault, Peer } from '../../facts.ts';
import { isBoundToGoBack } from '../../lifecycle/going-back.ts';
import { etcdIsNotRunning } from '../../member/status.ts';
import { decidedTo } from '../../node/decision.ts';
import { unableToGoBack, withoutEtcdForCopy } from '../../restore-requests/claims.ts';
import { nextPlanStep, planIsLaunched } from '../plan-steps.ts';
import type { RestoreContext, RestoreUpdate } from './context.ts';

export function stepPlan(context: RestoreContext): RestoreUpdate {
  const { choice, hasFetched, order } = context;
  const update = nextPlanStep(context, { choice, hasFetched, order });
  // S2: the cluster keeps taking writes while this node waits, so it needs another last snapshot.
  return update.planStep.kind === 'wait' ? { ...update, securedPlan: null } : update;
}

export function restoreIsOver(context: RestoreContext): boolean {
  const isWanted = decidedTo(context, 'restore-from-snapshot') && !rollbackLostANode(context);
  return context.identity.plan === null && !isWanted;
}

/**
 * A node has died or left since the order to go back: this node tends the cluster again, and a
 * person has to repeat the order.
 */
function rollbackLostANode({ order, planStep, identity, peers }: RestoreContext): boolean {
  const isGone = ({ liveness, lineage }: Peer) =>
    (liveness === 'failed' || liveness === 'left') && lineage === identity.lineage;
  return order?.kind === 'goBack' && planStep?.kind === 'wait' && peers.some(isGone);
}

/**
 * The etcd to be replaced may still run. One that is just being started is not known yet, and would
 * come up on the data that is moved aside.
 */
export function replacedEtcdMayRun(context: RestoreContext): boolean {
  const isToGoBack = context.identity.plan?.plan.snapshot?.replaces !== undefined;
  return planIsLaunched(context) && (isToGoBack || !etcdIsNotRunning(context));
}

/** S15: this node alone has proposed a rebuild, and has only just told the others. */
export function rebuildIsProposed({ identity: { plan, requiredSize } }: RestoreContext): boolean {
  const isRebuild = plan?.plan.snapshot?.isRebuild === true;
  return isRebuild && plan.stage === 'acknowledged' && requiredSize > 1;
}

/** S2: the cluster has written on since the copy was made that was to take its place. */
export function rebuildIsOutdated({ identity }: RestoreContext, { code }: Fault): boolean {
  const { isRebuild, copy } = identity.plan?.plan.snapshot ?? {};
  return (isRebuild === true || copy !== undefined) && code === 'E2D_DATA_AT_STAKE';
}

/** The plan has a cluster of several members leave its lineage, on an operator's word. */
function goesBack({ identity, planStep }: RestoreContext): boolean {
  const plan = planStep !== null && 'plan' in planStep ? planStep.plan : identity.plan?.plan;
  return plan?.snapshot?.replaces !== undefined && plan.members.length > 1;
}

/**
 * The cluster must confirm an order to go back before anything is fetched for it: a claim in gossip
 * alone makes no node work.
 */
export function rollbackNeedsConfirmation(context: RestoreContext): boolean {
  const { planStep, vouchedPlan } = context;
  const isNew = planStep?.kind === 'acknowledge' && planStep.plan.id !== vouchedPlan;
  return isNew && goesBack(context);
}

export function rollbackIsRequested({ order, identity }: RestoreContext): boolean {
  return order?.kind === 'goBack' && identity.plan === null;
}

/** S2: clients would be shut out while a node finds that it cannot get the other etcd. */
export function copyLacksEtcd(context: RestoreContext): boolean {
  return rollbackIsRequested(context) && withoutEtcdForCopy(context).length > 0;
}

export function copyHasEtcd(context: RestoreContext): boolean {
  return !copyLacksEtcd(context);
}

/**
 * An etcd that ends is not started again where its cluster has lost quorum and is rebuilt, nor once
 * the plan that it makes way for is committed.
 */
export function etcdIsNotNeeded({ order, planStep }: RestoreContext): boolean {
  return order?.kind === 'rebuild' || planStep?.kind === 'launch';
}

/**
 * A plan to go back needs a fresh snapshot before its commit. The other nodes may have become ready
 * only hours after the order, and what was written since must not be lost.
 */
export function commitNeedsSnapshot({ order, planStep, securedPlan }: RestoreContext): boolean {
  const isCommit = planStep?.kind === 'commit' && order?.kind === 'goBack';
  return isCommit && planStep.plan.id !== securedPlan;
}

/**
 * S2: members of the lost cluster may have come back while its snapshot was fetched and restored,
 * which can take hours. Who ordered the restore gave up what they have.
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
 * This node's own proposal is told before its snapshot is restored here, so that all nodes restore
 * it at the same time.
 */
export function proposalIsOwn({ planStep, identity }: RestoreContext): boolean {
  return planStep?.kind === 'acknowledge' && planStep.plan.coordinator === identity.nodeId;
}

/** This node told its proposal, and has not committed it. */
export function proposalStands({ identity: { plan, nodeId } }: RestoreContext): boolean {
  return plan?.stage === 'acknowledged' && plan.plan.coordinator === nodeId;
}

/**
 * The plan's snapshot must be staged before the coordinator's commit, and before any launch. After
 * a restart this node does not know that it is ready, and stages it anew.
 */
export function boundSnapshotIsNotStaged(context: RestoreContext): boolean {
  const { identity, planStep, stagedPlan } = context;
  const isDue = proposalStands(context) || planStep?.kind === 'launch';
  return isDue && identity.plan?.plan.id !== stagedPlan;
}

/** S2: an order that waits for a node which cannot follow would be carried out hours later. */
export function othersCannotRollBack(context: RestoreContext): boolean {
  return proposalStands(context) && unableToGoBack(context).length > 0;
}

/** This node has done its part in going back: what it waits for may take long, or never come. */
export function rollbackWaitsForOthers({ identity, planStep, data }: RestoreContext): boolean {
  return isBoundToGoBack(identity) && planStep?.kind === 'wait' && data.kind === 'readable';
}
