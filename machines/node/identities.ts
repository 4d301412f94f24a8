import { ordersIn } from '../cluster-orders.ts';
import type { ClusterView, NodeContext } from '../context.ts';
import type { ClusterRecord, Identity } from '../facts.ts';
import { descentOf, lineageOfNode } from '../lifecycle/ancestry.ts';
import type { Seeker } from '../lifecycle/choose-cluster.ts';
import { isBoundToGoBack } from '../lifecycle/going-back.ts';
import { ownStatus } from '../member/status.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';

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
export function settledIdentity(context: ClusterView): Identity {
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

export function takenBackRequest({
  identity,
}: Pick<NodeContext, 'identity'>): EffectInput<'writeIdentity'> {
  return {
    identity: beforeLaunch(identity),
    ...because('S7', 'etcd ended before it wrote anything, so the plan is still to be launched'),
  };
}

/** Returns the lineages that this node remembers: its own, and that one's parent. */
export function ownLineages({ identity }: Pick<NodeContext, 'identity'>): readonly string[] {
  const { lineage, parentLineage } = identity;
  return [lineage, parentLineage].filter((one) => typeof one === 'string');
}

/** Returns the facts that tell which of several clusters is this node's (S22). */
export function seekerOf({
  identity,
  successor,
}: Pick<NodeContext, 'identity' | 'successor'>): Seeker {
  const { clusterId, peerUrl, requiredSize } = identity;
  const seeker = { ...descentOf(identity), clusterId, peerUrl, requiredSize };
  return successor === null ? seeker : { ...seeker, successor };
}
