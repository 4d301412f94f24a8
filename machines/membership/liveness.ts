import type { Member, MemberId, Peer, RaftProgress } from '../facts.ts';
import { isListedAt, runsWithQuorum, votersOf, votersWithLeader } from '../quorum.ts';
import type { ClusterEvidence, RaftProgressPair } from './evidence.ts';

type MemberView = Pick<ClusterEvidence, 'members' | 'peers'>;

/** The first kind of evidence: gossip shows a live node that is, or may be, the member's. */
export function aliveInGossip(member: Member, view: MemberView): boolean {
  const node = nodeOf(member, view);
  return node !== undefined && !isNewNodeAt(member, node);
}

/**
 * Tells whether a node is an empty machine with another name that has taken over the member's
 * address, and is waiting for the member to be removed.
 */
function isNewNodeAt(member: Member, { name, data, status }: Peer): boolean {
  const isStarted = member.name !== '';
  return isStarted && name !== member.name && data === 'none' && status !== 'running';
}

/**
 * Finds a member's live node at any address, because machines change and swap addresses. A node at
 * the member's listed address also counts, unless it is known to belong to another member.
 */
export function nodeOf(member: Member, { members, peers }: MemberView): Peer | undefined {
  const isOther = (peer: Peer) => members.some((one) => one !== member && hasDataOf(peer, one));
  return (
    nodeWithDataOf(member, peers) ??
    peers.find(
      (peer) => isAliveOrSuspect(peer) && isListedAt(member, peer.peerUrl) && !isOther(peer),
    )
  );
}

/** Returns the live node that is known to have a member's data. */
export function nodeWithDataOf(member: Member, peers: readonly Peer[]): Peer | undefined {
  return peers.find((peer) => isAliveOrSuspect(peer) && hasDataOf(peer, member));
}

/**
 * Tells whether a node counts as alive. A suspected node does, because it may still refute that.
 */
export function isAliveOrSuspect({ liveness }: Pick<Peer, 'liveness'>): boolean {
  return liveness === 'alive' || liveness === 'suspect';
}

/**
 * Tells by name whether a peer has this member's data. A member keeps its name, and names are
 * unique in gossip.
 */
function hasDataOf(peer: Peer, { name }: Pick<Member, 'name'>): boolean {
  return peer.name === name && !peer.mayBeCopy && hasData(peer);
}

/**
 * Tells whether a node has, or may have, data. Data that cannot be inspected may exist (S1), and a
 * running etcd may have created data since the disk was last checked.
 */
export function hasData({ data, status }: Pick<Peer, 'data' | 'status'>): boolean {
  return data === 'readable' || data === 'unknown' || status === 'running';
}

/**
 * S11: returns the voters that count towards quorum. Each either answers this node and knows a
 * leader, or is unreachable while its own node reports quorum. A firewall may block its client port
 * for this node only.
 */
export function servingVoters({
  members,
  statuses,
  peers,
}: Pick<ClusterEvidence, 'members' | 'statuses' | 'peers'>): readonly Member[] {
  const healthy = votersWithLeader(members, statuses);
  const isConfirmedByPeer = (member: Member) =>
    !statuses[member.id] && peers.some((peer) => runsWithQuorum(peer) && hasDataOf(peer, member));
  return votersOf(members).filter(
    (member) => healthy.includes(member) || isConfirmedByPeer(member),
  );
}

/** The second kind of evidence: no running node, including this one, can reach its endpoints. */
export function unreachableForAll(
  member: Member,
  { peers, statuses }: Pick<ClusterEvidence, 'peers' | 'statuses'>,
): boolean {
  if (statuses[member.id]) return false;
  const peersWithQuorum = peers.filter(runsWithQuorum);
  return peersWithQuorum.every((peer) => peer.unreachable.includes(member.id));
}

/** Tells whether the first two kinds of evidence both say that a member is gone. */
export function isSilent(
  member: Member,
  view: Pick<ClusterEvidence, 'members' | 'peers' | 'statuses'>,
): boolean {
  return !aliveInGossip(member, view) && unreachableForAll(member, view);
}

/** The third kind of evidence: tells whether a member has the latest write, or is catching up. */
export function followsLeader(id: MemberId, raft: RaftProgressPair): boolean {
  return hasAdvanced(id, raft) || matchOf(id, raft.second) >= raft.first.commit;
}

/**
 * Tells whether other members can reach a member that this node cannot. Either the reachable voters
 * name it as their leader, or the leader reports that it follows.
 */
export function isSeenByOthers(
  id: MemberId,
  { statuses, raft }: Pick<ClusterEvidence, 'statuses' | 'raft'>,
): boolean {
  const isLeader = Object.values(statuses).some(({ leaderId }) => leaderId === id);
  return isLeader || (raft !== null && followsLeader(id, raft));
}

/** Tells whether a member's log advanced between the two readings from the leader. */
export function hasAdvanced(id: MemberId, { first, second }: RaftProgressPair): boolean {
  return matchOf(id, second) > matchOf(id, first);
}

function matchOf(id: MemberId, { match }: RaftProgress): number {
  return match[id] ?? 0;
}
