import { changeLogIsEnabled } from '../backup/change-log.ts';
import { storeChangesRequest } from '../backup/continuous-backup.ts';
import { backupAwaitsRegistration, isBackedUp, servedLineage } from '../backup/lifetime.ts';
import { type ClusterView, clusterView } from '../context.ts';
import type { HostCheck } from '../disk-facts.ts';
import type { NodeEffects, NodeObservers } from '../effects.ts';
import type { Peer } from '../facts.ts';
import {
  etcdIsNotRunning,
  firstLaunchNeverServed,
  isSettled,
  isVoter,
} from '../local-member/status.ts';
import type { OwnProbe } from '../probe-facts.ts';
import { isNodeOfMember, quorumOf, votersOf, workingVoters } from '../quorum.ts';
import { type ContextOf, defineContext } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';

export const shutdownContext = defineContext({
  publishes: {},
  privateFields: { isClusterDown: false as boolean, quorumProbe: null as OwnProbe | null },
  reads: [
    ...clusterView,
    'data',
    'pid',
    'adoptedPid',
    'hasServed',
    'launch',
    'path',
    'planStep',
    'backup',
    'changes',
  ],
});

type ShutdownContext = ContextOf<typeof shutdownContext>;

/**
 * Stopping this node's etcd leaves the cluster without quorum, and no snapshot can be taken after
 * that. Members whose e2d is also stopping do not count.
 */
export function stopEndsQuorum(context: ClusterView): boolean {
  const { settings, observation, peers } = context;
  if (settings.snapshots === null || settings.keepEtcdOnExit || !isSettled(context)) return false;
  const { members, statuses } = observation ?? { members: [], statuses: {} };
  const leaving = [settings, ...peers.filter(({ status }) => status === 'stopping')];
  const staying = workingVoters(members, statuses).filter(
    (member) => !leaving.some((node) => isNodeOfMember(node, member)),
  );
  return staying.length < quorumOf(votersOf(members).length);
}

/** S30: a new cluster accepts writes before this node has registered in it. */
export function stopMustRegister(context: ClusterView<'pid' | 'adoptedPid'>): boolean {
  const stopsEtcd = !context.settings.keepEtcdOnExit && !etcdIsNotRunning(context);
  return stopsEtcd && backupAwaitsRegistration(context);
}

export function probeShowsQuorum(context: ShutdownContext, probe: OwnProbe): boolean {
  return isVoter({ ...context, probe });
}

export function recordQuorumProbe(_: ShutdownContext, quorumProbe: OwnProbe) {
  return { quorumProbe };
}

/** The member chart has stopped and cleared its probe, so this chart's own probe replaces it. */
export function withQuorumProbe(context: ShutdownContext): ClusterView {
  return { ...context, probe: context.quorumProbe };
}

function etcdHasServed({ hasServed, quorumProbe }: ShutdownContext): boolean {
  return hasServed || quorumProbe !== null;
}

export function etcdIsKeptOnExit({ settings }: ShutdownContext): boolean {
  return settings.keepEtcdOnExit;
}

/** Starting the node with this setting counts as a request to remove its member (S25). */
export function memberLeavesOnExit({ settings }: ShutdownContext): boolean {
  return settings.leavesOnExit === true;
}

/** A plan's launch is being written to disk and may already be there, but etcd has not started. */
export function launchIsBeingPinned(context: ShutdownContext): boolean {
  const { identity, planStep } = context;
  const isBound = identity.plan !== null && identity.plan.stage !== 'launched';
  return isBound && planStep?.kind === 'launch' && etcdIsNotRunning(context);
}

export function launchNeverServed(context: ShutdownContext): boolean {
  return firstLaunchNeverServed(context) || launchIsBeingPinned(context);
}

export function nothingIsWritten(_: ShutdownContext, { data }: HostCheck): boolean {
  return data.kind === 'none';
}

/**
 * Every node completes the change log when it stops. It cannot know whether the node that writes
 * the log is stopping too, or is in the middle of a takeover.
 */
export function changesNeedFlush(context: ShutdownContext): boolean {
  const isMember = etcdHasServed(context) && servedLineage(context.identity) !== null;
  return context.changes?.followed !== undefined || (isMember && changeLogIsEnabled(context));
}

export function lastChangesRequest(context: ShutdownContext): NodeEffects['storeChanges']['input'] {
  const { lineage } = context.identity;
  return {
    ...storeChangesRequest(context),
    areLast: true,
    ...(context.changes?.followed === undefined && lineage !== null && { lineage }),
    ...because('S6', 'this node is stopping, and all other nodes may be stopping too'),
  };
}

export function departureRequest({ identity }: ShutdownContext): EffectInput<'leaveCluster'> {
  return {
    name: identity.name,
    ...because('S25', 'this node was started with --on-exit=leave'),
  };
}

/**
 * A member reports its stop only if its etcd served until now, and if every other node of the
 * cluster would claim the shutdown record before it starts again (S29).
 */
export function stopIsToBeReported(context: ShutdownContext): boolean {
  const { settings, identity, pid } = context;
  const isMember = identity.lineage !== null && identity.plan === null;
  if (settings.snapshots === null || !isMember || pid === null) return false;
  return etcdHasServed(context) && peersWithoutClaim(context).length === 0;
}

export function recordStopReport(_: ShutdownContext, { isDown }: { readonly isDown: boolean }) {
  return { isClusterDown: isDown };
}

export function clusterIsDown({ isClusterDown }: ShutdownContext): boolean {
  return isClusterDown;
}

/** S30: the etcd that has just stopped may have acknowledged writes that the backup lacks. */
export function backupIsUnfinished(context: ShutdownContext): boolean {
  // Clients may reach etcd before the first probe does.
  const mayHaveServed = context.hasServed || !etcdIsNotRunning(context);
  return isBackedUp(context) && context.data.kind === 'readable' && mayHaveServed;
}

export function keptEtcdNeedsFlush(context: ShutdownContext): boolean {
  return etcdIsKeptOnExit(context) && !etcdIsNotRunning(context) && changesNeedFlush(context);
}

/** Returns the nodes of this cluster that would restart without claiming the shutdown record. */
export function peersWithoutClaim({
  identity: { clusterId },
  peers,
}: ClusterView): readonly Peer[] {
  return peers.filter(
    (peer) => clusterId !== null && peer.clusterId === clusterId && !peer.claimsShutdown,
  );
}

export function stopReportRequest({ identity, peers }: ShutdownContext): EffectInput<'reportStop'> {
  const { lineage, clusterId } = identity;
  return {
    lineage: lineage ?? '',
    clusterId,
    endpoints: peers.filter((peer) => peer.clusterId === clusterId).map((peer) => peer.clientUrl),
    ...because('S29', 'the other members may be stopping too'),
  };
}

export function shutdownRecordRequest(context: ShutdownContext): EffectInput<'recordShutdown'> {
  return {
    lineage: context.identity.lineage ?? '',
    ...because('S29', 'the cluster has stopped, and new machines may have to restore it'),
  };
}

export function shutdownClaimRequest({ identity }: ClusterView): NodeObservers['claimShutdown'] {
  return {
    lineage: identity.lineage ?? '',
    memberId: identity.memberId ?? '',
    ...because('S29', 'new machines must not restore a cluster that is running again'),
  };
}
