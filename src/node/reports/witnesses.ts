import type { NodeContext } from '../../../machines/context.ts';
import type { Peer } from '../../../machines/facts.ts';
import { peersReportingQuorum } from '../../../machines/local-member/status.ts';
import { isNodeOfMember, quorumOf, votersOf } from '../../../machines/quorum.ts';

/**
 * S24: returns the nodes that report quorum without this node, if that is plausible. Gossip keeps a
 * node's last announcement for seconds after its death, so the reports are ignored if too few
 * voters are reachable to form a quorum.
 */
export function plausiblePeersWithQuorum(context: NodeContext): readonly Peer[] {
  const { observation, peers, identity } = context;
  const voters = votersOf(observation?.members ?? []);
  const reachable = voters.filter(
    (voter) =>
      voter.id !== identity.memberId &&
      (observation?.statuses[voter.id] !== undefined ||
        peers.some((peer) => peer.liveness === 'alive' && isNodeOfMember(peer, voter))),
  );
  const isPlausible = voters.length === 0 || reachable.length >= quorumOf(voters.length);
  return isPlausible ? peersReportingQuorum(context) : [];
}
