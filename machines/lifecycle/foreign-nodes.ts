import type { ClusterAnswer, ClusterId, Identity, Peer } from '../facts.ts';
import { type Ancestry, descentOf, haveCommonOrigin, mayConflict } from './ancestry.ts';
import { isRebuiltFrom } from './decide-restore.ts';
import type { LifecycleFacts } from './lifecycle-facts.ts';

/** A node's cluster and that cluster's ancestry. Null means none, or unknown. */
export interface ClusterAffiliation extends Ancestry {
  readonly clusterId: ClusterId | null;
}

/**
 * S22: tells whether a peer is known to belong to an unrelated cluster: it is not ours, and neither
 * descends from the other. Clusters that share a gossip network must not affect each other. A peer
 * that may be one of ours is not foreign (S1).
 */
export function isForeignNode(peer: Peer, own: ClusterAffiliation): boolean {
  if (own.clusterId === null || peer.clusterId === null || peer.plan !== null) return false;
  if (peer.clusterId === own.clusterId || peer.lineage === null) return false;
  return peer.lineage !== own.lineage && !mayConflict(peer, own);
}

/** Returns the cluster that a node remembers or, if it remembers none, the one that answers it. */
export function affiliationOf({
  identity,
  answer,
}: {
  readonly identity: Identity;
  readonly answer: ClusterAnswer;
}): ClusterAffiliation {
  if (identity.clusterId !== null || answer.kind !== 'answers') {
    return { clusterId: identity.clusterId, ...descentOf(identity) };
  }
  const { clusterId, record } = answer;
  return { clusterId, ...descentOf(record ?? { lineage: null }) };
}

/**
 * S22: returns the answer if it applies to this node, or else `silent`.
 * - An unrelated cluster never applies.
 * - A cluster that was restored from ours (S15) does not apply while ours has quorum. It is then a
 * copy (S33), unless it was found to have replaced ours.
 * - Any other cluster of the same origin, such as a manually restored copy, applies only to a node
 * without data, and only while no live node of our lineage has data.
 * - A cluster without quorum does not apply while ours has quorum.
 */
export function applicableAnswer({
  answer,
  data,
  identity,
  peers,
  successor,
}: Pick<LifecycleFacts, 'answer' | 'data' | 'identity' | 'peers' | 'successor'>): ClusterAnswer {
  const clusterPeers = peers.filter(
    ({ liveness, lineage }) => liveness === 'alive' && lineage === identity.lineage,
  );
  const isOursAlive = clusterPeers.some(({ status }) => status === 'running');
  if (answer.kind === 'silent' && answer.heir !== undefined && isOursAlive) {
    const { heir: _, ...noAnswer } = answer;
    return noAnswer;
  }
  if (answer.kind !== 'answers' || identity.clusterId === null) return answer;
  if (answer.clusterId === identity.clusterId) return answer;
  if (answer.clusterId === successor && isRebuiltFrom(identity, answer)) return answer;
  if (isRebuiltFrom(identity, answer)) return isOursAlive ? { kind: 'silent' } : answer;
  const isOursLost = data.kind === 'none' && !clusterPeers.some((peer) => peer.data === 'readable');
  const isOfOurOrigin =
    answer.record !== null && haveCommonOrigin(descentOf(identity), descentOf(answer.record));
  return isOursLost && isOfOurOrigin ? answer : { kind: 'silent' };
}
