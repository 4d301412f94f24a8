import type { OwnData } from '../disk-facts.ts';
import type { Identity, Peer, Successor } from '../facts.ts';
import { descendsFrom, descendsFromAny, descentOf } from '../lifecycle/ancestry.ts';

export interface SuccessorFacts {
  readonly identity: Identity;
  readonly data: OwnData;
  readonly peers: readonly Peer[];
}

/**
 * S15: returns the cluster that replaced the one that this node's data belongs to, or null if none
 * is known. An old disk knows only its own cluster. But the machine remembers which cluster it was
 * in last, and peers with newer data announce theirs, or did so earlier.
 */
export function successorKnown({ identity, data, peers }: SuccessorFacts): Successor | null {
  const own = descentOf(identity);
  const alive = peers.filter(({ liveness }) => liveness === 'alive');
  const lastClusterId = data.kind === 'readable' ? data.ranLast?.clusterId : undefined;
  if (lastClusterId !== undefined && lastClusterId !== identity.clusterId) {
    const clusterPeer = alive.find(({ clusterId }) => clusterId === lastClusterId);
    return { clusterId: lastClusterId, lineage: clusterPeer?.lineage ?? null };
  }
  const successorPeer = alive
    .filter(({ clusterId }) => clusterId !== null && clusterId !== identity.clusterId)
    .find((peer) => descendsFrom(peer, own) && !descendsFromAny(peer, identity.withstood ?? []));
  if (!successorPeer?.clusterId) return identity.supersededBy ?? null;
  return { clusterId: successorPeer.clusterId, lineage: successorPeer.lineage };
}
