import { machine, words } from '../advice/wording.ts';
import type { Member, Peer } from '../facts.ts';
import { allOfIts, formatExactDuration } from '../phrases.ts';
import {
  committedIndex,
  isListedAt,
  isNodeOfMember,
  learnersOf,
  memberAt,
  memberName,
  quorumMargin,
  quorumOf,
  votersOf,
} from '../quorum.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import { refuseOtherScheme } from '../schemes.ts';
import type { ClusterEvidence, MembershipChange, MembershipPolicy } from './evidence.ts';
import {
  aliveInGossip,
  followsLeader,
  isSeenByOthers,
  isSilent,
  nodeWithDataOf,
  servingVoters,
  unreachableForAll,
} from './liveness.ts';
import { refuseCapped } from './refuse-capped.ts';
import { refuseMove, refuseRelisting } from './refuse-move.ts';
import { refusePaused } from './refuse-paused.ts';
import { refuseRepeatedAddition, refuseTwoMemberCluster } from './refuse-repeated-addition.ts';
import { refuseUselessRemoval } from './refuse-useless-removal.ts';
import { desiredSizeOf, refuseDeparture } from './size.ts';

type Removal = Extract<MembershipChange, { kind: 'remove' }>;

/**
 * Returns the rule that forbids a membership change, or null if all rules allow it. The effect that
 * makes the change calls this under the lock and with fresh evidence, as the final check (S10 to
 * S14).
 */
export function refuseChange(
  change: MembershipChange,
  evidence: ClusterEvidence,
  policy: MembershipPolicy,
): Refusal | null {
  return (
    refusePaused(evidence) ??
    refuseWithoutMajority(evidence) ??
    refuseWithoutQuorum(evidence) ??
    refuseUncounted(change, evidence) ??
    refuseKind()
  );

  function refuseKind(): Refusal | null {
    switch (change.kind) {
      case 'addLearner':
        return refuseAddition(change.peerUrl, evidence);
      case 'promote':
        return refusePromotion(change.memberId, evidence, policy);
      case 'move':
        return refuseMove(change, evidence);
      case 'relist':
        return refuseRelisting(change, evidence);
      case 'remove':
        return refuseRemoval(change, evidence, policy);
    }
  }
}

/** S10: more than half of the required nodes, including this one, must be alive in gossip. */
export function refuseWithoutMajority({ peers, ...size }: ClusterEvidence): Refusal | null {
  // A shrinking cluster counts only its desired size.
  const requiredSize = Math.min(size.requiredSize, desiredSizeOf(size));
  const alive = 1 + peers.filter((peer) => peer.liveness === 'alive').length;
  if (alive >= quorumOf(requiredSize)) return null;
  return {
    rule: 'S10',
    sentence: `gossip has no majority: only ${alive} of ${requiredSize} required nodes are alive`,
  };
}

/**
 * S10: while the database is full, no node can take the lock. Two concurrent managers are still
 * harmless: etcd serializes the changes, refuses a second learner and never reuses a removed id,
 * and no rule here removes a live voter. But removals cannot be recorded (S14), so no member
 * that is gone is removed until the last removed one has been replaced.
 */
function refuseUncounted(
  change: MembershipChange,
  { isLocked, members, ...size }: ClusterEvidence,
): Refusal | null {
  if (isLocked || change.kind !== 'remove' || change.ground.kind !== 'gone') return null;
  const missing = desiredSizeOf(size) - members.length;
  if (missing <= 0) return null;
  return {
    rule: 'S14',
    sentence:
      `member ${change.memberId} is not removed until the members removed earlier (${missing}) ` +
      'are replaced, because removals cannot be counted while the database is full',
  };
}

/** S11: the started, healthy voters must form a quorum before anything is changed. */
function refuseWithoutQuorum(evidence: ClusterEvidence): Refusal | null {
  const voters = votersOf(evidence.members).length;
  const healthy = servingVoters(evidence).length;
  if (quorumMargin(healthy, voters) >= 0) return null;
  return {
    rule: 'S11',
    sentence: `there is no quorum: only ${healthy} of ${voters} voters are healthy`,
  };
}

function refuseAddition(peerUrl: string, evidence: ClusterEvidence): Refusal | null {
  const { members } = evidence;
  const desiredSize = desiredSizeOf(evidence);
  const taken = memberAt(members, peerUrl);
  if (taken) {
    return {
      rule: 'S13',
      sentence: `member ${memberName(taken)} already has the peer URL ${peerUrl}`,
    };
  }
  if (members.length >= desiredSize) {
    return {
      rule: 'S13',
      sentence: `the cluster already has ${allOfIts(desiredSize, 'member')} (${members.length} listed)`,
    };
  }
  const misplaced =
    refuseOtherScheme(members, peerUrl) ??
    refuseWhileMemberIsMisplaced(members, evidence.peers) ??
    refuseWhileAddressIsShared(members);
  if (misplaced !== null) return misplaced;
  return (
    refuseSecondLearner(members) ??
    refuseRepeatedAddition(peerUrl, evidence) ??
    refuseTwoMemberCluster(peerUrl, evidence)
  );
}

