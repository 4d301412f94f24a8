import type { ClusterDesiredState } from '../desired-state.ts';
import type { ClusterId, Member, MemberId, MemberStatus, Peer } from '../facts.ts';
import { mayBeMember } from '../member-hashes.ts';
import { hasLowerRevision, lacksWrites, memberProblems, problemOf } from '../member-health.ts';
import {
  committedIndex,
  isNodeOfMember,
  leaderStatus,
  learnersOf,
  memberName,
  runsWithQuorum,
  usualLagEntries,
  votersOf,
} from '../quorum.ts';
import { advise, runCommand, takeAction } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import type { ClusterEvidence } from './evidence.ts';
import { followsLeader, servingVoters } from './liveness.ts';
import { zoneOf } from './zones.ts';

/** Returns the target member count: the desired size, or else the current one. */
export function desiredSizeOf({
  requiredSize,
  wantedSize = requiredSize,
}: Pick<ClusterDesiredState, 'requiredSize' | 'wantedSize'>): number {
  return wantedSize;
}

/**
 * Returns a cluster's size from its record. If a client deleted the record and it has not been
 * rewritten yet, the size comes from a member's gossip. Undefined if neither is available.
 */
export function sizeOfCluster(
  {
    clusterId,
    record,
  }: { readonly clusterId: ClusterId; readonly record: ClusterDesiredState | null },
  peers: readonly Peer[],
): ClusterDesiredState | undefined {
  return record ?? peers.find((peer) => runsWithQuorum(peer) && peer.clusterId === clusterId);
}

/** Tells whether this is a cluster's current, former or desired size, so that a node fits it. */
export function fitsSize(
  { requiredSize, wantedSize, formerSizes = [] }: ClusterDesiredState,
  size: number,
): boolean {
  return [requiredSize, wantedSize, ...formerSizes].includes(size);
}

/**
 * S22: tells whether a node may want to join a cluster of this size. A node never guesses: a new
 * node that was started for another size is a standby for another cluster, or asks an operator.
 */
export function isMeantFor(
  { clusterId, requiredSize }: Pick<Peer, 'clusterId' | 'requiredSize'>,
  size: ClusterDesiredState,
): boolean {
  return clusterId !== null || fitsSize(size, requiredSize);
}

/** A member id, or null if it is unknown. */
type MemberRef = { readonly id: MemberId | null };

export function isToLeave({ id }: MemberRef, { leaving = [] }: ClusterDesiredState): boolean {
  return leaving.some((one) => one.id === id);
}

/** Tells whether a member was asked to leave, and its node must stand by until it may return. */
export function mustStandByAfterLeaving(
  { id }: MemberRef,
  { leaving = [] }: ClusterDesiredState,
): boolean {
  return leaving.some((one) => one.id === id && !one.mayReturn);
}

/**
 * Tells whether a removed member is known to have left at an operator's request. Either it was
 * asked to leave, or a resize asked for fewer members than the cluster had.
 */
export function leftOnRequest(
  member: MemberRef,
  size: ClusterDesiredState,
  membersBefore: number = size.requiredSize,
): boolean {
  return membersBefore > (size.wantedSize ?? Infinity) || isToLeave(member, size);
}

/**
 * Tells whether a node may have the data of a member that was asked to leave. It then stands by
 * until it may return. A reinstalled node has no data, and joins.
 */
export function hasDataOfDepartedMember(
  peer: Pick<Peer, 'data' | 'memberMarks'>,
  { leaving = [] }: Pick<ClusterDesiredState, 'leaving'>,
): boolean {
  return (
    peer.data === 'readable' &&
    leaving.some(({ id, mayReturn }) => !mayReturn && mayBeMember(peer, id))
  );
}

/** The facts that decide which member leaves. */
export type ResizeFacts = ClusterDesiredState &
  Pick<ClusterEvidence, 'members' | 'statuses' | 'peers' | 'places'>;

/**
 * Tells whether a member that was asked to leave may go now. A member that is being replaced waits
 * until the cluster is full, so that two such members are never gone at once. A member that leaves
 * on exit goes only while its node is stopping.
 */
