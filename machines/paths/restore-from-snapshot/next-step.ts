import type { ClusterAnswer, Fault, Peer, RestoreOrder } from '../../facts.ts';
import { areRivalHeirs } from '../../lifecycle/ancestry.ts';
import { isRebuiltFrom } from '../../lifecycle/decide-restore.ts';
import {
  isBoundToGoBack,
  isLostAgain,
  isNeededBack,
  wentBackInVain,
} from '../../lifecycle/going-back.ts';
import type { PlanStep } from '../../lifecycle/plan.ts';
import { rivalIn, successorIn, tookThePlace } from '../../lifecycle/rejoin-rebuilt.ts';
import { heardAnswer } from '../../lifecycle/strangers.ts';
import { firstLaunchNeverServed, quorumIsHeld } from '../../member/status.ts';
import type { NodeContext } from '../../node/context.ts';
import { decidedTo, etcdIsNotRunning } from '../../node/guards.ts';
import {
  claimantOf,
  claimToProve,
  unableToGoBack,
  withoutEtcdForCopy,
} from '../../restore-requests/claims.ts';
import { refuseOrder } from '../../restore-requests/refuse-request.ts';

/** The guards of plans for a new cluster, and of restores. */
export { isCalledBack } from '../../lifecycle/going-back.ts';

export function planSaysTo({ planStep }: NodeContext, kind: PlanStep['kind']): boolean {
  return planStep?.kind === kind;
}

export function planIsOver(context: NodeContext): boolean {
  return context.identity.plan === null && !decidedTo(context, 'bootstrap-new');
}

export function restoreIsOver(context: NodeContext): boolean {
  const isWanted = decidedTo(context, 'restore-from-snapshot') && !cannotGoBackNow(context);
  return context.identity.plan === null && !isWanted;
}

/**
 * A node has died or left since the order to go back: this node tends the cluster again, and a
 * person has to repeat the order.
 */
function cannotGoBackNow({ order, planStep, identity, peers }: NodeContext): boolean {
  const isGone = ({ liveness, lineage }: Peer) =>
    (liveness === 'failed' || liveness === 'left') && lineage === identity.lineage;
  return order?.kind === 'goBack' && planStep?.kind === 'wait' && peers.some(isGone);
}

export function planIsLaunched({ identity }: NodeContext): boolean {
  return identity.plan?.stage === 'launched';
}

/**
 * The etcd to be replaced may still run. One that is just being started is not known yet, and would
 * come up on the data that is moved aside.
 */
export function replacedEtcdMayRun(context: NodeContext): boolean {
  const isToGoBack = context.identity.plan?.plan.snapshot?.replaces !== undefined;
  return planIsLaunched(context) && (isToGoBack || !etcdIsNotRunning(context));
}

/** S15: this node alone has proposed a rebuild, and has only just told the others. */
export function rebuildIsProposed({ identity: { plan, requiredSize } }: NodeContext): boolean {
  const isRebuild = plan?.plan.snapshot?.isRebuild === true;
  return isRebuild && plan.stage === 'acknowledged' && requiredSize > 1;
}

/** S2: the cluster has written on since the copy was made that was to take its place. */
export function rebuildIsOutdated({ identity }: NodeContext, { code }: Fault): boolean {
  const { isRebuild, copy } = identity.plan?.plan.snapshot ?? {};
  return (isRebuild === true || copy !== undefined) && code === 'E2D_DATA_AT_STAKE';
}

/** A plan's launch is being written to disk, and may be there already; etcd was not started. */
export function launchIsBeingPinned(context: NodeContext): boolean {
  const { identity, planStep } = context;
  const isBound = identity.plan !== null && identity.plan.stage !== 'launched';
  return isBound && planStep?.kind === 'launch' && etcdIsNotRunning(context);
}

export function launchIsMute(context: NodeContext): boolean {
  return firstLaunchNeverServed(context) || launchIsBeingPinned(context);
}

