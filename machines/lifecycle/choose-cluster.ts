import type { ClusterId, ClusterRecord, Identity, Member } from '../facts.ts';
import { fitsSize } from '../membership/size.ts';
import { memberAt, runsWithQuorum } from '../quorum.ts';
import { runCommand, takeAction } from '../remedy.ts';
import { type Descent, descentOf, haveOneOrigin } from './ancestry.ts';
import { isRebuiltFrom } from './decide-restore.ts';
import type { Decision } from './decision.ts';
import { cite, type LifecycleFacts, lostMemberOf, namesOf } from './lifecycle-facts.ts';
import { isStranger } from './strangers.ts';

/** A node that looks for its cluster. */
export type Seeker = Descent &
  Pick<Identity, 'clusterId' | 'peerUrl' | 'requiredSize'> & {
    /** As in `LifecycleFacts`; absent where there is none. */
    readonly successor?: ClusterId;
  };

/** A cluster that answered. */
export interface SeenCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
  readonly record: ClusterRecord | null;
}

/**
 * S22: finds this node's cluster among those that answer. A node that was a member belongs to its
 * cluster, or to one that came of it, or else to one of the same origin. A new node belongs where
 * its address is listed, and else to the only cluster of its size. An empty list: none of them;
 * more than one: nobody can tell.
 */
export function chooseCluster<Seen extends SeenCluster>(
  seen: readonly Seen[],
  seeker: Seeker,
): readonly Seen[] {
  if (seeker.clusterId !== null) {
    const own = seen.filter(({ clusterId }) => clusterId === seeker.clusterId);
    const successors = seen.filter((one) => isRebuiltFrom(seeker, one));
    const heir = successors.filter(({ clusterId }) => clusterId === seeker.successor);
    const chosen = firstOf(heir, own, successors).slice(0, 1);
    // Whoever has lost his data may join one of the same origin, and none by chance.
    return firstOf(
      chosen,
      seen.filter(({ record }) => record !== null && haveOneOrigin(seeker, descentOf(record))),
    );
  }
  const listing = seen.filter(({ members }) => memberAt(members, seeker.peerUrl) !== undefined);
  const fitting = seen.filter(
    ({ record }) => record === null || fitsSize(record, seeker.requiredSize),
  );
  return firstOf(listing, fitting, seen);
}

/**
 * S22: tells whether a new node may be of another cluster than the only one that answers: `silent`
 * are those that serve, as their nodes say, and have not answered. One slow answer must not decide.
 */
export function mayBeOfAnother(
  { members }: SeenCluster,
  { clusterId, peerUrl }: Seeker,
  silent: readonly ClusterId[],
): boolean {
  return clusterId === null && silent.length > 0 && memberAt(members, peerUrl) === undefined;
}

/** S22: a new node waits until each cluster that it may be of has answered. */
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
    reason: `cluster ${candidate} answers, but that of ${namesOf(others)} does not yet, and this node may be of either: it waits for an answer`,
    remedies: [
      takeAction('change-flags', 'If it never answers, give each cluster its own gossip key.'),
    ],
    facts: cite(facts, { candidate }),
  };
}

/**
 * S22: a machine that was a member of another cluster joins none while that one is without quorum,
 * and gossip still knows a node of it with data. One of the same origin may have taken its place.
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
  const mates = peers
    .filter((peer) => peer.clusterId === lost.clusterId)
    // Whatever it plans, such as to be rebuilt.
    .filter((peer) => isStranger({ ...peer, plan: null }, answering));
  const holders = mates.filter(
    (peer) => peer.data === 'readable' && !peer.wasRemoved && !peer.mayBeCopy,
  );
  // One that has quorum was asked, too: this node has no place there.
  if (holders.length === 0 || mates.some(runsWithQuorum)) return null;
  const names = namesOf(holders);
  return {
    kind: 'wait',
    rule: 'S22',
    reason: `cluster ${clusterId} answers, but this machine was last a member of cluster ${lost.clusterId}, which is without quorum, with its data on ${names}: it waits for that one`,
    remedies: [
      runCommand(['recover'], {
        when: 'If its quorum does not return',
        on: holders.map(({ name }) => name),
      }),
      takeAction('fix-cause', `To join the other cluster instead, remove ${lost.rememberedIn}.`),
    ],
    facts: cite(facts, { mates: names }),
  };
}

function firstOf<T>(...lists: readonly (readonly T[])[]): readonly T[] {
  return lists.find((list) => list.length > 0) ?? [];
}
