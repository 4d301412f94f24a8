import type { NodeContext } from '../../../machines/context.ts';
import type { Peer } from '../../../machines/facts.ts';
import { quorumWitnesses } from '../../../machines/member/status.ts';
import { isBeside, quorumOf, votersOf } from '../../../machines/quorum.ts';

/**
 * S24: returns the nodes that say that the cluster has quorum without us, as far as that can be
 * true. Gossip repeats the last word of a node for seconds after its death, and too few voters that
 * are heard at all can have none.
 */
export function witnessesNow(context: NodeContext): readonly Peer[] {
  const { observation, peers, identity } = context;
  const voters = votersOf(observation?.members ?? []);
  const heard = voters.filter(
    (voter) =>
      voter.id !== identity.memberId &&
      (observation?.statuses[voter.id] !== undefined ||
        peers.some((peer) => peer.liveness === 'alive' && isBeside(peer, voter))),
  );
  const mayBeTrue = voters.length === 0 || heard.length >= quorumOf(voters.length);
  return mayBeTrue ? quorumWitnesses(context) : [];
}