export function orderIsFit(context: NodeContext, order: RestoreOrder): boolean {
  return refuseOrder(context, order) === null;
}

export function callOffIsFit(context: NodeContext, order: RestoreOrder): boolean {
  return order.kind === 'callOff' && orderIsFit(context, order);
}

export function approvalIsFit(context: NodeContext, order: RestoreOrder): boolean {
  return order.kind === 'approve' && orderIsFit(context, order);
}

/**
 * The others go on with the data that this node has left, and have no quorum without it; or they
 * have lost all data once more, and can restore it only together with this node.
 */
export function oldClusterNeedsUs(context: NodeContext): boolean {
  return !context.wayBackIsGone && (isNeededBack(context) || isLostAgain(context));
}

/** A cluster that has no quorum writes nothing that an order could leave behind too late. */
export function orderMayLapse({ order }: NodeContext): boolean {
  return order !== null && order.kind !== 'rebuild';
}

export function restoreHasFailed({ failedRestores }: NodeContext): boolean {
  return failedRestores > 0;
}

export function answerIsRebuilt(context: NodeContext, answer: ClusterAnswer): boolean {
  const heard = heardAnswer({ ...context, answer });
  return heard.kind === 'answers' && isRebuiltFrom(context.identity, heard);
}

/**
 * S15: the cluster that answered took the place of ours for certain, and is no copy of it; or was
 * built in the place of the same one, and serves already; or is the one that ours was to replace,
 * and never did.
 */
export function placeIsTaken(context: NodeContext, answer: ClusterAnswer): boolean {
  const heard = heardAnswer({ ...context, answer });
  if (heard.kind !== 'answers') return successorIn(context, heard) !== null;
  const { identity } = context;
  const isInUse = tookThePlace(context, heard) || areRivalHeirs(identity, heard.record ?? {});
  return (isRebuiltFrom(identity, heard) && isInUse) || wentBackInVain(context, heard);
}

/** The store holds other snapshots for other nodes: they may only have read it at other moments. */
export function storesAreCompared({ decision }: NodeContext): boolean {
  return decision?.facts['isCompared'] === true;
}

export function storesAreNoLongerCompared(context: NodeContext): boolean {
  return !storesAreCompared(context);
}

/** Our data was given up for another cluster, and that is not written down yet. */
export function successorIsNew(context: NodeContext): boolean {
  const { data, answer, identity } = context;
  const successor = data.kind === 'readable' ? successorIn(context, answer) : null;
  return successor !== null && successor.clusterId !== identity.supersededBy?.clusterId;
}

/**
 * S15: a cluster is in use that was restored from ours, or in its place. That is written down:
 * after a loss of power everywhere, ours may be up first, and lacks what that one took.
 */
export function rivalIsNew(context: NodeContext): boolean {
  const { data, identity } = context;
  const rival = data.kind === 'readable' ? rivalIn(context, heardAnswer(context)) : null;
  return rival !== null && rival.clusterId !== identity.supersededBy?.clusterId;
}

export function rivalIsNoLongerNew(context: NodeContext): boolean {
  return !rivalIsNew(context);
}

/** The plan has a cluster of several members leave its lineage, on an operator's word. */
function goesBack({ identity, planStep }: NodeContext): boolean {
  const plan = planStep !== null && 'plan' in planStep ? planStep.plan : identity.plan?.plan;
  return plan?.snapshot?.replaces !== undefined && plan.members.length > 1;
}

/**
 * The cluster must confirm an order to go back before anything is fetched for it: a claim in gossip
 * alone makes no node work.
 */
export function orderNeedsVoucher(context: NodeContext): boolean {
  const { planStep, vouchedPlan } = context;
  const isNew = planStep?.kind === 'acknowledge' && planStep.plan.id !== vouchedPlan;
  return isNew && goesBack(context);
}

export function runningClusterIsToGoBack({ order, identity }: NodeContext): boolean {
  return order?.kind === 'goBack' && identity.plan === null;
}

