import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Command } from './commands.ts';
import type { Outcome, RaftMember } from './member.ts';
import type { RaftNetwork } from './network.ts';
import { acceptsProposal, append } from './replication.ts';

interface Proposal {
  readonly command: Command;
  /** Called when the proposing member applies the entry, which may never happen. */
  readonly done: (outcome: Outcome) => void;
}

/**
 * Proposes a command through a member, which forwards it to its leader. As in etcd, a proposal that
 * is lost or that the leader drops is never answered.
 */
export function propose(net: RaftNetwork, member: RaftMember, { command, done }: Proposal): void {
  const proposalId = net.nextProposalId();
  member.awaitProposal(proposalId, done);
  const deliver = (leader: RaftMember) =>
    handleProposal(net, { leader, member, command, proposalId });
  if (member.isLeader) return void deliver(member);
  const leader = member.leaderId === null ? null : net.find(member.leaderId);
  if (leader === null || !net.linked(member, leader)) return;
  net.world.clock.setTimeout(
    () => {
      if (leader.process.isActive && net.world.reaches(member.host, leader.host)) deliver(leader);
    },
    net.world.latencyMs(member.host, leader.host),
  );
}

interface ReceivedProposal {
  readonly leader: RaftMember;
  readonly member: RaftMember;
  readonly command: Command;
  readonly proposalId: number;
}

function handleProposal(
  net: RaftNetwork,
  { leader, member, command, proposalId }: ReceivedProposal,
): void {
  if (!acceptsProposal(leader, command)) return;
  const refusal = command.kind === 'config' ? leader.config.refusalOf(command.change) : null;
  if (refusal !== null) {
    const answer = () => member.settleProposal(proposalId, refusal);
    member.process.later(net.world.latencyMs(leader.host, member.host), answer);
    return;
  }
  const { leading } = leader;
  const write = () => {
    if (leader.leading === leading && acceptsProposal(leader, command)) {
      append(net, leader, { command, proposalId });
    }
  };
  const delayMs = leader.disk.fsyncDelayMs;
  if (delayMs > 0) leader.process.later(delayMs, write);
  else write();
}

/** Returns the error of a member without a leader, which rejects anything that needs quorum. */
export function noLeader(): EtcdError {
  return new EtcdError('no-leader', 'etcdserver: no leader');
}
