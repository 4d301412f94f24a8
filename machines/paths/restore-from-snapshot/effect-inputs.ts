import { knownMachines } from '../../backup/snapshot-inputs.ts';
import type { BootstrapPlan } from '../../facts.ts';
import { ownLineages } from '../../node/identities.ts';
import { fetchForCopy } from '../../rolling-restart/effect-inputs.ts';
import { because, type EffectInput, ofDecision } from '../../runtime/effect-input.ts';
import type { RestoreContext } from './context.ts';

const noPlan: BootstrapPlan = { id: '', coordinator: '', members: [] };

/** Returns the plan of the next step, or the saved plan if that step has none. */
function planOf({ planStep, identity }: RestoreContext): BootstrapPlan {
  return planStep !== null && 'plan' in planStep ? planStep.plan : (identity.plan?.plan ?? noPlan);
}

/** Drops a launched plan. It does not bind a node whose data is gone, so a new plan is made. */
export function dropPlanRequest({ identity }: RestoreContext): EffectInput<'writeIdentity'> {
  return {
    identity: { ...identity, plan: null },
    ...because('S4', `plan ${identity.plan?.plan.id} came true here, and its data is lost`),
  };
}

export function lastBackupRequest(context: RestoreContext): EffectInput<'takeSnapshot'> {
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

export function copyBinaryRequest(context: RestoreContext): EffectInput<'fetchEtcd'> {
  return fetchForCopy(context, { version: context.order?.etcdVersion ?? '', isOwn: true });
}

export function choiceRequest(context: RestoreContext): EffectInput<'chooseSnapshot'> {
  const others = context.peers.filter(({ liveness }) => liveness === 'alive');
  const foundFit = others.flatMap(({ fit }) => (fit === undefined ? [] : [fit]));
  const isAlone = context.identity.requiredSize === 1;
  return { order: context.order, foundFit: isAlone ? null : foundFit, ...fetchRequest(context) };
}

export function fetchRequest(context: RestoreContext): EffectInput<'fetchAhead'> {
  return { lineages: ownLineages(context), ...ofDecision(context) };
}

export function stageRequest(context: RestoreContext): EffectInput<'stageSnapshot'> {
  const plan = planOf(context);
  const next = context.identity.plan === null ? 'is acknowledged' : 'goes on';
  return {
    plan,
    ...because('S4', `plan ${plan.id} ${next} only once its snapshot is restored here`),
  };
}

export function withdrawalRequest({
  identity,
  error,
}: RestoreContext): EffectInput<'writeIdentity'> {
  return {
    identity: { ...identity, plan: null },
    ...because('S4', `what this node proposed cannot be restored: ${error?.message}`),
  };
}

export function confirmationRequest(context: RestoreContext): EffectInput<'vouchForOrder'> {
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

export function lossRequest({
  pid,
  hasServed,
  identity,
}: RestoreContext): EffectInput<'confirmLoss'> {
  const { plan, formerMembers = [], takesOver: shutdown } = identity;
  const { members: nodes, snapshot } = plan?.plan ?? noPlan;
  const claim = shutdown &&
    snapshot && { takeover: { shutdown, nodes, revision: snapshot.revision } };
  return plan?.plan.snapshot?.isRebuild
    ? { pid, hasServed, ...because('S15', 'what has quorum is not rebuilt') }
    : { pid, hasServed, formerMembers, ...claim, ...because('S2', 'data outranks a snapshot') };
}

export function installRequest({ identity }: RestoreContext): EffectInput<'installSnapshot'> {
  const plan = identity.plan?.plan ?? noPlan;
  return { plan, ...because('S4', `plan ${plan.id} is committed, and its snapshot is ready here`) };
}
