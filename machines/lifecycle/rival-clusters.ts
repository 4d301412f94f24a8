import type { Identity, Peer } from '../facts.ts';
import { runsWithQuorum } from '../quorum.ts';
import { type Ancestry, descendsFrom, descentOf, mayConflict } from './ancestry.ts';

/** The facts about a node's own cluster when it meets another one of the same origin. */
export interface Succession {
  readonly identity: Pick<
    Identity,
    'clusterId' | 'lineage' | 'parentLineage' | 'parent' | 'ancestors'
  >;
  readonly peers: readonly Peer[];
}

/**
 * Finds the peers in another cluster of our origin that has its own quorum. Either it was restored
 * from ours by an operator who assumed that ours was lost, or ours was restored from it. A cluster
 * that an operator built to replace ours counts even without quorum, which may return at any time.
 */
export function rivalsOf({ identity, peers }: Succession): readonly Peer[] {
  const { clusterId } = identity;
  if (clusterId === null) return [];
  const own = descentOf(identity);
  return peers.filter(
    (peer) =>
      peer.liveness === 'alive' &&
      peer.clusterId !== null &&
      peer.clusterId !== clusterId &&
      (peer.status === 'running' ? mayConflict(peer, own) : isReplacementWithoutQuorum(peer, own)),
  );
}

/** A plan is cleared only once its cluster has served. */
function isReplacementWithoutQuorum(peer: Peer, own: Ancestry): boolean {
  const { data, plan, isHeir } = peer;
  return data === 'readable' && plan === null && isHeir === true && descendsFrom(peer, own);
}

/**
 * S15: finds a node of a cluster that was already rebuilt from ours. Of two concurrent requests,
 * the second is ignored.
 */
export function rebuiltElsewhere({ identity, peers }: Succession): Peer | undefined {
  return rivalsOf({ identity, peers })
    .filter(runsWithQuorum)
    .find((peer) => descendsFrom(peer, descentOf(identity)));
}
