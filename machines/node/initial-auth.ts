import type { NodeContext } from '../context.ts';
import type { ClusterId, Member, Peer } from '../facts.ts';
import { memberAt } from '../quorum.ts';

/**
 * This node must enable authentication before the first cluster record is written. A copy does not
 * count, because its founders do so whatever a joining node has written.
 */
export function owesInitialAuth({
  settings,
  identity: { awaitsAuth, plan },
}: Pick<NodeContext, 'settings' | 'identity'>): boolean {
  const hasBootstrapped = plan?.stage === 'launched' && plan.plan.snapshot === undefined;
  return settings.initialAuth === true && (awaitsAuth === true || hasBootstrapped);
}

/**
 * S18: a member still has to enable authentication, and none has registered. A missing cluster
 * record does not prove that: the cluster may be adopted, or a client may have deleted the record
 * after an operator turned authentication off. Failed peers count, as they may never return.
 */
export function clusterAwaitsAuth(
  { clusterId, members }: { readonly clusterId: ClusterId; readonly members: readonly Member[] },
  peers: readonly Peer[],
): boolean {
  const isFounder = (peer: Peer) => peer.awaitsAuth && memberAt(members, peer.peerUrl);
  const hasRegistered = (peer: Peer) =>
    peer.clusterId === clusterId && peer.data === 'readable' && !peer.awaitsAuth;
  return peers.some(isFounder) && !peers.some(hasRegistered);
}
