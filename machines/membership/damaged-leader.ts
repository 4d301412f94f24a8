import type { Member, MemberId, Peer } from '../facts.ts';
import { isNodeOfMember, leaderStatus, memberName } from '../quorum.ts';
import type { Refusal } from '../rules.ts';
import type { ClusterEvidence } from './evidence.ts';
import { isAliveOrSuspect } from './liveness.ts';
import { chooseNextLeader, followedLeader } from './switchover.ts';

type LeaderChange =
  | { readonly kind: 'transfer'; readonly to: Member }
  | { readonly kind: 'refused'; readonly refusal: Refusal };

/**
 * S38: a new member copies the leader's data, so a damaged leader must first transfer leadership.
 * Returns null if the leader is not known to be damaged.
 */
export function replaceDamagedLeader(
  { members, statuses, peers }: Pick<ClusterEvidence, 'members' | 'statuses' | 'peers'>,
  knownIds: readonly MemberId[] = [],
): LeaderChange | null {
  const damaged = damagedInGossip(members, peers);
  const intact = members.filter((one) => !damaged.includes(one) && !knownIds.includes(one.id));
  const answering = leaderStatus(statuses)?.memberId;
  const leaderId = answering ?? followedLeader({ members, statuses });
  const leader = members.find(({ id }) => id === leaderId);
  if (leader === undefined || intact.includes(leader)) return null;
  const to = chooseNextLeader({ members: intact, statuses }, leader.id);
  if (to !== undefined && answering !== undefined) return { kind: 'transfer', to };
  const sentence =
    `a new member would copy the damaged data of the leader, ${memberName(leader)}, and e2d ` +
    'cannot transfer leadership. Make the client ports of the leader and an intact voter reachable';
  return { kind: 'refused', refusal: { rule: 'S38', sentence } };
}

/** Returns the members whose nodes announce that their data is damaged. */
export function damagedInGossip(members: readonly Member[], peers: readonly Peer[]): Member[] {
  const damaged = peers.filter((peer) => peer.isDamaged && isAliveOrSuspect(peer));
  return members.filter((member) => damaged.some((peer) => isNodeOfMember(peer, member)));
}
