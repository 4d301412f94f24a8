import { ordersIn } from '../cluster-orders.ts';
import type { BootstrapPlan, ClusterRecord, Identity } from '../facts.ts';
import { ancestorsOf, lineageOfNode } from '../lifecycle/ancestry.ts';
import { isBoundToGoBack } from '../lifecycle/going-back.ts';
import { ownStatus } from '../member/status.ts';
import { settingsAnew } from '../rolling-restart/next-settings.ts';
import type { NodeContext } from './context.ts';

/** The identity of this node as it is to be on disk. */

/** The identity as it must be on disk before the plan's step may show (S7). */
export function identityAfterStep(context: NodeContext): Identity {
  const { identity, planStep: step, order } = context;
  switch (step?.kind) {
    case 'acknowledge': {
      const { snapshot } = step.plan;
      const former = snapshot && !snapshot.isOrdered ? formerMembersIn(context) : {};
      const { takesOver: _, ...known } = identity;
      const plan = { stage: 'acknowledged', plan: step.plan } as const;
      return { ...known, ...former, ...shutdownToClaim(context), plan };
    }
    case 'commit':
      return { ...identity, plan: { stage: 'committed', plan: step.plan } };
    case 'launch':
      return { ...asNew(context, step.plan), plan: { stage: 'launched', plan: step.plan } };
    case 'release':
      return order?.kind === 'callOff' && identity.plan?.plan.snapshot?.replaces !== undefined
        ? { ...identity, plan: null, calledOff: identity.plan.plan.id }
        : { ...identity, plan: null };
    default:
      return identity;
  }
}

/**
 * Returns the members of the cluster that is to be restored. They are looked for from the first
 * step on, for they may come back meanwhile (S2); those that an operator gave up, from the launch
 * on.
 */
export function formerMembersIn({
  storeOrigin,
}: Pick<NodeContext, 'storeOrigin'>): Pick<Identity, 'formerMembers'> {
  const formerMembers = (storeOrigin?.voters ?? []).flatMap(({ id, peerUrls: [peerUrl] }) =>
    id === undefined || peerUrl === undefined ? [] : [{ id, peerUrl }],
  );
  return formerMembers.length === 0 ? {} : { formerMembers };
}

/** S29: pinned with the plan, so that a coordinator that restarts still claims the record. */
function shutdownToClaim({ decision, storeOrigin }: NodeContext): Pick<Identity, 'takesOver'> {
  const shutdown = storeOrigin?.shutdown;
  if (decision?.rule !== 'S29' || shutdown === undefined) return {};
  return { takesOver: { lineage: shutdown.lineage, number: shutdown.number } };
}

/** S5: a restored cluster is another one: nothing of the old member is this node's any more. */
function asNew(context: NodeContext, { snapshot }: BootstrapPlan): Identity {
  const { identity, storeOrigin } = context;
  if (snapshot === undefined) return identity;
  // The record of the new one is to name those before it.
  const ancestors = ancestorsOf(identity);
  return {
    ...ofLineage(identity, null),
    memberId: null,
    clusterId: null,
    ...settingsAnew(identity.settings ?? storeOrigin?.settings, snapshot.copy),
    ...(ancestors.length === 0 ? {} : { ancestors }),
    ...formerMembersIn(context),
  };
}

/**
 * Returns the identity as one of the record's cluster: with its size, its parent and ancestors.
 * Whoever is admitted is where he is listed, and no copy; nothing that was remembered of other
 * clusters, or of an order for another size, outlasts that.
 */
export function ofLineage(identity: Identity, record: ClusterRecord | null): Identity {
  const { nodeId, name, peerUrl, memberId, clusterId, plan } = identity;
  const { formerMembers, calledOff, withstood } = identity;
  const { parent, ancestors, requiredSize = identity.requiredSize } = record ?? {};
  const lineage = record?.lineage ?? null;
  const parentLineage = parent?.lineage ?? null;
  return {
    nodeId,
    name,
    peerUrl,
    ...ordersIn({ ...record, requiredSize }),
    memberId,
    clusterId,
    lineage,
    plan,
    ...(formerMembers === undefined ? {} : { formerMembers }),
    ...(calledOff === undefined ? {} : { calledOff }),
    ...(withstood && lineage === identity.lineage ? { withstood } : {}),
    ...(parentLineage === null ? {} : { parentLineage }),
    ...(parent === undefined ? {} : { parent }),
    ...(ancestors === undefined ? {} : { ancestors }),
  };
}

/**
 * Returns the lineage of the cluster whose data is here (S15). One that was lost before its nodes
 * had written down what it is has that of its plan; a restore by hand can be done again, and is a
 * copy.
 */
export function lineageHere({ identity, data }: Pick<NodeContext, 'identity' | 'data'>) {
  const isCopy = identity.plan?.plan.snapshot?.isByHand === true;
  const hasData = data.kind === 'readable' || data.kind === 'unreadable';
  return hasData && !isCopy ? lineageOfNode(identity) : identity.lineage;
}

/** Returns the identity as it is written down once such a cluster is known by its plan alone. */
export function identityOfPlan(context: Pick<NodeContext, 'identity' | 'data'>): Identity {
  const { identity, data } = context;
  const lineage = lineageHere(context);
  if (identity.lineage !== null || lineage === null) return identity;
  const owner = data.kind === 'readable' ? data.member : null;
  return { ...identity, ...owner, lineage, plan: null };
}

/**
 * Returns the identity of a settled member. Its plan is dropped, since the cluster is known to
 * exist; only a plan to go back still binds.
 */
export function settledIdentity(context: NodeContext): Identity {
  const { identity } = context;
  const status = ownStatus(context);
  if (status === null) return identity;
  return {
    ...identity,
    memberId: status.memberId,
    clusterId: status.clusterId,
    plan: isBoundToGoBack(identity) ? identity.plan : null,
  };
}

/**
 * Returns the identity of a node whose launch was cut short before anything was acknowledged, or
 * before the restored data took its place: the plan may be launched again.
 */
export function beforeLaunch(identity: Identity): Identity {
  const { plan } = identity;
  return plan?.stage === 'launched'
    ? { ...identity, plan: { ...plan, stage: 'committed' } }
    : identity;
}
