import { knownMachines } from '../../backup/snapshot-inputs.ts';
import type { BootstrapPlan } from '../../facts.ts';
import { decidedToCopy } from '../../lifecycle/restore-from.ts';
import { ownLineages } from '../../node/identities.ts';
import { fetchForCopy } from '../../rolling-restart/effect-inputs.ts';
import { because, type EffectInput, reasonFromDecision } from '../../runtime/effect-input.ts';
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
    ...because(
      'S4',
      `plan ${identity.plan?.plan.id} was completed on this node, but its data has been lost since`,
    ),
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
    ...because('S2', 'the current data must be backed up before the rollback discards it'),
  };
}

/** Requests the download of the etcd version that all keys are to be copied for. */
export function copyBinaryRequest(context: RestoreContext): EffectInput<'fetchEtcd'> {
  return fetchForCopy(context, { version: context.order?.etcdVersion ?? '', isOwn: true });
}

export function choiceRequest(context: RestoreContext): EffectInput<'chooseSnapshot'> {
  const others = context.peers.filter(({ liveness }) => liveness === 'alive');
  const verified = others.flatMap(({ fit }) => (fit === undefined ? [] : [fit]));
  const isAlone = context.identity.requiredSize === 1;
  return { order: context.order, foundFit: isAlone ? null : verified, ...fetchRequest(context) };
}

export function fetchRequest(context: RestoreContext): EffectInput<'fetchAhead'> {
  const source = decidedToCopy(context.decision) && ({ isFromSource: true } as const);
  return { lineages: ownLineages(context), ...source, ...reasonFromDecision(context) };
}

export function stageRequest(context: RestoreContext): EffectInput<'stageSnapshot'> {
  const plan = planOf(context);
  const next = context.identity.plan === null ? 'acknowledging' : 'continuing';
  return {
    plan,
    ...because('S4', `this node must stage the snapshot before ${next} plan ${plan.id}`),
  };
}

export function withdrawalRequest({
  identity,
  error,
}: RestoreContext): EffectInput<'writeIdentity'> {
  return {
    identity: { ...identity, plan: null },
    ...because('S4', `the snapshot that this node proposed cannot be restored: ${error?.message}`),
  };
}

export function confirmationRequest(context: RestoreContext): EffectInput<'vouchForOrder'> {
  const plan = planOf(context);
  return {
    plan,
    isOwn: plan.coordinator === context.identity.nodeId,
    ...because(
      'S2',
      `the running cluster (lineage ${plan.snapshot?.replaces}) must confirm the restore request`,
    ),
  };
}

/** Requests the last check that the cluster to be restored or rebuilt is still lost. */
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
    ? { pid, hasServed, ...because('S15', 'a cluster that has quorum must not be rebuilt') }
    : {
        pid,
        hasServed,
        formerMembers,
        ...claim,
        ...because(
          'S2',
          'a snapshot must not be restored if an old member has returned with its data',
        ),
      };
}

export function installRequest({ identity }: RestoreContext): EffectInput<'installSnapshot'> {
  const plan = identity.plan?.plan ?? noPlan;
  return {
    plan,
    ...because('S4', `plan ${plan.id} is committed, and its snapshot is staged on this node`),
  };
}

/**
 * In a rollback all members stop at once. etcd then waits up to 7 s for its clients' watches, and
 * as long again to transfer leadership to a member that is stopping too. Neither helps a cluster
 * that is being replaced, and a killed etcd has every acknowledged write in its WAL.
 */
const rollbackGraceMs = 1_000;

export function stopRequest({ identity, settings }: RestoreContext): EffectInput<'stopEtcd'> {
  const { replaces, isRebuild, copy } = identity.plan?.plan.snapshot ?? {};
  const isRollback = replaces !== undefined && isRebuild !== true && copy === undefined;
  return {
    graceMs: isRollback ? rollbackGraceMs : settings.stopGraceMs,
    ...because('S4', 'all nodes have staged the snapshot, and the plan is committed'),
  };
}