function mayLeaveNow(member: Member, facts: ResizeFacts): boolean {
  const { members, peers, leaving = [] } = facts;
  const request = leaving.find(({ id }) => id === member.id);
  if (request?.isEnding) {
    const node = peers.find((peer) => isNodeOfMember(peer, member));
    // Being unreachable is not enough, because its e2d may have crashed while etcd still serves
    // (S16).
    return node?.liveness === 'left' || (node?.liveness === 'alive' && node.status === 'stopping');
  }
  if (request === undefined) return false;
  const { mayReturn, downTo = Infinity } = request;
  return !mayReturn || members.length >= desiredSizeOf(facts) || members.length > downTo;
}

/**
 * S27: returns this member if it is healthy, and leaves only to make room for a new member. That
 * excludes a node that is stopping, and a cluster that is shrinking.
 */
export function replacedMember(memberId: string, facts: ResizeFacts): Member | undefined {
  const request = facts.leaving?.find(({ id }) => id === memberId);
  const isReplaced =
    request?.mayReturn === true &&
    !request.isEnding &&
    request.downTo === undefined &&
    facts.members.length <= desiredSizeOf(facts);
  return isReplaced ? servingVoters(facts).find(({ id }) => id === memberId) : undefined;
}

/** Tells whether the operator named the members that a resize keeps, and this is one of them. */
function isKept({ id }: Member, { members, leaving = [] }: ResizeFacts): boolean {
  const surplus = leaving.filter((one) => one.isSurplus && members.some(({ id }) => id === one.id));
  return surplus.length > 0 && !surplus.some((one) => one.id === id);
}

/**
 * Names the only members that a resize may remove, in place of those of an earlier resize. If there
 * are none, e2d chooses.
 */
export function withSurplus<State extends ClusterDesiredState>(
  { leaving: before = [], ...state }: State,
  surplus: readonly Member[],
): Omit<State, 'leaving'> & Pick<ClusterDesiredState, 'leaving'> {
  const leaving = [
    ...before.filter(({ id, isSurplus }) => !isSurplus && !surplus.some((one) => one.id === id)),
    ...surplus.map(
      (one) => ({ id: one.id, name: memberName(one), mayReturn: true, isSurplus: true }) as const,
    ),
  ];
  return leaving.length === 0 ? state : { ...state, leaving };
}

/**
 * S25: returns the member that leaves next at an operator's request, or undefined. A healthy member
 * leaves only while all others are healthy. The leader never leaves, and transfers leadership first
 * if it was asked to. When the cluster shrinks, a learner leaves first because it would block other
 * changes (S13), and then a member that does not serve.
 */
export function departingMember(facts: ResizeFacts): Member | undefined {
  const { members, wantedSize, leaving } = facts;
  // This runs at every step of the chart, and almost always nothing is requested.
  if (wantedSize === undefined && leaving === undefined) return undefined;
  const [learner] = learnersOf(members);
  const serving = servingVoters(facts);
  const unhealthy = votersOf(members).filter((member) => !serving.includes(member));
  if (wantedSize !== undefined && members.length > wantedSize) {
    const candidates = unhealthy.length > 0 ? unhealthy : departureOrder(facts);
    return learner ?? candidates.find((member) => !isKept(member, facts));
  }
  if (members.length === 1 || (learner !== undefined && !mayLeaveNow(learner, facts))) {
    return undefined;
  }
  const candidates = learner ? [learner] : unhealthy.length > 0 ? unhealthy : departureOrder(facts);
  return candidates.find((member) => mayLeaveNow(member, facts));
}

/** S25: returns the serving voters with the most serious problem, or all if none has a problem. */
function leastHealthy(facts: ResizeFacts): readonly Member[] {
  const serving = servingVoters(facts);
  const groups = memberProblems.map((problem) =>
    serving.filter((member) => problemOf(member, facts.statuses) === problem),
  );
  return groups.find((group) => group.length > 0) ?? serving;
}

/**
 * Returns the least healthy voters except the leader, in the order in which they leave. First come
 * those that were asked to leave, then those in the zones with the most members, and within those
 * the ones that lag far behind. Every node chooses the same member, regardless of concurrent
 * writes.
 */
