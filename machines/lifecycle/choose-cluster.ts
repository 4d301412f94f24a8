import { sayOn } from '../advice/render.ts';
import { machine } from '../advice/wording.ts';
import type { ClusterId, ClusterRecord, Identity, Member } from '../facts.ts';
import { fitsSize } from '../membership/size.ts';
import { memberAt, runsWithQuorum } from '../quorum.ts';
import { runCommand, takeAction } from '../remedy.ts';
import { type Ancestry, descentOf, haveCommonOrigin } from './ancestry.ts';
import { isRebuiltFrom } from './decide-restore.ts';
import type { Decision } from './decision.ts';
import { isForeignNode } from './foreign-nodes.ts';
import { cite, type LifecycleFacts, lostMemberOf, namesOf } from './lifecycle-facts.ts';

/** A node that is looking for its cluster. */
export type ClusterQuery = Ancestry &
  Pick<Identity, 'clusterId' | 'peerUrl' | 'requiredSize'> & {
    /** See `LifecycleFacts.successor`. Absent if there is none. */
    readonly successor?: ClusterId;
  };

/** A cluster that answered. */
export interface SeenCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
  readonly record: ClusterRecord | null;
}

/**
 * S22: finds this node's cluster among those that answered. A former member belongs to its own
 * cluster or to a descendant of it, or else to one of the same origin. A new node belongs to the
 * cluster that lists its address, or else to the only cluster of its size. An empty result means
 * that none matches, and several results mean that the choice is ambiguous.
 */
export function chooseCluster<Seen extends SeenCluster>(
  seen: readonly Seen[],
  query: ClusterQuery,
): readonly Seen[] {
  if (query.clusterId !== null) {
    const sameCluster = seen.filter(({ clusterId }) => clusterId === query.clusterId);
    const successors = seen.filter((one) => isRebuiltFrom(query, one));
    const replacement = successors.filter(({ clusterId }) => clusterId === query.successor);
    const chosen = firstNonEmpty(replacement, sameCluster, successors).slice(0, 1);
    // A node that lost its data may join a cluster of the same origin, but never an unrelated one.
    return firstNonEmpty(
      chosen,
      seen.filter(({ record }) => record !== null && haveCommonOrigin(query, descentOf(record))),
    );
  }
  const listingUs = seen.filter(({ members }) => memberAt(members, query.peerUrl) !== undefined);
  const matchingSize = seen.filter(
    ({ record }) => record === null || fitsSize(record, query.requiredSize),
  );
  return firstNonEmpty(listingUs, matchingSize, seen);
}

/**
 * S22: tells whether a new node may belong to a cluster other than the only one that answered.
 * `unresponsive` lists the clusters that serve according to gossip but have not answered. One slow
 * answer must not decide which cluster the node joins.
 */
export function mayBelongToOtherCluster(
  { members }: SeenCluster,
  { clusterId, peerUrl }: ClusterQuery,
  unresponsive: readonly ClusterId[],
): boolean {
  return clusterId === null && unresponsive.length > 0 && memberAt(members, peerUrl) === undefined;
}

/** S22: a new node waits until every cluster that it may belong to has answered. */
export function waitForAllClusters(facts: LifecycleFacts): Decision | null {
  const { answer, peers } = facts;
  const candidate = answer.kind === 'silent' ? answer.candidate : undefined;
  if (candidate === undefined) return null;
  const others = peers
    .filter(runsWithQuorum)
    .filter(({ clusterId }) => clusterId !== null && clusterId !== candidate);
  if (others.length === 0) return null;
  return {
    kind: 'wait',
    rule: 'S22',
    reason:
      `this node may belong to cluster ${candidate} or to the cluster of ${namesOf(others)}. ` +
      'Waiting for the second cluster to answer',
    remedies: [
      takeAction('change-flags', 'If it never answers, give each cluster its own gossip key.'),
    ],
    facts: cite(facts, { candidate }),
  };
}

/**
 * S22: a former member of another cluster joins no cluster while its own lacks quorum and gossip
 * still shows one of its nodes with data. The exception is a cluster of the same origin, which may
 * have replaced it.
 */
export function waitForOwnCluster(
  facts: LifecycleFacts,
  { clusterId, record }: SeenCluster,
): Decision | null {
  const { data, identity, peers } = facts;
  const lost = lostMemberOf(data);
  if (lost === undefined || lost.clusterId === clusterId || identity.clusterId !== null)
    return null;
  const answering = { clusterId, ...descentOf(record ?? { lineage: null }) };
  const clusterPeers = peers
    .filter((peer) => peer.clusterId === lost.clusterId)
    // The peer's plan, such as a rebuild, is ignored.
    .filter((peer) => isForeignNode({ ...peer, plan: null }, answering));
  const peersWithData = clusterPeers.filter(
    (peer) => peer.data === 'readable' && !peer.wasRemoved && !peer.mayBeCopy,
  );
  // If that cluster has quorum, it was probed too and has no vacancy for this node.
  if (peersWithData.length === 0 || clusterPeers.some(runsWithQuorum)) return null;
  const names = namesOf(peersWithData);
  const say = sayOn(facts.platform);
  return {
    kind: 'wait',
    rule: 'S22',
    reason: say`cluster ${clusterId} is reachable, but this ${machine} was last a member of cluster ${lost.clusterId}. Waiting for that cluster, which has no quorum but still has data on ${names}`,
    remedies: [
      takeAction('start-members', 'Start the members of that cluster that are down.'),
      runCommand(['recover'], {
        when: 'If its quorum does not return',
        on: peersWithData.map(({ name }) => name),
      }),
      takeAction('fix-cause', `To join the other cluster instead, remove ${lost.rememberedIn}.`),
    ],
    // `mates` names the peers from this node's own cluster. Event logs record the key.
    facts: cite(facts, { mates: names }),
  };
}

function firstNonEmpty<T>(...lists: readonly (readonly T[])[]): readonly T[] {
  return lists.find((list) => list.length > 0) ?? [];
}
