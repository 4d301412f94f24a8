import { writerIsKept } from '../../../machines/backup/writer.ts';
import {
  isAdmittedLearner,
  ownStatus,
  quorumIsHeld,
} from '../../../machines/local-member/status.ts';
import { lacksEntries, problemOf } from '../../../machines/member-health.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import { isNodeOfMember, runsWithQuorum } from '../../../machines/quorum.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';

const fastProbeMs = 200;
const learnerProbeMs = 100;
const idleProbeMs = 2_000;
/** A single-node cluster has no peers that could tell it about a request to grow. */
const singleNodeProbeMs = 1_000;
const degradedProbeMs = 1_000;
/** Nothing waits for an observing e2d, so it should put little load on etcd. */
const observerProbeMs = 1_000;

/** Returns this node's probe interval, given the interval `everyMs` of an active node. */
export function probeIntervalFor(
  { observes }: Pick<NodeConfig, 'observes'>,
  everyMs: number,
): number {
  return observes ? Math.max(everyMs, observerProbeMs) : everyMs;
}

/**
 * Returns the probe interval for the local etcd. It is short for a learner, without quorum, and
 * while peers know of a settings request that this node has not read yet.
 */
export function ownProbeEveryMs(snapshot: NodeSnapshot): number {
  const { context } = snapshot;
  const { identity, peers } = context;
  if (ownStatus(context)?.learner || isAdmittedLearner(context)) return learnerProbeMs;
  const hasSettingsRequest = peers.some(
    ({ lineage, settingsMark }) => lineage === identity.lineage && settingsMark !== undefined,
  );
  const isBehind = hasSettingsRequest && identity.wantedSettings === undefined;
  if (!quorumIsHeld(context) || isBehind) return fastProbeMs;
  // A stand-in keeps the backup, so it must first learn whether there is a new leader to take it.
  const standsBy = snapshot.matches({ active: { running: { backup: 'standingBy' } } });
  if (standsBy && writerIsKept(context)) return fastProbeMs;
  return desiredSizeOf(identity) === 1 ? singleNodeProbeMs : idleProbeMs;
}

/**
 * Returns the probe interval for all members: `healthCheckIntervalMs` while all is healthy, at most
 * a second while anything is wrong or the last probe names a former leader, and less while the
 * local member is a learner.
 */
export function membersProbeEveryMs(
  { context }: NodeSnapshot,
  healthCheckIntervalMs: number,
): number {
  if (ownStatus(context)?.learner || isAdmittedLearner(context)) return learnerProbeMs;
  const { observation, peers, identity } = context;
  // A member without a leader counts too, or status would call it leaderless for too long.
  const hasUnhealthyMember =
    observation?.members.some(({ id }) => !observation.statuses[id]?.leaderId) ?? true;
  const learner = observation?.members.some((member) => member.learner) ?? false;
  const alive = 1 + peers.filter(({ liveness }) => liveness === 'alive').length;
  const own = ownStatus(context);
  const isOutdated = own !== null && observation?.statuses[own.memberId]?.leaderId !== own.leaderId;
  const isDegraded = hasUnhealthyMember || learner || isOutdated || alive < desiredSizeOf(identity);
  return isDegraded || mayHaveProblem(context)
    ? Math.min(degradedProbeMs, healthCheckIntervalMs)
    : healthCheckIntervalMs;
}

/** Under load a follower often lacks entries, so that counts only if its node's reads fail too. */
function mayHaveProblem({ observation, peers }: NodeSnapshot['context']): boolean {
  const { members = [], statuses = {} } = observation ?? {};
  const failing = peers.filter((peer) => peer.liveness === 'alive' && !runsWithQuorum(peer));
  return members.some((member) => {
    const status = statuses[member.id];
    if (status === undefined) return false;
    if (status.unappliedMs !== undefined || status.lowerRevisionProbes !== undefined) return true;
    if (status.stalledMs !== undefined || problemOf(member, statuses) !== null) return true;
    return failing.some((peer) => isNodeOfMember(peer, member)) && lacksEntries(status, statuses);
  });
}

/**
 * Returns the client URLs for answering an operator's query: our own first, then those of running
 * peers, because a standby node has no etcd.
 */
export function knownClientUrls({ context }: Pick<NodeSnapshot, 'context'>): readonly string[] {
  const running = context.peers.filter(runsWithQuorum).map(({ clientUrl }) => clientUrl);
  return [context.settings.clientUrl, ...running];
}

/**
 * Returns the client URLs to read the member list from, in order. That is our own, except that a
 * learner may not list members and uses those of the running peers.
 */
export function memberListUrls({ context }: NodeSnapshot): readonly string[] {
  const { settings, peers } = context;
  if (!ownStatus(context)?.learner && !isAdmittedLearner(context)) return [settings.clientUrl];
  const running = peers.filter(runsWithQuorum).map(({ clientUrl }) => clientUrl);
  return running.length > 0 ? running : [settings.clientUrl];
}
