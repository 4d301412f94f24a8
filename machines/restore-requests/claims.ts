import type { NodeContext } from '../context.ts';
import type { Peer } from '../facts.ts';
import { proposesToReplace } from '../lifecycle/going-back.ts';

/**
 * The number of failures after which the others need not wait for this node. A store that is away
 * for a moment, or an etcd that ends, is no reason to drop an order.
 */
const attemptsToGoBack = 5;

/** Finds the peer that has our cluster go back, while this node has not agreed to it. */
export function claimantOf({
  peers,
  identity,
}: Pick<NodeContext, 'peers' | 'identity'>): Peer | undefined {
  if (identity.plan !== null) return undefined;
  return peers.find((peer) => proposesToReplace(peer, identity));
}

/** Tells whether this node was asked to go back with its cluster, and has failed to, repeatedly. */
export function cannotGoBack(context: NodeContext): boolean {
  return context.failedRestores >= attemptsToGoBack && claimantOf(context) !== undefined;
}

/** Returns the nodes of this node's own plan to go back that say that they cannot follow it. */
export function unableToGoBack({
  peers,
  identity,
}: Pick<NodeContext, 'peers' | 'identity'>): readonly Peer[] {
  const { members = [] } = identity.plan?.plan ?? {};
  return peers
    .filter(({ liveness, cannotGoBack: isUnable }) => liveness === 'alive' && isUnable)
    .filter((peer) => members.some(({ nodeId }) => nodeId === peer.nodeId));
}

/**
 * Returns the nodes, by name, that do not say that they have the etcd which all keys are to be
 * copied for; none without such an order to this node.
 */
export function withoutEtcdForCopy(
  context: Pick<NodeContext, 'peers' | 'identity' | 'order' | 'fetchedEtcd'>,
): readonly string[] {
  const { order, identity, fetchedEtcd, peers } = context;
  const version = order?.etcdVersion;
  if (version === undefined) return [];
  const mates = peers.filter(
    ({ liveness, lineage }) => liveness === 'alive' && lineage === identity.lineage,
  );
  const lacking = mates.filter(({ etcdFetched }) => etcdFetched !== version);
  return [
    ...(fetchedEtcd === version ? [] : [identity.name]),
    ...lacking.map(({ name }) => name),
    ...(mates.length + 1 < identity.requiredSize ? ['a node that is away'] : []),
  ];
}