function departureOrder(facts: ResizeFacts): readonly Member[] {
  const { members, statuses, peers, places = peers } = facts;
  const zones = votersOf(members).map((voter) => zoneOf(voter, places));
  const membersInZone = (member: Member) => {
    const zone = zoneOf(member, places);
    return zone === undefined ? 0 : zones.filter((one) => one === zone).length;
  };
  const committed = committedIndex(statuses) ?? 0;
  const isFarBehind = ({ id }: Member) =>
    Number(committed - (statuses[id]?.raftAppliedIndex ?? 0) > usualLagEntries);
  const mayLeave = (member: Member) => Number(mayLeaveNow(member, facts));
  const leaderId = leaderStatus(statuses)?.memberId;
  return leastHealthy(facts)
    .filter(({ id }) => leaderId !== undefined && id !== leaderId)
    .toSorted(
      (a, b) =>
        mayLeave(b) - mayLeave(a) ||
        membersInZone(b) - membersInZone(a) ||
        isFarBehind(b) - isFarBehind(a) ||
        (a.id < b.id ? -1 : 1),
    );
}

/**
 * Tells whether the leader was asked to leave and can transfer leadership. All voters must be
 * healthy, and one that stays must be reachable. A voter that is also leaving would only hand it
 * back.
 */
export function leaderIsToLeave(facts: ResizeFacts): boolean {
  const { members, statuses } = facts;
  const leader = members.find(({ id }) => id === leaderStatus(statuses)?.memberId);
  if (leader === undefined || !mayLeaveNow(leader, facts)) return false;
  if (!leastHealthy(facts).includes(leader)) return false;
  const areAllServing = servingVoters(facts).length === members.length;
  return (
    areAllServing && members.some((one) => !isToLeave(one, facts) && statuses[one.id] !== undefined)
  );
}

/**
 * S25: returns why a member may not leave now at an operator's request, or null. The operator was
 * already shown the quorum margin of the remaining members.
 */
export function refuseDeparture(member: Member, evidence: ClusterEvidence): Refusal | null {
  const { members, isLocked } = evidence;
  const next = departingMember(evidence);
  const refused = (message: string): Refusal => ({ rule: 'S25', sentence: message });
  if (next === undefined) {
    return refused(`none of the ${members.length} members is due to leave now`);
  }
  if (next.id !== member.id) {
    return refused(`${memberName(next)} must leave the cluster before ${memberName(member)}`);
  }
  if (!isLocked) {
    return refused('the membership lock cannot be taken while the database is full');
  }
  if (!servingVoters(evidence).includes(member)) return null;
  return refuseUnseenVoter(member, evidence) ?? refuseLastIntact(member, evidence);
}

/**
 * S38: a cluster does not shrink to members that have all skipped writes. Under the lock, one probe
 * decides that. It can be wrong, which only delays the removal.
 */
export function refuseLastIntact(leaving: Member, facts: ResizeFacts): Refusal | null {
  const { members, statuses, wantedSize = Infinity } = facts;
  const own = statuses[leaving.id];
  if (members.length <= wantedSize || leaving.learner || lacksWrites(own)) return null;
  const lacks = (one: MemberStatus) => lacksWrites(one) || hasLowerRevision(one, own ? [own] : []);
  const staying = votersOf(members).flatMap(({ id }) => (id !== leaving.id && statuses[id]) || []);
  if (staying.length === 0 || !staying.every(lacks)) return null;
  return {
    rule: 'S38',
    sentence: `${memberName(leaving)} stays for now, because it may have writes that the others have skipped`,
    ...advise(runCommand(['etcd', 'check'], { when: 'If this continues' })),
  };
}

/**
 * Gossip shows a dead node as healthy for a few seconds. Each remaining voter must therefore report
 * its progress itself, or through the leader (S1).
 */
function refuseUnseenVoter(
  leaving: Member,
  { members, statuses, raft }: ClusterEvidence,
): Refusal | null {
  const follows = (id: MemberId) => raft !== null && followsLeader(id, raft);
  const unseen = votersOf(members).find(
    ({ id }) => id !== leaving.id && !statuses[id] && !follows(id),
  );
  if (unseen === undefined) return null;
  const name = memberName(unseen);
  const [cause, alternative] =
    raft === null
      ? ['the leader reports no Raft progress', ", or unblock the leader's HTTP endpoints"]
      : ['does not follow the leader', ''];
  return {
    rule: 'S25',
    sentence: `${memberName(leaving)} stays for now, because ${name} does not answer and ${cause}`,
    ...advise(
      takeAction(
        'repair-network',
        `Make sure that ${name} runs and that its client port is reachable${alternative}.`,
      ),
    ),
  };
}
