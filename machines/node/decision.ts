import type { NodeContext } from '../context.ts';
import { decide } from '../lifecycle/decide.ts';
import type { LifecyclePath } from '../lifecycle/decision.ts';
import type { LifecycleFacts } from '../lifecycle/lifecycle-facts.ts';
import type { PlanStep } from '../lifecycle/plan.ts';
import type { SupervisorContext, SupervisorUpdate } from './context.ts';

function lifecycleFacts(context: SupervisorContext): LifecycleFacts {
  const { data, identity, adoptedPid, removedByCluster, answer, peers, store, order } = context;
  return {
    vouchedPlan: context.vouchedPlan,
    successor: context.successor,
    shutdownCheck: context.shutdownCheck,
    data,
    occupied: context.occupied,
    lostAddress: context.lostAddress,
    identity,
    machine: context.settings.machine ?? null,
    machineIsUnknown: context.settings.machineIsUnknown === true,
    adoptedPid,
    removedByCluster,
    answer,
    peers,
    unheard: context.unheard,
    undiscovered: context.undiscovered,
    store,
    restorePolicy: context.settings.restorePolicy,
    membersPresumedLost: context.membersPresumedLost,
    order,
    etcdVersion: context.etcdVersion,
    lastEtcdVersion: context.lastEtcdVersion,
    storeSentence: context.storeSentence,
    storeContent: context.storeContent,
    storesDiffer: context.storesDiffer,
    storeUrl: context.settings.snapshots?.url ?? null,
    origin: context.storeOrigin,
  };
}

/**
 * Decides anew from all facts; what the decision is shows in the state that follows. S2: once
 * somebody with data is heard, nobody is presumed lost any more.
 */
export function makeDecision(context: SupervisorContext): SupervisorUpdate {
  const decision = decide(lifecycleFacts(context));
  const { facts } = decision;
  const dataIsHeard = facts['dataHolders'] !== undefined || facts['clusterAnswers'] === true;
  return { decision, ...(dataIsHeard && { membersPresumedLost: null }) };
}

/** S1: nothing is decided on data that was not looked at since this node last acted on it. */
export function decideIfDataIsChecked(context: SupervisorContext): SupervisorUpdate {
  return context.dataIsSeen ? makeDecision(context) : { decision: null };
}

/** A bound node does not change its mind: its first reason stands until the plan is over. */
export function decideUnlessBound(context: SupervisorContext): SupervisorUpdate {
  return context.identity.plan === null ? makeDecision(context) : {};
}

export function recordPath(_: SupervisorContext, path: LifecyclePath): SupervisorUpdate {
  return { path };
}

export function decidedTo(
  { decision }: Pick<NodeContext, 'decision'>,
  path: LifecyclePath,
): boolean {
  return decision?.kind === 'act' && decision.path === path;
}

export function isAdmitted({ decision }: SupervisorContext): boolean {
  return decision?.kind === 'act' && decision.isAdmitted === true;
}

export function decisionAsks({ decision }: SupervisorContext): boolean {
  return decision?.kind === 'ask';
}

export function decisionNoLongerAsks(context: SupervisorContext): boolean {
  return !decisionAsks(context);
}

export function decisionRefuses({ decision }: SupervisorContext): boolean {
  return decision?.kind === 'refuse';
}

export function decisionNoLongerRefuses(context: SupervisorContext): boolean {
  return !decisionRefuses(context);
}

/** A cluster is to begin, and not all of the required nodes are here. */
export function nodesAreMissing({ decision }: SupervisorContext): boolean {
  return decision?.kind === 'wait' && decision.rule === 'S7';
}

export function nodesAreNoLongerMissing(context: SupervisorContext): boolean {
  return !nodesAreMissing(context);
}

/** etcd says that its member was removed, and nothing that was heard from others confirms it. */
export function removalIsUnconfirmed({ removedByCluster, decision }: SupervisorContext): boolean {
  return removedByCluster && decision?.kind === 'wait' && decision.rule === 'S1';
}

export function removalIsNoLongerUnconfirmed(context: SupervisorContext): boolean {
  return !removalIsUnconfirmed(context);
}

export function doubtRemoval(_: SupervisorContext): SupervisorUpdate {
  return { removedByCluster: false };
}

/** The store holds other snapshots for other nodes: they may only have read it at other moments. */
export function storesAreCompared({ decision }: SupervisorContext): boolean {
  return decision?.facts['isCompared'] === true;
}

export function storesAreNoLongerCompared(context: SupervisorContext): boolean {
  return !storesAreCompared(context);
}

export function recordStoresDiffer(_: SupervisorContext): SupervisorUpdate {
  return { storesDiffer: true };
}

export function recordPlanStep(_: SupervisorContext, planStep: PlanStep): SupervisorUpdate {
  return { planStep };
}
