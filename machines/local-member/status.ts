import type { ClusterView, NodeContext } from '../context.ts';
import type { Identity, Member, MemberStatus, Peer } from '../facts.ts';
import { isBoundByRollback } from '../lifecycle/rollback.ts';
import { isManagingNode } from '../membership/managing-node.ts';
import type { SeenPause } from '../pause-facts.ts';
import { committedIndex, isListedAt, runsWithQuorum } from '../quorum.ts';

export function ownStatus({ probe }: Pick<NodeContext, 'probe'>): MemberStatus | null {
  const status = probe?.status;
  return status && 'memberId' in status ? status : null;
}

/**
 * Returns the cluster's pause, or null if it is not paused. Returns undefined without a
 * linearizable read, because the pause is then unknown (S1).
 */
export function observedPause({ probe }: Pick<NodeContext, 'probe'>): SeenPause | null | undefined {
  const isKnown = probe?.linearizable === 'ok' && !probe.pauseIsHidden;
  return isKnown ? (probe.pause ?? null) : undefined;
}

export function etcdServes(context: ClusterView): boolean {
  return ownStatus(context) !== null && context.probe?.serializable === 'ok';
}

/** Returns this node's member from the latest member list. */
export function ownMember(context: ClusterView): Member | undefined {
  const memberId = ownStatus(context)?.memberId;
  return context.observation?.members.find(({ id }) => id === memberId);
}

/**
 * A learner cannot serve linearizable reads, so for a learner it is enough to have a leader. See
 * `learnerIsStranded` for a leader that is lost.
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
 * Returns the peers that report quorum while this node's etcd has none. A node announces that it is
 * running for as long as its linearizable reads succeed.
 */
export function peersReportingQuorum(context: ClusterView): readonly Peer[] {
  return quorumIsHeld(context) ? [] : nodesWithQuorum(context);
}

/** Returns the other nodes of the cluster that report quorum, sorted by name. */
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

/** The member is a voter, its identity matches etcd, and no plan other than a rollback binds it. */
export function isSettled(context: ClusterView): boolean {
  const { identity } = context;
  const status = ownStatus(context);
  return (
    status !== null &&
    isVoter(context) &&
    (identity.plan === null || isBoundByRollback(identity)) &&
    identity.lineage !== null &&
    !identity.awaitsAuth &&
    // This cluster serves after all, so the record that it was replaced must be cleared (S15).
    identity.supersededBy === undefined &&
    identity.memberId === status.memberId &&
    identity.clusterId === status.clusterId &&
    !hasLeaveOnExitRequest(identity)
  );
}

/**
 * This node requested its member's removal when it stopped. It runs again, so the request must be
 * withdrawn.
 */
export function hasLeaveOnExitRequest({ leaving = [], memberId }: Identity): boolean {
  return leaving.some(({ id, isEnding }) => isEnding === true && id === memberId);
}

/**
 * The member is listed at the wrong peer URL, and that may be corrected because it is the only
 * member or has moved. Several members that were always listed under other URLs can reach one
 * another, and are left alone.
 */
export function isMisplaced({ identity, observation, settings }: ClusterView): boolean {
  const members = observation?.members ?? [];
  const listed = members.find(({ id }) => id === identity.memberId);
  const mayMove = members.length === 1 || identity.movedFrom !== undefined;
  return mayMove && listed !== undefined && !isListedAt(listed, settings.peerUrl);
}

/** Returns how many entries this member's log lacks according to the leader, or null. */
export function ownLogLag({ observation, identity }: ClusterView): number | null {
  const match = observation?.progress?.match[identity.memberId ?? ''];
  return match === undefined || !observation?.progress ? null : observation.progress.commit - match;
}

/** Returns how many committed entries this member has not applied yet, or null if unknown. */
export function ownLag(context: Pick<NodeContext, 'observation' | 'probe'>): number | null {
  const { observation } = context;
  const ownId = ownStatus(context)?.memberId;
  if (!observation || ownId === undefined) return null;
  const status = observation.statuses[ownId];
  const committed = committedIndex(observation.statuses);
  return status && committed !== undefined ? committed - status.raftAppliedIndex : null;
}

/** The error code that replaces every answer from an etcd of another cluster. */
export const foreignClusterCode = 'foreign-cluster';

/** The etcd at this node's address belongs to a different cluster than the identity names. */
export function clusterIsForeign({ probe }: Pick<NodeContext, 'probe'>): boolean {
  return probe !== null && 'code' in probe.status && probe.status.code === foreignClusterCode;
}

/** This node performs the cluster-wide duties. Only `peers` count as other candidates. */
export function isResponsibleNode(context: ClusterView, peers = context.peers): boolean {
  const { observation, identity } = context;
  const status = ownStatus(context);
  if (status === null || status.learner || !quorumIsHeld(context)) return false;
  const { memberId, leaderId } = status;
  if (observation === null) return leaderId === memberId;
  const own = { name: identity.name, memberId };
  return isManagingNode({ own, leaderId, members: observation.members, peers });
}

export function etcdIsNotRunning({
  pid,
  adoptedPid,
}: Pick<NodeContext, 'pid' | 'adoptedPid'>): boolean {
  return pid === null && adoptedPid === null;
}

/** etcd was last started to create the cluster of a plan, and has never answered. */
export function firstLaunchNeverServed({
  identity,
  launch,
  hasServed,
}: Pick<NodeContext, 'identity' | 'launch' | 'hasServed'>): boolean {
  const isFirst = identity.plan?.stage === 'launched' && launch?.clusterState === 'new';
  return isFirst && !hasServed;
}

/** The cluster has added this node as a learner, and has not promoted it yet. */
export function isAdmittedLearner({
  lastChange,
  identity,
  probe,
}: ClusterView<'lastChange'>): boolean {
  if (lastChange?.kind !== 'done' || ownStatus({ probe })?.learner === false) return false;
  return lastChange.members.some(({ id, learner }) => learner && id === identity.memberId);
}

/**
 * Returns true if etcd denied e2d's latest probe for lack of credentials. Null if it did not
 * answer.
 */
export function isAccessDenied({ probe }: Pick<NodeContext, 'probe'>): boolean | null {
  return probe?.linearizable === 'ok' ? probe.pauseIsHidden === true : null;
}