/**
 * S13: a new member must be able to reach the others. A sole member may be listed at an address
 * that only it can reach, and must correct that first. Several members already reach each other at
 * their listed addresses, so those stay.
 */
function refuseWhileMemberIsMisplaced(
  [member, ...others]: readonly Member[],
  peers: readonly Peer[],
): Refusal | null {
  if (member === undefined || others.length > 0) return null;
  const node = peers.find((peer) => peer.liveness === 'alive' && isNodeOfMember(peer, member));
  if (node === undefined || isListedAt(member, node.peerUrl)) return null;
  const listed = member.peerUrls.join(', ');
  return {
    rule: 'S13',
    sentence:
      `${node.name} is listed at ${listed} but runs at ${node.peerUrl}, and its peer URL must ` +
      'be updated first',
  };
}

/**
 * S13: etcd starts no new member while two members share an address, as can happen after a move.
 */
export function refuseWhileAddressIsShared(members: readonly Member[]): Refusal | null {
  for (const [at, member] of members.entries()) {
    const url = member.peerUrls.find((url) =>
      members.slice(0, at).some((one) => isListedAt(one, url)),
    );
    if (url === undefined) continue;
    const message =
      `two members are listed at ${url}, and the one that has moved must be updated or removed ` +
      'first';
    return { rule: 'S13', sentence: message };
  }
  return null;
}

/** S13: there is never more than one learner. A learner also marks a change in progress (S14). */
function refuseSecondLearner(members: readonly Member[], except?: string): Refusal | null {
  const learner = learnersOf(members).find((member) => member.id !== except);
  if (!learner) return null;
  return {
    rule: 'S13',
    sentence:
      `member ${memberName(learner)} is still a learner, and only one learner is ` +
      'allowed at a time',
  };
}

function refusePromotion(
  memberId: string,
  { members, statuses }: ClusterEvidence,
  policy: MembershipPolicy,
): Refusal | null {
  const member = members.find(({ id }) => id === memberId);
  if (!member?.learner) {
    return { rule: 'S13', sentence: `member ${memberId} is not a learner of this cluster` };
  }
  const own = statuses[memberId];
  const committed = committedIndex(statuses);
  if (!own || committed === undefined) {
    return {
      rule: 'S13',
      sentence:
        `the lag of learner ${memberName(member)} is unknown, because ` +
        `${own ? 'no voter is reachable' : 'it is unreachable'}`,
    };
  }
  const lag = committed - own.raftAppliedIndex;
  if (lag <= policy.learnerLagMaxEntries) return null;
  return {
    rule: 'S13',
    sentence:
      `learner ${memberName(member)} is ${lag} entries behind the leader, and the limit is ` +
      `${policy.learnerLagMaxEntries}`,
  };
}

function refuseRemoval(
  change: Removal,
  evidence: ClusterEvidence,
  policy: MembershipPolicy,
): Refusal | null {
  const member = evidence.members.find(({ id }) => id === change.memberId);
  if (!member) {
    return { rule: 'S11', sentence: `member ${change.memberId} is not in the member list` };
  }
  const isOrdered = change.ground.kind === 'ordered';
  const isHealthy = servingVoters(evidence).includes(member);
  return (
    refuseSecondLearner(evidence.members, member.id) ??
    refuseRemovalReason(change, member, evidence, policy) ??
    (member.learner || (isOrdered && isHealthy) ? null : refuseLostMargin(member, evidence)) ??
    (member.learner || isOrdered ? null : refuseCapped(change, evidence, policy))
  );
}

function refuseRemovalReason(
  { ground }: Removal,
  member: Member,
  evidence: ClusterEvidence,
  policy: MembershipPolicy,
): Refusal | null {
  switch (ground.kind) {
    case 'gone':
      return (
        refuseWithoutEvidence(member, ground.heldMs, evidence, policy) ??
        refuseUselessRemoval(member, silentVoters(evidence).length, evidence)
      );
    case 'sameAddress':
      return (
        refuseForeignAddress(member, ground.peerUrl, evidence) ??
        refuseWithoutReplacement(member, ground.peerUrl, evidence)
      );
    case 'staleLearner':
      return refuseBeforeLearnerTimeout(member, ground.heldMs, policy);
    case 'ordered':
      return refuseDeparture(member, evidence);
  }
}

function silentVoters(evidence: ClusterEvidence): readonly Member[] {
  return votersOf(evidence.members).filter((member) => isSilent(member, evidence));
}

