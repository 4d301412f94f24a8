import type { ClusterView, NodeContext } from '../context.ts';
import { desiredStateIn } from '../desired-state.ts';
import type { ClusterRecord, Identity } from '../facts.ts';
import { descentOf, lineageOfNode } from '../lifecycle/ancestry.ts';
import type { ClusterQuery } from '../lifecycle/choose-cluster.ts';
import { isBoundByRollback } from '../lifecycle/rollback.ts';
import { ownStatus } from '../local-member/status.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';

/**
 * Returns the members of the cluster to be restored. They are probed from the first step, because
 * they may return meanwhile (S2). Those that an operator declared lost are probed only from the
 * launch.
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
 * Returns the identity with the size, parent and ancestors from the cluster record. An admitted
 * node is at its listed address and is not a copy, so it drops what it remembered about other
 * clusters and about a requested size.
 */
export function withClusterRecord(identity: Identity, record: ClusterRecord | null): Identity {
  const { nodeId, name, peerUrl, memberId, clusterId, plan } = identity;
  const { formerMembers, calledOff, withstood } = identity;
  const { parent, ancestors, requiredSize = identity.requiredSize } = record ?? {};
  const lineage = record?.lineage ?? null;
  const parentLineage = parent?.lineage ?? null;
  return {
    nodeId,
    name,
    peerUrl,
    ...desiredStateIn({ ...record, requiredSize }),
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
 * Returns the lineage of the data on this node (S15). A cluster that was lost before its nodes
 * recorded a lineage has that of its plan. A manual restore can be repeated, so it counts as a
 * copy.
 */
export function localLineage({ identity, data }: Pick<NodeContext, 'identity' | 'data'>) {
  const isCopy = identity.plan?.plan.snapshot?.isByHand === true;
  const hasData = data.kind === 'readable' || data.kind === 'unreadable';
  return hasData && !isCopy ? lineageOfNode(identity) : identity.lineage;
}

/** Returns the identity to store for a cluster that is known only by its plan. */
export function identityOfPlan(context: Pick<NodeContext, 'identity' | 'data'>): Identity {
  const { identity, data } = context;
  const lineage = localLineage(context);
  if (identity.lineage !== null || lineage === null) return identity;
  const owner = data.kind === 'readable' ? data.member : null;
  return { ...identity, ...owner, lineage, plan: null };
}

/**
 * Returns the identity of a voter, with the ids that its etcd reports. The plan is dropped because
 * the cluster is known to exist, unless it is a rollback plan, which still binds the node.
 */
export function settledIdentity(context: ClusterView): Identity {
  const { identity } = context;
  const status = ownStatus(context);
  if (status === null) return identity;
  return {
    ...identity,
    memberId: status.memberId,
    clusterId: status.clusterId,
    plan: isBoundByRollback(identity) ? identity.plan : null,
  };
}

/**
 * Returns the identity with the launch undone, so that the plan can be launched again. It applies
 * if the launch was interrupted before any write was acknowledged, or before the restored data was
 * in place.
 */
export function beforeLaunch(identity: Identity): Identity {
  const { plan } = identity;
  return plan?.stage === 'launched'
    ? { ...identity, plan: { ...plan, stage: 'committed' } }
    : identity;
}

export function undoLaunchRequest({
  identity,
}: Pick<NodeContext, 'identity'>): EffectInput<'writeIdentity'> {
  return {
    identity: beforeLaunch(identity),
    ...because('S7', 'etcd exited before it wrote anything, so the plan must be launched again'),
  };
}

/** Returns this node's lineage and its parent, as far as it remembers them. */
export function ownLineages({ identity }: Pick<NodeContext, 'identity'>): readonly string[] {
  const { lineage, parentLineage } = identity;
  return [lineage, parentLineage].filter((one) => typeof one === 'string');
}

/** Returns the facts that identify this node's cluster among several (S22). */
export function clusterQueryOf({
  identity,
  successor,
}: Pick<NodeContext, 'identity' | 'successor'>): ClusterQuery {
  const { clusterId, peerUrl, requiredSize } = identity;
  const query = { ...descentOf(identity), clusterId, peerUrl, requiredSize };
  return successor === null ? query : { ...query, successor };
}