/** S2: clients would be shut out while a node finds that it cannot get the other etcd. */
export function copyLacksEtcd(context: NodeContext): boolean {
  return runningClusterIsToGoBack(context) && withoutEtcdForCopy(context).length > 0;
}

export function copyHasEtcd(context: NodeContext): boolean {
  return !copyLacksEtcd(context);
}

/**
 * An etcd that ends is not started again where its cluster has lost quorum and is rebuilt, nor once
 * the plan that it makes way for is committed.
 */
export function etcdIsNotNeeded({ order, planStep }: NodeContext): boolean {
  return order?.kind === 'rebuild' || planStep?.kind === 'launch';
}

/**
 * A plan to go back needs a fresh snapshot before its commit. The other nodes may have become ready
 * only hours after the order, and what was written since must not be lost.
 */
export function commitIsUnsecured({ order, planStep, securedPlan }: NodeContext): boolean {
  const isCommit = planStep?.kind === 'commit' && order?.kind === 'goBack';
  return isCommit && planStep.plan.id !== securedPlan;
}

/**
 * S2: members of the lost cluster may have come back while its snapshot was fetched and restored,
 * which can take hours. Who ordered the restore gave up what they have.
 */
export function lossIsUnconfirmed({ planStep, securedPlan }: NodeContext): boolean {
  if (planStep?.kind !== 'commit' || planStep.plan.id === securedPlan) return false;
  const { replaces, isOrdered } = planStep.plan.snapshot ?? {};
  return replaces === undefined && isOrdered !== true;
}

export function plannedSnapshotIsStaged({ planStep, stagedPlan }: NodeContext): boolean {
  return planStep?.kind === 'acknowledge' && planStep.plan.id === stagedPlan;
}

/**
 * This node's own proposal is told before its snapshot is restored here, so that all nodes restore
 * it at the same time.
 */
export function proposalIsOwn({ planStep, identity }: NodeContext): boolean {
  return planStep?.kind === 'acknowledge' && planStep.plan.coordinator === identity.nodeId;
}

/** This node told its proposal, and has not committed it. */
export function proposalStands({ identity: { plan, nodeId } }: NodeContext): boolean {
  return plan?.stage === 'acknowledged' && plan.plan.coordinator === nodeId;
}

/**
 * The plan's snapshot must be staged before the coordinator's commit, and before any launch. After
 * a restart this node does not know that it is ready, and stages it anew.
 */
export function boundSnapshotIsNotStaged(context: NodeContext): boolean {
  const { identity, planStep, stagedPlan } = context;
  const isDue = proposalStands(context) || planStep?.kind === 'launch';
  return isDue && identity.plan?.plan.id !== stagedPlan;
}

/** There is a claim to check that our cluster is to go back. Only one with quorum can tell. */
export function claimIsUnproven(context: NodeContext): boolean {
  return quorumIsHeld(context) && claimToProve(context) !== undefined;
}

/** The nodes whose claims were refused, or could not be followed, no longer make them. */
export function claimsAreOver(context: NodeContext): boolean {
  const { refusedClaims, failedRestores } = context;
  return refusedClaims.length + failedRestores > 0 && claimToProve(context) === undefined;
}

/** This node has begun to go back with its cluster, and nobody wants that any more. */
export function goingBackIsOver(context: NodeContext): boolean {
  const { identity, vouchedPlan, failedRestores } = context;
  const hasBegun = vouchedPlan !== null || failedRestores > 0;
  return hasBegun && identity.plan === null && claimantOf(context) === undefined;
}

/** S2: an order that waits for a node which cannot follow would be carried out hours later. */
export function othersCannotGoBack(context: NodeContext): boolean {
  return proposalStands(context) && unableToGoBack(context).length > 0;
}

/** This node has done its part in going back: what it waits for may take long, or never come. */
export function planToGoBackRests({ identity, planStep, data }: NodeContext): boolean {
  return isBoundToGoBack(identity) && planStep?.kind === 'wait' && data.kind === 'readable';
}