/** S11: a removal needs three independent kinds of evidence, held for the whole timeout. */
function refuseWithoutEvidence(
  member: Member,
  heldMs: number,
  evidence: ClusterEvidence,
  policy: MembershipPolicy,
): Refusal | null {
  if (heldMs < policy.healthCheckTimeoutMs) {
    return {
      rule: 'S11',
      sentence:
        `member ${memberName(member)} has been down for ${formatExactDuration(heldMs)}, less than the ` +
        `timeout of ${formatExactDuration(policy.healthCheckTimeoutMs)}`,
    };
  }
  if (aliveInGossip(member, evidence)) {
    return { rule: 'S11', sentence: `the node of member ${memberName(member)} is alive in gossip` };
  }
  if (!unreachableForAll(member, evidence)) {
    return {
      rule: 'S11',
      sentence: `not all nodes confirm that member ${memberName(member)} is unreachable`,
    };
  }
  return refuseIfFollowingLeader(member, evidence);
}

/**
 * The third kind of evidence: the leader reports that the member's log is stalled while others
 * grow, or the cloud reports that its machine is gone.
 */
function refuseIfFollowingLeader(
  member: Member,
  { raft, isTerminated }: ClusterEvidence,
): Refusal | null {
  if (raft === null) {
    if (isTerminated) return null;
    return {
      rule: 'S11',
      sentence: `cannot ask the leader whether member ${memberName(member)} still follows it`,
    };
  }
  if (!followsLeader(member.id, raft)) return null;
  return {
    rule: 'S11',
    sentence:
      `member ${memberName(member)} still follows the leader, although its client and gossip ` +
      'ports are unreachable',
  };
}

/** S12: only the owner of the address may replace its own dead member without the timeout. */
function refuseForeignAddress(
  member: Member,
  peerUrl: string,
  { peers, statuses, raft }: ClusterEvidence,
): Refusal | null {
  if (!isListedAt(member, peerUrl)) {
    return {
      rule: 'S12',
      sentence: `member ${memberName(member)} does not have the peer URL ${peerUrl}`,
    };
  }
  if (statuses[member.id]) {
    return {
      rule: 'S12',
      sentence: `member ${memberName(member)} at ${peerUrl} is still responding`,
    };
  }
  const node = nodeWithDataOf(member, peers);
  if (node) {
    const message =
      `the data of member ${memberName(member)} is on ${node.name}, which is now at ` +
      `${node.peerUrl}`;
    return { rule: 'S12', sentence: message };
  }
  // A host name may pass to a new machine while the old one, unreachable from here, still votes.
  if (isSeenByOthers(member.id, { statuses, raft })) {
    return {
      rule: 'S12',
      sentence:
        `member ${memberName(member)} is listed at ${peerUrl}, but is running on another ` +
        'machine that the other members still reach',
      ...advise(
        takeAction(
          'stop-node',
          words`Stop etcd on the ${machine} that had this address before. This node then takes its place.`,
        ),
      ),
    };
  }
  return null;
}

/** S12: a voter is replaced and not just removed, so its replacement must be able to join. */
function refuseWithoutReplacement(
  member: Member,
  peerUrl: string,
  evidence: ClusterEvidence,
): Refusal | null {
  const members = evidence.members.filter((one) => one !== member);
  // True if a new member is to take the place of this one.
  const hasReplacement = !member.learner && members.length < desiredSizeOf(evidence);
  return hasReplacement ? refuseAddition(peerUrl, { ...evidence, members }) : null;
}

function refuseBeforeLearnerTimeout(
  member: Member,
  heldMs: number,
  policy: MembershipPolicy,
): Refusal | null {
  if (!member.learner) {
    return { rule: 'S13', sentence: `member ${memberName(member)} is already a voter` };
  }
  if (heldMs >= policy.learnerTimeoutMs) return null;
  return {
    rule: 'S13',
    sentence: `learner ${memberName(member)} has ${formatExactDuration(policy.learnerTimeoutMs - heldMs)} left to catch up`,
  };
}

/**
 * S11: the remaining members must have quorum, with at least the same margin as before. Every
 * current reason for removal already implies that. It is still checked, because no removal may ever
 * violate it.
 */
export function refuseLostMargin(
  member: Member,
  evidence: Pick<ClusterEvidence, 'members' | 'statuses' | 'peers'>,
): Refusal | null {
  const remaining = evidence.members.filter(({ id }) => id !== member.id);
  const marginOf = (members: readonly Member[]) =>
    quorumMargin(servingVoters({ ...evidence, members }).length, votersOf(members).length);
  const before = marginOf(evidence.members);
  const after = marginOf(remaining);
  if (after >= 0 && after >= before && votersOf(remaining).length > 0) return null;
  return {
    rule: 'S11',
    sentence:
      `removing member ${memberName(member)} would leave a failure tolerance of ` +
      `${Math.max(after, 0)} (now ${before})`,
  };
}
