import type { ClusterView, NodeContext } from '../context.ts';
import type { Identity, Member, MemberStatus, Peer } from '../facts.ts';
import { isBoundToGoBack } from '../lifecycle/going-back.ts';
import { rivalsOf } from '../lifecycle/succession.ts';
import { isSteward } from '../membership/steward.ts';
import type { SeenPause } from '../pause-facts.ts';
import { committedIndex, isListedAt, runsWithQuorum } from '../quorum.ts';

export function ownStatus({ probe }: Pick<NodeContext, 'probe'>): MemberStatus | null {
  const status = probe?.status;
  return status && 'memberId' in status ? status : null;
}

/**
 * Returns the pause of our cluster; null while it is not paused. S1: without a read through the
 * quorum that is not known, and undefined.
 */
export function pauseSeen({ probe }: Pick<NodeContext, 'probe'>): SeenPause | null | undefined {
  const isKnown = probe?.linearizable === 'ok' && !probe.pauseIsHidden;
  return isKnown ? (probe.pause ?? null) : undefined;
}

export function etcdServes(context: ClusterView): boolean {
  return ownStatus(context) !== null && context.probe?.serializable === 'ok';
}

/** Our own member, as it was last listed. */
export function ownMember(context: ClusterView): Member | undefined {
  const memberId = ownStatus(context)?.memberId;
  return context.observation?.members.find(({ id }) => id === memberId);
}

/**
 * Tells whether our etcd has quorum. A learner may not serve linearizable reads: for a learner it
 * is enough to follow a leader.
 */
export function quorumIsHeld(context: ClusterView): boolean {
  const status = ownStatus(context);
  if (status?.learner) return status.leaderId !== null;
  return context.probe?.linearizable === 'ok';
}

export function quorumIsLost(context: ClusterView): boolean {
  return context.probe !== null && !quorumIsHeld(context);
}

/**
 * Returns the peers that say that the cluster has quorum while our own etcd has none. A node says
 * that it runs for as long as it reads through quorum.
 */
export function quorumWitnesses(context: ClusterView): readonly Peer[] {
  return quorumIsHeld(context) ? [] : nodesWithQuorum(context);
}

/** Returns the other nodes of the cluster that say that they have quorum, by name. */
export function nodesWithQuorum(context: ClusterView): readonly Peer[] {
  const { clusterId } = context.identity;
  return context.peers
    .filter(runsWithQuorum)
    .filter((peer) => clusterId === null || peer.clusterId === clusterId)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export function isLearner(context: ClusterView): boolean {
  return ownStatus(context)?.learner === true;
}

export function isVoter(context: ClusterView): boolean {
  return ownStatus(context)?.learner === false && quorumIsHeld(context);
}

/** A voter whose identity says what its etcd says, and that no plan binds any more. */
export function isSettled(context: ClusterView): boolean {
  const { identity } = context;
  const status = ownStatus(context);
  return (
    status !== null &&
    isVoter(context) &&
    (identity.plan === null || isBoundToGoBack(identity)) &&
    identity.lineage !== null &&
    // Ours serves after all: that another one took its place is forgotten (S15).
    identity.supersededBy === undefined &&
    identity.memberId === status.memberId &&
    identity.clusterId === status.clusterId &&
    !hasEnded(identity)
  );
}

/** What this node ordered of its member when it ended is to be taken back: it runs again. */
export function hasEnded({ leaving = [], memberId }: Identity): boolean {
  return leaving.some(({ id, isEnding }) => isEnding === true && id === memberId);
}

/**
 * The others look for our member where it is not, and it may be listed anew: it is alone, or has
 * another address now. Several members that were always listed otherwise find one another, and stay
 * as they are.
 */
export function isMisplaced({ identity, observation, settings }: ClusterView): boolean {
  const members = observation?.members ?? [];
  const own = members.find(({ id }) => id === identity.memberId);
  const mayMove = members.length === 1 || identity.movedFrom !== undefined;
  return mayMove && own !== undefined && !isListedAt(own, settings.peerUrl);
}

/** Returns the number of entries that our log lacks by the leader's account, or null. */
export function ownLogLag({ observation, identity }: ClusterView): number | null {
  const match = observation?.progress?.match[identity.memberId ?? ''];
  return match === undefined || !observation?.progress ? null : observation.progress.commit - match;
}

/** Returns the number of entries that our member is behind its leader; null if not known. */
export function ownLag(context: Pick<NodeContext, 'observation' | 'probe'>): number | null {
  const { observation } = context;
  const ownId = ownStatus(context)?.memberId;
  if (!observation || ownId === undefined) return null;
  const own = observation.statuses[ownId];
  const committed = committedIndex(observation.statuses);
  return own && committed !== undefined ? committed - own.raftAppliedIndex : null;
}

/** The code of the fault that stands for all that an etcd of another cluster says. */
export const foreignCluster = 'foreign-cluster';

/** The etcd at our own address is of another cluster than the identity says. */
export function clusterIsForeign({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe !== null && 'code' in probe.status && probe.status.code === foreignCluster;
}

/** Tells whether the whole cluster's duties are this node's. Only `peers` could take them over. */
export function isResponsibleNode(context: ClusterView, peers = context.peers): boolean {
  const { observation, identity } = context;
  const status = ownStatus(context);
  if (status === null || status.learner || !quorumIsHeld(context)) return false;
  const { memberId, leaderId } = status;
  if (observation === null) return leaderId === memberId;
  const own = { name: identity.name, memberId };
  return isSteward({ own, leaderId, members: observation.members, peers });
}

/**
 * Nodes of a rival cluster are alive. Our own members must be known too: the rival is then looked
 * for at their addresses.
 */
export function rivalsAreAlive(context: ClusterView): boolean {
  return context.observation !== null && rivalsOf(context).length > 0;
}

export function etcdIsNotRunning({
  pid,
  adoptedPid,
}: Pick<NodeContext, 'pid' | 'adoptedPid'>): boolean {
  return pid === null && adoptedPid === null;
}

/** etcd was last started to begin the cluster of a plan, and nobody has ever heard from it. */
export function firstLaunchNeverServed({
  identity,
  launch,
  hasServed,
}: Pick<NodeContext, 'identity' | 'launch' | 'hasServed'>): boolean {
  const isFirst = identity.plan?.stage === 'launched' && launch?.clusterState === 'new';
  return isFirst && !hasServed;
}

/** The cluster has added us as a learner, and nothing has come of it yet. */
export function isAdmittedLearner({
  lastChange,
  identity,
  probe,
}: ClusterView<'lastChange'>): boolean {
  if (lastChange?.kind !== 'done' || ownStatus({ probe })?.learner === false) return false;
  return lastChange.members.some(({ id, learner }) => learner && id === identity.memberId);
}
