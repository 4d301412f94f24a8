import type { BootstrapPlan } from '../../facts.ts';
import { ownLineages } from '../../member/status.ts';
import { knownMachines } from '../../node/backup-requests.ts';
import { fetchForCopy } from '../../node/certificate-requests.ts';
import type { NodeContext } from '../../node/context.ts';
import type { NodeEffects } from '../../node/effects.ts';
import { because, ofDecision } from '../../node/requests.ts';
import { claimToProve } from '../../restore-requests/claims.ts';

/** The inputs of the effects of a restore, made by total functions of the context. */
type Input<Name extends keyof NodeEffects> = NodeEffects[Name]['input'];

const noPlan: BootstrapPlan = { id: '', coordinator: '', members: [] };

/** Returns the plan of the next step; if that has none, the pinned one. */
function planOf({ planStep, identity }: NodeContext): BootstrapPlan {
  return planStep !== null && 'plan' in planStep ? planStep.plan : (identity.plan?.plan ?? noPlan);
}

export function securingRequest(context: NodeContext): Input<'takeSnapshot'> {
  const { identity, settings } = context;
  const endsAt = identity.plan?.plan.snapshot?.copy?.ofRevision;
  return {
    ...(endsAt === undefined ? {} : { endsAt }),
    trigger: 'before-change',
    lineage: identity.lineage ?? '',
    endpoints: [settings.clientUrl],
    clusterId: identity.clusterId,
    requiredSize: identity.requiredSize,
    ...knownMachines(context),
    ...because('S2', 'what the cluster holds now must be there to come back to'),
  };
}

export function equippingRequest(context: NodeContext): Input<'fetchEtcd'> {
  return fetchForCopy(context, { version: context.order?.etcdVersion ?? '', isOwn: true });
}

export function choiceRequest(context: NodeContext): Input<'chooseSnapshot'> {
  const others = context.peers.filter(({ liveness }) => liveness === 'alive');
  const foundFit = others.flatMap(({ fit }) => (fit === undefined ? [] : [fit]));
  const isAlone = context.identity.requiredSize === 1;
  return { order: context.order, foundFit: isAlone ? null : foundFit, ...fetchRequest(context) };
}

export function fetchRequest(context: NodeContext): Input<'fetchAhead'> {
  return { lineages: ownLineages(context), ...ofDecision(context) };
}

export function stageRequest(context: NodeContext): Input<'stageSnapshot'> {
  const plan = planOf(context);
  const next = context.identity.plan === null ? 'is acknowledged' : 'goes on';
  return {
    plan,
    ...because('S4', `plan ${plan.id} ${next} only once its snapshot is restored here`),
  };
}

export function discardRequest({ identity }: NodeContext): Input<'discardStaged'> {
  return because('S4', `the cluster of lineage ${identity.lineage} does not go back any more`);
}

export function withdrawalRequest({ identity, fault }: NodeContext): Input<'writeIdentity'> {
  return {
    identity: { ...identity, plan: null },
    ...because('S4', `what this node proposed cannot be restored: ${fault?.message}`),
  };
}

export function confirmationRequest(context: NodeContext): Input<'vouchForOrder'> {
  const plan = planOf(context);
  return {
    plan,
    isOwn: plan.coordinator === context.identity.nodeId,
    ...because(
      'S2',
      `the cluster of lineage ${plan.snapshot?.replaces} must hold the order itself`,
    ),
  };
}

/** Asks the cluster whether it has the order that is claimed in gossip. */
export function claimRequest(context: NodeContext): Input<'vouchForOrder'> {
  const claim = claimToProve(context);
  const { id = '', proposal } = claim?.plan ?? {};
  const snapshot = proposal?.snapshot;
  return {
    plan: {
      id,
      coordinator: claim?.nodeId ?? '',
      members: [],
      ...(snapshot === undefined ? {} : { snapshot }),
    },
    isOwn: false,
    ...because('S2', `${claim?.name} says that this cluster is to go back: is there an order?`),
  };
}

export function lossRequest({ pid, hasServed, identity }: NodeContext): Input<'confirmLoss'> {
  const { plan, formerMembers = [], takesOver: shutdown } = identity;
  const { members: nodes, snapshot } = plan?.plan ?? noPlan;
  const claim = shutdown &&
    snapshot && { takeover: { shutdown, nodes, revision: snapshot.revision } };
  return plan?.plan.snapshot?.isRebuild
    ? { pid, hasServed, ...because('S15', 'what has quorum is not rebuilt') }
    : { pid, hasServed, formerMembers, ...claim, ...because('S2', 'data outranks a snapshot') };
}

export function installRequest({ identity }: NodeContext): Input<'installSnapshot'> {
  const plan = identity.plan?.plan ?? noPlan;
  return { plan, ...because('S4', `plan ${plan.id} is committed, and its snapshot is ready here`) };
}
