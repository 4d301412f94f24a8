import type { MemberId, MemberList, RaftProgress } from '../../../../machines/facts.ts';
import type {
  AddedMember,
  LeaseId,
  StatusResponse,
} from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { ConfigChange } from './commands.ts';
import { lastIndex } from './disk.ts';
import { transferTo } from './election.ts';
import { memberIdOf } from './identifiers.ts';
import type { RaftMember } from './member.ts';
import { linkedBothWays, type RaftNetwork, roundTripMs } from './network.ts';
import { checkAddition, checkPromotion, checkRemoval } from './reconfiguration.ts';
import {
  checkQuorumCall,
  linearizable,
  localVoterOnly,
  type Reply,
  type RequestHandler,
  write,
} from './requests.ts';
import { leaseNotFound } from './state-machine.ts';
import { electionTimeoutMs, heartbeatMs } from './timing.ts';

export function memberList(isLinearizable: boolean): RequestHandler<MemberList> {
  return isLinearizable ? linearizable(toMemberList) : localVoterOnly(toMemberList);
}

function toMemberList({ clusterId, config }: RaftMember): MemberList {
  return { clusterId, members: config.members };
}

export function statusOf(member: RaftMember): StatusResponse {
  const { id, clusterId, leaderId, data, applied, machine, version } = member;
  return {
    memberId: id,
    clusterId,
    leaderId,
    raftTerm: data.term,
    raftIndex: data.commit,
    raftAppliedIndex: applied,
    revision: machine.revision,
    dbSizeBytes: machine.size.bytes,
    dbSizeInUseBytes: machine.size.quotaUsage.inUseBytes,
    version,
    learner: machine.config.member(id)?.learner ?? false,
    alarms: [...machine.alarms].map((memberId) => ({ memberId, kind: 'nospace' })),
  };
}

/** Returns the commit index and every member's match index. Only the leader knows them. */
export function progressOfAll({ id, data, leading }: RaftMember): RaftProgress | EtcdError {
  if (leading === null) return notLeader();
  const match: Record<MemberId, number> = { [id]: lastIndex(data) };
  for (const [member, progress] of leading.progress) match[member] = progress.match;
  return { commit: data.commit, match };
}

export function addMember(
  kind: 'add' | 'addLearner',
  peerUrls: readonly string[],
): RequestHandler<AddedMember> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member) ?? checkAddition(net, member, kind);
    if (refusal !== null) return void reply(refusal);
    const memberId = memberIdOf(peerUrls, '', net.world.clock.nowMs());
    const learner = kind === 'addLearner';
    const added = { id: memberId, name: '', peerUrls, clientUrls: [], learner };
    const change: ConfigChange = { kind, member: added };
    const answer = (responder: RaftMember) => ({ ...toMemberList(responder), memberId });
    write({ kind: 'config', change }, answer)(net, member, reply);
  };
}

export function removeMember(memberId: MemberId): RequestHandler<MemberList> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member) ?? checkRemoval(net, member, memberId);
    if (refusal !== null) return void reply(refusal);
    write({ kind: 'config', change: { kind: 'remove', memberId } }, toMemberList)(
      net,
      member,
      reply,
    );
  };
}

/** Changes a member's peer URLs. */
export function setPeerUrls(memberId: MemberId, peerUrls: readonly string[]): RequestHandler<void> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    const change = { kind: 'update', memberId, peerUrls } as const;
    write({ kind: 'config', change }, () => undefined)(net, member, reply);
  };
}

/** Promotes a learner. The call is forwarded to the leader, which alone knows its progress. */
export function promoteMember(memberId: MemberId): RequestHandler<MemberList> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    const leader = leaderOf(net, member);
    if (leader === null) return;
    const laterMs = leader === member ? 0 : roundTripMs(net, member, leader);
    const notReady = checkPromotion(leader, memberId);
    if (notReady !== null) return void reply(notReady);
    const change = { kind: 'promote', memberId } as const;
    write({ kind: 'config', change }, toMemberList)(net, leader, (answer) => {
      if (leader !== member && !net.linked(leader, member)) return;
      reply(answer instanceof EtcdError ? answer : { ...answer, laterMs });
    });
  };
}

function leaderOf(net: RaftNetwork, member: RaftMember): RaftMember | null {
  if (member.isLeader) return member;
  const leader = member.leaderId === null ? null : net.find(member.leaderId);
  return leader?.isLeader && linkedBothWays(net, member, leader) ? leader : null;
}

/** Resets the TTL of a lease. The leader does this without a write. */
export function renewLease(leaseId: LeaseId): RequestHandler<void> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    const leader = leaderOf(net, member);
    if (leader === null) return;
    const lease = leader.machine.leases.get(leaseId);
    const { leaseEndsMs } = leader.leading ?? {};
    if (lease === undefined || !leaseEndsMs?.has(leaseId)) return void reply(leaseNotFound());
    leaseEndsMs.set(leaseId, net.world.clock.nowMs() + lease.ttlSeconds * 1_000);
    const laterMs = leader === member ? 0 : roundTripMs(net, member, leader);
    reply({ value: undefined, laterMs });
  };
}

/** Returns the remaining seconds of a lease according to the leader, or null if it has ended. */
export function timeToLive(leaseId: LeaseId): RequestHandler<number | null> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    const leader = leaderOf(net, member);
    if (leader === null) return;
    const endsMs = leader.leading?.leaseEndsMs.get(leaseId);
    const remainingMs = endsMs === undefined ? null : endsMs - net.world.clock.nowMs();
    const laterMs = leader === member ? 0 : roundTripMs(net, member, leader);
    reply({ value: remainingMs && Math.floor(remainingMs / 1_000), laterMs });
  };
}

export function moveLeader(toId: MemberId): RequestHandler<void> {
  return (net, member, reply) => {
    const { leading, config } = member;
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    if (leading === null) return void reply(notLeader());
    if (toId === member.id) return void reply({ value: undefined });
    if (!config.isVoter(toId)) {
      return void reply(new EtcdError('unknown', 'etcdserver: bad leader transferee'));
    }
    const deadlineMs = net.world.clock.nowMs() + electionTimeoutMs;
    leading.transferTo = toId;
    const attempt = () => {
      if (member.leading !== leading) return void reply({ value: undefined });
      if (transferTo(net, member, toId)) return void reply({ value: undefined });
      if (net.world.clock.nowMs() < deadlineMs) return member.process.later(heartbeatMs, attempt);
      leading.transferTo = null;
      reply(
        new EtcdError('deadline', 'etcdserver: request timed out, leader transfer took too long'),
      );
    };
    attempt();
  };
}

/** The simulated duration of a defragmentation, regardless of database size. */
const defragmentDurationMs = 500;

/** Releases free space. Unlike a real member, this one keeps serving meanwhile. */
export function defragment(_: RaftNetwork, member: RaftMember, reply: Reply<void>): void {
  member.isDefragmenting = true;
  member.process.later(defragmentDurationMs, () => {
    member.isDefragmenting = false;
    member.defragment();
    reply({ value: undefined });
  });
}

function notLeader(): EtcdError {
  return new EtcdError('not-leader', 'etcdserver: not leader');
}
