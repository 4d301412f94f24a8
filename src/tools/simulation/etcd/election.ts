import type { MemberId } from '../../../../machines/facts.ts';
import { compareLogs, lastIndex } from './disk.ts';
import { becomeLeader } from './leadership.ts';
import type { RaftMember } from './member.ts';
import { linkedBothWays, type RaftNetwork } from './network.ts';
import { electionTimeoutMs, heartbeatMs } from './timing.ts';

/** Starts an election if no leader was heard for an election timeout of one to two seconds. */
export function checkElection(net: RaftNetwork, member: RaftMember): void {
  const nowMs = net.world.clock.nowMs();
  const gotHeartbeat = member.lastHeardMs === nowMs && member.leaderId !== null;
  if (gotHeartbeat || member.isLeader) {
    member.electionAtMs = Number.POSITIVE_INFINITY;
  } else if (member.electionAtMs === Number.POSITIVE_INFINITY) {
    // The previous heartbeat arrived, or the timer would already have started then.
    if (member.leaderId !== null) member.lastHeardMs = nowMs - heartbeatMs;
    member.electionAtMs = nowMs - heartbeatMs + randomElectionTimeoutMs(net);
  } else if (nowMs >= member.electionAtMs && member.isVoter) {
    startPreVote(net, member);
  }
}

/** Returns a random time between one and two election timeouts. */
export function randomElectionTimeoutMs(net: RaftNetwork): number {
  return Math.ceil(electionTimeoutMs * (1 + net.world.random.next()));
}

function startPreVote(net: RaftNetwork, member: RaftMember): void {
  member.electionAtMs = net.world.clock.nowMs() + randomElectionTimeoutMs(net);
  member.become('candidate', null);
  if (collectVotes(net, member, (voter) => grantsPreVote(net, voter, member)))
    campaign(net, member);
}

/**
 * Requests votes in a new term. In a leadership transfer, the leader's lease does not block them.
 */
export function campaign(net: RaftNetwork, member: RaftMember): void {
  if (!member.enterTerm(member.data.term + 1)) return;
  member.data.votedFor = member.id;
  member.become('candidate', null);
  member.electionAtMs = net.world.clock.nowMs() + randomElectionTimeoutMs(net);
  if (collectVotes(net, member, (voter) => vote(net, voter, member))) becomeLeader(net, member);
}

/** Checks whether a quorum of voters grants its vote and can reach the candidate. */
function collectVotes(
  net: RaftNetwork,
  candidate: RaftMember,
  requestVote: (voter: RaftMember) => boolean,
): boolean {
  let granted = 0;
  const { term } = candidate.data;
  for (const { id } of candidate.config.voters) {
    const voter = id === candidate.id ? candidate : net.peer(candidate, id);
    if (voter === null) continue;
    if (voter === candidate) granted += 1;
    else if (net.linked(candidate, voter)) {
      const isGranted = requestVote(voter);
      // The reply had a newer term, or the candidate stopped meanwhile.
      if (candidate.data.term !== term || !candidate.process.isActive) return false;
      if (isGranted && net.linked(voter, candidate)) granted += 1;
    }
  }
  return granted >= candidate.config.quorum;
}

/**
 * Raft's pre-vote: checks whether a voter would vote for a candidate, without writing anything or
 * starting a term.
 */
function grantsPreVote(net: RaftNetwork, voter: RaftMember, candidate: RaftMember): boolean {
  if (rejectsStaleTerm(net, voter, candidate)) return false;
  return !hasLeader(net, voter) && compareLogs(candidate.data, voter.data) >= 0;
}

function vote(net: RaftNetwork, voter: RaftMember, candidate: RaftMember): boolean {
  if (rejectsStaleTerm(net, voter, candidate)) return false;
  const { term } = candidate.data;
  if (voter.data.term < term && !voter.enterTerm(term)) return false;
  const canVote = voter.data.votedFor === null || voter.data.votedFor === candidate.id;
  if (!canVote || voter.isLeader || compareLogs(candidate.data, voter.data) < 0) return false;
  if (!voter.write()) return false;
  voter.data.votedFor = candidate.id;
  voter.electionAtMs = net.world.clock.nowMs() + randomElectionTimeoutMs(net);
  net.wake();
  return true;
}

/** Checks whether the voter has a newer term than the candidate, and if so passes it on. */
function rejectsStaleTerm(net: RaftNetwork, voter: RaftMember, candidate: RaftMember): boolean {
  if (voter.data.term <= candidate.data.term) return false;
  if (net.linked(voter, candidate)) candidate.enterTerm(voter.data.term);
  return true;
}

/** A voter that heard its leader within an election timeout does not help to replace it. */
function hasLeader(net: RaftNetwork, voter: RaftMember): boolean {
  if (voter.isLeader) return true;
  if (voter.leaderId === null) return false;
  const receivesHeartbeats = voter.electionAtMs === Number.POSITIVE_INFINITY;
  return receivesHeartbeats || net.world.clock.nowMs() - voter.lastHeardMs < electionTimeoutMs;
}

/** Transfers leadership to an up-to-date voter. Returns false if that is not possible now. */
export function transferTo(net: RaftNetwork, leader: RaftMember, id: MemberId): boolean {
  const target = net.peer(leader, id);
  const match = leader.leading?.progress.get(id)?.match;
  if (target === null || match !== lastIndex(leader.data)) return false;
  if (!target.isVoter || !linkedBothWays(net, leader, target)) return false;
  campaign(net, target);
  return target.isLeader;
}
