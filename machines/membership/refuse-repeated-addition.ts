import type { ClusterDesiredState } from '../desired-state.ts';
import type { Peer } from '../facts.ts';
import { isNodeOfMember } from '../quorum.ts';
import { advise, takeAction } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import type { ClusterEvidence } from './evidence.ts';
import { desiredSizeOf, isMeantFor } from './size.ts';

/**
 * The hourly cap on additions of one node that never reach promotion. A learner does not affect
 * quorum, so the operator's cap on removals does not apply to additions.
 */
const maxFailedAdditionsPerHour = 12;

/** S14: a node that is added repeatedly and never becomes a voter needs an operator. */
export function refuseRepeatedAddition(
  peerUrl: string,
  { unfinishedAdditions }: Pick<ClusterEvidence, 'unfinishedAdditions'>,
): Refusal | null {
  const failed = unfinishedAdditions.filter((url) => url === peerUrl).length;
  if (failed < maxFailedAdditionsPerHour) return null;
  return {
    rule: 'S14',
    sentence:
      `${peerUrl} was added ${failed} times in the last hour and never became a voter (the ` +
      `limit is ${maxFailedAdditionsPerHour})`,
    ...advise(
      takeAction(
        'fix-cause',
        'Check the log of that node to see why its etcd stops. It is added again in an hour.',
      ),
    ),
  };
}

/**
 * S13: a cluster of two tolerates no failure. So a single member that should grow waits until two
 * more nodes are present, and then passes through that size quickly.
 */
export function refuseTwoMemberCluster(
  peerUrl: string,
  { members, peers, ...size }: ClusterDesiredState & Pick<ClusterEvidence, 'members' | 'peers'>,
): Refusal | null {
  if (members.length > 1 || size.requiredSize > 1 || desiredSizeOf(size) === 2) return null;
  // The third node may be trying to join at the same time, and is then briefly not a spare.
  const isThird = (peer: Peer) =>
    peer.liveness === 'alive' &&
    (peer.status === 'surveying' || peer.status === 'starting') &&
    peer.peerUrl !== peerUrl &&
    isMeantFor(peer, size) &&
    !members.some((member) => isNodeOfMember(peer, member));
  if (peers.some(isThird)) return null;
  return {
    rule: 'S13',
    sentence:
      'waiting for a third node before growing, because a two-member cluster stops if either ' +
      'member fails',
    ...advise(
      takeAction('start-members', [{ action: 'start-missing', nodes: 'e2d on a third machine' }]),
    ),
  };
}
