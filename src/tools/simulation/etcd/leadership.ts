import { lastIndex } from './disk.ts';
import type { Leadership, RaftMember } from './member.ts';
import { linkedBothWays, type RaftNetwork, roundTripMs } from './network.ts';
import { activeVoters, append, follow, progressOf, send } from './replication.ts';
import { electionTimeoutMs } from './timing.ts';

/** Makes a member the leader of the term that it has won. */
export function becomeLeader(net: RaftNetwork, member: RaftMember): void {
  const sinceMs = net.world.clock.nowMs();
  const last = lastIndex(member.data);
  const leading: Leadership = {
    term: member.data.term,
    sinceMs,
    firstIndex: last + 1,
    progress: new Map(),
    // The entries not known to be committed may include a membership change.
    pendingConfigIndex: last,
    stepDownAtMs: Number.POSITIVE_INFINITY,
    leaseEndsMs: new Map(),
    transferTo: null,
  };
  for (const [id, { ttlSeconds }] of member.machine.leases) {
    leading.leaseEndsMs.set(id, sinceMs + ttlSeconds * 1_000);
  }
  member.lead(leading);
  append(net, member, { command: { kind: 'noop' }, proposalId: null });
  net.wake();
}

/**
 * Sends the leader's heartbeat to every member. The leader steps down if it has lacked a quorum for
 * too long.
 */
export function sendHeartbeats(net: RaftNetwork, leader: RaftMember): void {
  for (const { id } of leader.config.members) {
    const peer = id === leader.id ? null : net.peer(leader, id);
    if (peer === null || !net.linked(leader, peer)) continue;
    receiveHeartbeat(net, peer, leader);
    const { leading } = leader;
    if (leading === null) return;
    if (peer.process.isActive) send(net, leader, id);
  }
  checkQuorum(net, leader);
}

function receiveHeartbeat(net: RaftNetwork, peer: RaftMember, leader: RaftMember): void {
  const { leading, data } = leader;
  if (leading === null || !follow(net, peer, { leader, term: leading.term })) return;
  const commit = Math.min(progressOf(leading, peer.id).match, data.commit);
  if (commit > lastIndex(peer.data)) {
    const message = `This member's disk is missing the acknowledged entry ${commit}.`;
    peer.process.end('corrupt-data', message);
  } else peer.commitTo(commit);
}

function checkQuorum(net: RaftNetwork, leader: RaftMember): void {
  const { leading } = leader;
  if (leading === null) return;
  if (activeVoters(net, leader).length >= leader.config.quorum) {
    leading.stepDownAtMs = Number.POSITIVE_INFINITY;
    return;
  }
  const nowMs = net.world.clock.nowMs();
  if (leading.stepDownAtMs === Number.POSITIVE_INFINITY) {
    // The leader checks once per election timeout whether a quorum has answered since last time.
    const quorumChecks = Math.ceil((nowMs - leading.sinceMs) / electionTimeoutMs) + 1;
    leading.stepDownAtMs = leading.sinceMs + quorumChecks * electionTimeoutMs;
  } else if (nowMs >= leading.stepDownAtMs) leader.become('follower', null);
}

/**
 * Confirms with the peers that the leader still leads, for a linearizable read. Returns how many
 * milliseconds that takes. Returns null if no quorum confirms it, or if no entry of the leader's
 * term is committed yet.
 */
export function confirmLeadership(net: RaftNetwork, leader: RaftMember): number | null {
  const { config, data, leading } = leader;
  if (leading === null || data.commit < leading.firstIndex) return null;
  const roundTripsMs: number[] = [];
  for (const { id } of config.voters) {
    if (id === leader.id) {
      roundTripsMs.push(0);
      continue;
    }
    const peer = net.peer(leader, id);
    if (peer === null || !linkedBothWays(net, leader, peer)) continue;
    if (follows(net, peer, leader)) roundTripsMs.push(roundTripMs(net, leader, peer));
    if (leader.leading !== leading) return null;
  }
  roundTripsMs.sort((a, b) => a - b);
  return roundTripsMs[config.quorum - 1] ?? null;
}

function follows(net: RaftNetwork, peer: RaftMember, leader: RaftMember): boolean {
  const alreadyFollows = peer.leaderId === leader.id && peer.data.term === leader.data.term;
  return alreadyFollows || follow(net, peer, { leader, term: leader.data.term });
}

/** Proposes to revoke every lease that has expired. */
export function expireLeases(net: RaftNetwork, leader: RaftMember): void {
  const { leading } = leader;
  if (leading === null) return;
  const nowMs = net.world.clock.nowMs();
  for (const [leaseId, endsMs] of leading.leaseEndsMs) {
    if (endsMs > nowMs) continue;
    leading.leaseEndsMs.delete(leaseId);
    append(net, leader, { command: { kind: 'revokeLease', leaseId }, proposalId: null });
  }
}
