import type { Member, MemberId, Peer } from '../facts.ts';
import { isNodeOfMember, runsWithQuorum, votersOf } from '../quorum.ts';

/**
 * Tells whether this node is the managing node, which handles the member list, the snapshots and
 * other cluster-wide tasks. It is the leader's node if its e2d is alive, or else the running node
 * with the smallest name. A learner is never the managing node. Two such nodes at once are noisy
 * but harmless (S6, S10).
 */
export function isManagingNode(facts: {
  readonly own: { readonly name: string; readonly memberId: MemberId };
  readonly leaderId: MemberId | null;
  readonly members: readonly Member[];
  readonly peers: readonly Peer[];
}): boolean {
  const { own: thisNode, leaderId, members, peers } = facts;
  if (leaderId === thisNode.memberId) return true;
  const running = peers.filter(runsWithQuorum);
  const leader = members.find(({ id }) => id === leaderId);
  if (leader && running.some((peer) => isNodeOfMember(peer, leader))) return false;
  const voterPeers = running.filter((peer) =>
    votersOf(members).some((member) => isNodeOfMember(peer, member)),
  );
  return voterPeers.every((peer) => thisNode.name < peer.name);
}
