import {
  describePauseAuthor,
  describePauseDuration,
} from '../../../machines/membership/refuse-paused.ts';
import { capitalize, joinWithAnd } from '../../../machines/phrases.ts';
import { isSameAddress, runsWithQuorum } from '../../../machines/quorum.ts';
import type { MemberReport, PeerReport, StatusReport } from '../../../machines/status-report.ts';
import { describeUnknown, isUnknown } from '../../../machines/verdict.ts';
import { type HealthInputs, healthOf, whyClientsFail } from '../../node/reports/health.ts';
import { countOf, formatAge } from '../output/amounts.ts';

type ClusterView = Pick<
  StatusReport,
  'cluster' | 'etcd' | 'members' | 'pause' | 'peers' | 'quorum' | 'verdicts'
>;

/**
 * Returns the verdict line, such as `Cluster 8e9e05c52164694d — degraded (2 of 3 voters healthy)`.
 * It also mentions a pause.
 */
export function headline(
  report: ClusterView & HealthInputs & Pick<StatusReport, 'warnings'>,
): string {
  if (report.backupOnly !== undefined) return backupHeadline(report);
  const subject = capitalize(describeCluster(report));
  const status = report.cluster.id === null ? '' : ` — ${describeStatus(report)}`;
  const { length } = report.warnings;
  const count = countOf(length, 'warning');
  // Without a cluster the headline is a sentence, which a comma would seem to continue.
  const suffix = report.cluster.id === null ? ` (${count})` : `, ${count}`;
  const warnings = length === 0 ? '' : suffix;
  return `${subject}${status}${describeResize(report)}${describePause(report)}${warnings}`;
}

const backupVerdicts = { well: 'healthy', degraded: 'degraded', down: 'not connected' } as const;

/** `Backup of cluster 8e9e05c52164694d — healthy` */
function backupHeadline(report: HealthInputs & Pick<StatusReport, 'warnings'>): string {
  const { cluster, etcd, warnings } = report;
  const subject = cluster.id === null ? etcd.clientUrl : `cluster ${cluster.id}`;
  const count = warnings.length === 0 ? '' : `, ${countOf(warnings.length, 'warning')}`;
  return `Backup of ${subject} — ${backupVerdicts[healthOf(report)]}${count}`;
}

/** `, resizing to 5 members` */
function describeResize({ cluster: { wantedSize }, members }: ClusterView): string {
  // The record is updated shortly after the size is reached.
  const isReached = members.length === wantedSize && members.every(({ learner }) => !learner);
  return wantedSize === undefined || isReached
    ? ''
    : `, resizing to ${countOf(wantedSize, 'member')}`;
}

/** `, paused for another 1h59m by ann@db1 (moving racks)` */
function describePause({ pause }: ClusterView): string {
  if (!pause) return '';
  return `, paused${describePauseDuration(pause, formatAge)} ${describePauseAuthor(pause)}`;
}

/** Names the cluster, as in `cluster 8e9e05c52164694d`. A non-member names those that it sees. */
export function describeCluster({ cluster, etcd, members, peers }: ClusterView): string {
  if (cluster.id !== null) return `cluster ${cluster.id}`;
  if (etcd.accessDenied) return 'the cluster is running, but etcd rejects the credentials of e2d';
  const seen = peers.filter(runsWithQuorum).flatMap(({ clusterId }) => clusterId ?? []);
  const ids = [...new Set(seen)];
  // The cluster ID is unknown while a new or restored etcd is too busy to report it.
  const isStarting = etcd.pid !== null;
  const local = isStarting ? 'etcd on this node is not answering' : 'this node is not a member';
  if (ids.length > 0) return `cluster ${joinWithAnd(ids)} is running, but ${local} yet`;
  if (peers.some(({ liveness, isLockedOut }) => liveness === 'alive' && isLockedOut)) {
    return 'a cluster is running, but its etcd rejects the credentials of e2d';
  }
  if (isStarting) {
    const hasLeader = members.some(({ leader }) => leader);
    return `the cluster ${hasLeader ? 'has started' : 'is starting'}, but ${local} yet`;
  }
  const withData = peers.filter(({ data, clusterId }) => data === 'readable' && clusterId !== null);
  if (withData.length === 0)
    return `no cluster yet (${countOf(cluster.requiredSize, 'node')} required)`;
  // S24: only a node that answers can show that quorum is lost.
  const isReached = withData.some(({ liveness }) => liveness === 'alive');
  const state = isReached ? 'has no quorum' : 'is unreachable';
  return `the cluster of ${joinWithAnd(withData.map(({ name }) => name))} ${state}, and this node has no data`;
}

