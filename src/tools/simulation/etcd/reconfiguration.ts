import type { MemberId } from '../../../../machines/facts.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { notFound } from './cluster-config.ts';
import { lastIndex } from './disk.ts';
import type { RaftMember } from './member.ts';
import type { RaftNetwork } from './network.ts';
import { connectedForMs } from './timing.ts';

/** The fraction of the leader's log that a learner needs before it can be promoted. */
const promotionThreshold = 0.9;

/**
 * Returns the error with which a member rejects an addition, as etcd does with
 * `--strict-reconfig-check`. Returns null if the addition is allowed.
 */
export function checkAddition(
  net: RaftNetwork,
  member: RaftMember,
  kind: 'add' | 'addLearner',
): EtcdError | null {
  const { voters } = member.config;
  if (kind === 'add' && !isStartedQuorum(startedVoterCount(member), voters.length + 1, true)) {
    return notEnoughStarted();
  }
  const connected = connectedVoters(net, member);
  return connected < voters.length ? unhealthy() : null;
}

export function checkRemoval(net: RaftNetwork, member: RaftMember, id: MemberId): EtcdError | null {
  const { config } = member;
  if (config.member(id)?.learner) return null;
  const remaining = config.voters.filter((voter) => voter.id !== id);
  const remainingStarted = remaining.filter(({ name }) => name !== '').length;
  if (!isStartedQuorum(remainingStarted, remaining.length, false)) return notEnoughStarted();
  // A member that is already down is not part of the active quorum.
  if (id !== member.id && net.connectedMs(member, id) === 0) return null;
  const { length } = config.voters;
  const active = connectedVoters(net, member);
  return active - 1 < 1 + Math.floor((length - 1) / 2) ? unhealthy() : null;
}

/**
 * Returns the error with which the leader rejects a promotion, or null. Only the leader knows the
 * learner's progress.
 */
export function checkPromotion(leader: RaftMember, id: MemberId): EtcdError | null {
  const { config, leading, data } = leader;
  const progress = id === leader.id ? lastIndex(data) : leading?.progress.get(id)?.match;
  if (config.member(id) === undefined || progress === undefined) return notFound();
  if (progress < lastIndex(data) * promotionThreshold) {
    const message = 'can only promote a learner member which is in sync with leader';
    return new EtcdError('learner-not-ready', `etcdserver: ${message}`);
  }
  const isReady = isStartedQuorum(startedVoterCount(leader) + 1, config.voters.length + 1, false);
  return isReady ? null : notEnoughStarted();
}

function startedVoterCount({ config }: RaftMember): number {
  return config.voters.filter(({ name }) => name !== '').length;
}

/**
 * Checks whether the started voters form a quorum. Adding a second voter to a single one is always
 * allowed, because that is how a restored cluster grows.
 */
function isStartedQuorum(startedVoters: number, voters: number, growing: boolean): boolean {
  if (growing && startedVoters === 1 && voters === 2) return true;
  return startedVoters >= Math.floor(voters / 2) + 1;
}

function connectedVoters(net: RaftNetwork, member: RaftMember): number {
  const connected = (id: MemberId) =>
    id === member.id || net.connectedMs(member, id) >= connectedForMs;
  return member.config.voters.filter(({ id }) => connected(id)).length;
}

function notEnoughStarted(): EtcdError {
  const message = 're-configuration failed due to not enough started members';
  return new EtcdError('unhealthy-cluster', `etcdserver: ${message}`);
}

function unhealthy(): EtcdError {
  return new EtcdError('unhealthy-cluster', 'etcdserver: unhealthy cluster');
}
