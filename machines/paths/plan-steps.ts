import type { NodeContext } from '../context.ts';
import type { EtcdSettings } from '../desired-state.ts';
import type { BootstrapPlan, EtcdLaunch, Identity } from '../facts.ts';
import { ancestorsOf } from '../lifecycle/ancestry.ts';
import { initialClusterOf, type PlanStep, planStep } from '../lifecycle/plan.ts';
import { withoutUnconfirmedPlans } from '../lifecycle/rollback.ts';
import { message } from '../messages.ts';
import { formerMembersIn, withClusterRecord } from '../node/identities.ts';
import { settingsAfterRestore } from '../rolling-restart/next-settings.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';

/** The facts shared by the two paths that agree on a plan with the other nodes. */
export const planView = [
  'settings',
  'identity',
  'peers',
  'decision',
  'order',
  'proposals',
  'storeContent',
  'storeOrigin',
] as const;

interface PlanContext extends Pick<NodeContext, (typeof planView)[number]> {
  readonly planStep: PlanStep | null;
  readonly stagedSettings?: EtcdSettings | null;
}

/** The time after which a node checks the plan again, even if gossip has not changed. */
export const planRetryMs = 1_000;

/** Returns this node's next step. `restore` is null for a new, empty cluster. */
export function nextPlanStep(
  context: PlanContext & Pick<NodeContext, 'vouchedPlan'>,
  restore: Parameters<typeof planStep>[0]['restore'],
) {
  const { identity, settings, proposals, order, storeContent, storeOrigin: origin } = context;
  const step = planStep({
    platform: context.settings.platform,
    identity,
    peers: withoutUnconfirmedPlans(context),
    storeContent,
    origin,
    nonce: `${settings.nonce}.${proposals}`,
    restore,
    isCalledOff: order?.kind === 'callOff',
  });
  return { planStep: step, send: [message('plan.stepped', step)] };
}

export function planStepIs({ planStep }: PlanContext, kind: PlanStep['kind']): boolean {
  return planStep?.kind === kind;
}

export function planIsLaunched({ identity }: PlanContext): boolean {
  return identity.plan?.stage === 'launched';
}

export function savePlanStepRequest(context: PlanContext): EffectInput<'writeIdentity'> {
  const step = context.planStep;
  const plan = step && 'plan' in step ? step.plan : context.identity.plan?.plan;
  const [rule, kind] = plan?.snapshot
    ? (['S4', 'restore'] as const)
    : (['S7', 'bootstrap'] as const);
  return {
    identity: identityAfterStep(context),
    ...because(
      rule,
      `the "${step?.kind}" step of ${kind} plan ${plan?.id} must be saved to disk first`,
    ),
  };
}

/** Returns the identity that must be on disk before the plan's step is announced (S7). */
function identityAfterStep(context: PlanContext): Identity {
  const { identity, planStep: step, order } = context;
  switch (step?.kind) {
    case 'acknowledge': {
      const { snapshot } = step.plan;
      const former = snapshot && !snapshot.isOrdered ? formerMembersIn(context) : {};
      const { takesOver: _, ...rest } = identity;
      const plan = { stage: 'acknowledged', plan: step.plan } as const;
      return { ...rest, ...former, ...shutdownToClaim(context), plan };
    }
    case 'commit':
      return { ...identity, plan: { stage: 'committed', plan: step.plan } };
    case 'launch':
      return {
        ...identityInNewCluster(context, step.plan),
        plan: { stage: 'launched', plan: step.plan },
      };
    case 'release':
      return order?.kind === 'callOff' && identity.plan?.plan.snapshot?.replaces !== undefined
        ? { ...identity, plan: null, calledOff: identity.plan.plan.id }
        : { ...identity, plan: null };
    default:
      return identity;
  }
}

/** Saved with the plan, so that a coordinator that restarts still claims the record (S29). */
function shutdownToClaim({ decision, storeOrigin }: PlanContext): Pick<Identity, 'takesOver'> {
  const shutdown = storeOrigin?.shutdown;
  if (decision?.rule !== 'S29' || shutdown === undefined) return {};
  return { takesOver: { lineage: shutdown.lineage, number: shutdown.number } };
}

/** A restored cluster is a new cluster, so this node keeps nothing of its old member (S5). */
function identityInNewCluster(context: PlanContext, { snapshot }: BootstrapPlan): Identity {
  const { identity, stagedSettings, storeOrigin } = context;
  if (snapshot === undefined) return identity;
  // S34: new machines take the settings of the verified database. Anyone can edit `e2d.json`.
  const settings = identity.settings ?? stagedSettings ?? storeOrigin?.settings;
  // The new cluster's record must list its ancestors.
  const ancestors = ancestorsOf(identity);
  return {
    ...withClusterRecord(identity, null),
    memberId: null,
    clusterId: null,
    ...settingsAfterRestore(settings, snapshot.copy),
    ...(ancestors.length === 0 ? {} : { ancestors }),
    ...formerMembersIn(context),
  };
}

export function launchFromPlan({ identity }: PlanContext) {
  const plan = identity.plan?.plan;
  const launch: EtcdLaunch | undefined = plan && {
    // etcd ignores this if its data is in place. Without data, it must not start an empty cluster
    // (S4).
    clusterState: plan.snapshot === undefined ? 'new' : 'existing',
    initialCluster: initialClusterOf(plan),
    clusterToken: plan.id,
    ...(plan.snapshot === undefined ? {} : { isRestored: true }),
  };
  return { send: [message('path.completed', launch)] };
}