/** `degraded (2 of 3 voters healthy; n3 unreachable for 4m)` */
function describeStatus(report: ClusterView & HealthInputs): string {
  const unreachable = report.members.flatMap((member) => {
    if (member.silentMs === null) return [];
    const starting = nodeOfStartingLearner(member, report.peers);
    const what = starting
      ? `learner ${starting.name} starting`
      : `${member.name || member.peerUrl} unreachable`;
    return [`${what} for ${formatAge(member.silentMs)}`];
  });
  const { verdict, count } = clusterHealth(report);
  return `${verdict} (${[count, ...unreachable].join('; ')})`;
}

/** A new learner's etcd does not respond until it has started, which is not a failure. */
export function nodeOfStartingLearner(
  { learner, peerUrl }: MemberReport,
  peers: readonly PeerReport[],
): PeerReport | undefined {
  if (!learner) return undefined;
  return peers
    .filter(({ liveness, status }) => liveness === 'alive' && status === 'starting')
    .find((peer) => isSameAddress(peer.peerUrl, peerUrl));
}

interface ClusterHealth {
  readonly verdict: string;
  readonly count: string;
}

function clusterHealth(report: ClusterView & HealthInputs): ClusterHealth {
  const { cluster, etcd, members, quorum } = report;
  const voters = members.filter(({ learner }) => !learner);
  const { requiredSize, wantedSize = requiredSize } = cluster;
  const expected = Math.max(voters.length, Math.min(requiredSize, wantedSize));
  const lost = quorumStatus(quorum);
  if (etcd.accessDenied && etcd.state !== 'healthy') {
    return { verdict: 'health unknown', count: 'e2d lacks credentials for etcd' };
  }
  const local = report.verdicts?.etcd;
  if (lost !== null && isUnknown(local) && local.cause === 'tls') {
    return { verdict: 'health unknown', count: 'the TLS handshake with etcd fails' };
  }
  if (voters.length === 0) {
    return { verdict: lost ?? 'has quorum', count: 'member list unavailable' };
  }
  const reachable = voters.filter(({ health }) => health !== 'unhealthy' && health !== 'unknown');
  if (lost !== null) {
    return { verdict: lost, count: `${reachable.length} of ${expected} voters reachable` };
  }
  const healthy = voters.filter(({ health }) => health === 'healthy').length;
  const count = `${healthy} of ${expected} voters healthy`;
  const failure = whyClientsFail(report);
  if (failure !== null) return { verdict: failure, count };
  if (voters.length === expected) {
    return { verdict: healthOf(report) === 'well' ? 'healthy' : 'degraded', count };
  }
  const healthyNote = healthy === voters.length ? '' : `, ${healthy} healthy`;
  const missing = `${voters.length} of ${expected} required voters${healthyNote}`;
  return { verdict: 'degraded', count: missing };
}

/**
 * Describes a lost or unknown quorum. Returns null if this node's etcd or a peer reports quorum.
 */
function quorumStatus({ state, witnesses }: ClusterView['quorum']): string | null {
  if (state === 'held' || witnesses.length > 0) return null;
  return state === 'lost' ? 'quorum lost' : 'quorum unknown';
}

/** Returns `held for 5m`, or the peers that report quorum if the local etcd cannot tell. */
export function describeQuorum({ quorum, verdicts }: ClusterView): string {
  const { state, sinceMs, witnesses } = quorum;
  const verdict = verdicts?.quorum;
  if (isUnknown(verdict)) return describeUnknown(verdict, formatAge);
  if (witnesses.length > 0) return `held, according to ${joinWithAnd(witnesses)}`;
  return sinceMs === null ? state : `${state} for ${formatAge(sinceMs)}`;
}
