import type { NodeContext } from '../context.ts';
import type { Peer } from '../facts.ts';
import { proposesToReplace } from '../lifecycle/rollback.ts';

/**
 * After this many failures, the other nodes need not wait for this one. A brief outage of the
 * backup store or one exit of etcd is no reason to drop a request.
 */
const maxRollbackAttempts = 5;

/** Finds the peer that announces a rollback which this node has not agreed to. */
export function rollbackProposer({
  peers,
  identity,
}: Pick<NodeContext, 'peers' | 'identity'>): Peer | undefined {
  if (identity.plan !== null) return undefined;
  return peers.find((peer) => proposesToReplace(peer, identity));
}

/** This node was asked to roll back with its cluster, and has failed repeatedly. */
export function cannotGoBack(context: NodeContext): boolean {
  return context.failedRestores >= maxRollbackAttempts && rollbackProposer(context) !== undefined;
}

/** Returns the nodes in this node's rollback plan that report that they cannot take part. */
export function nodesUnableToRollBack({
  peers,
  identity,
}: Pick<NodeContext, 'peers' | 'identity'>): readonly Peer[] {
  const { members = [] } = identity.plan?.plan ?? {};
  return peers
    .filter(({ liveness, cannotGoBack: isUnable }) => liveness === 'alive' && isUnable)
    .filter((peer) => members.some(({ nodeId }) => nodeId === peer.nodeId));
}

/**
 * Returns the names of the nodes that do not report having the etcd version to copy all keys for.
 * Empty unless this node has such a request.
 */
export function withoutEtcdForCopy(
  context: Pick<NodeContext, 'peers' | 'identity' | 'order' | 'fetchedEtcd'>,
): readonly string[] {
  const { order, identity, fetchedEtcd, peers } = context;
  const version = order?.etcdVersion;
  if (version === undefined) return [];
  const clusterPeers = peers.filter(
    ({ liveness, lineage }) => liveness === 'alive' && lineage === identity.lineage,
  );
  const lacking = clusterPeers.filter(({ etcdFetched }) => etcdFetched !== version);
  return [
    ...(fetchedEtcd === version ? [] : [identity.name]),
    ...lacking.map(({ name }) => name),
    ...(clusterPeers.length + 1 < identity.requiredSize ? ['an unreachable node'] : []),
  ];
}
