import { isDeepStrictEqual } from 'node:util';
import {
  distinctUntilChanged,
  type Observable,
  of,
  repeat,
  type SchedulerLike,
  switchMap,
  tap,
  timer,
} from 'rxjs';
import { roundDatabaseBytes } from '../../../../machines/database-time.ts';
import type {
  ClusterAnswer,
  ClusterId,
  ClusterSummary,
  ReplacementCluster,
} from '../../../../machines/facts.ts';
import { wasDiscardedFor } from '../../../../machines/lifecycle/ancestry.ts';
import {
  type ClusterQuery,
  chooseCluster,
  mayBelongToOtherCluster,
  type SeenCluster,
} from '../../../../machines/lifecycle/choose-cluster.ts';
import { memberName } from '../../../../machines/quorum.ts';
import type { CallOptions } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import {
  EtcdError,
  isCertificateError,
  isEtcdAuthError,
  toEtcdError,
} from '../client/etcd-error.ts';
import { readClusterRecord } from '../e2d-keys/cluster-record.ts';
import { queryMembers } from './member-statuses.ts';
import { abortable$ } from './repeat-probe.ts';

/** An address at which a node of a cluster may answer. */
export interface ClusterProbeTarget {
  readonly clientUrl: string;
  /** The cluster that the node claims to belong to, or null if it claims none. */
  readonly clusterId: ClusterId | null;
  /** The node is alive, and says that its cluster has quorum. */
  readonly serves?: boolean;
}

/** The dependencies of a cluster probe. */
export interface ClusterProbeDeps {
  readonly endpoints: EndpointPool;
  /** Identifies the cluster to look for. */
  readonly seeker: ClusterQuery;
}

/**
 * Queries all client endpoints in parallel, and takes the first answer with quorum from each
 * cluster. If there are several clusters, it picks out the requester's own. If none has quorum, it
 * may still find the cluster that replaced the requester's. Never rejects.
 */
export async function surveyCluster(
  targets: readonly ClusterProbeTarget[],
  { endpoints, seeker }: ClusterProbeDeps,
  callOptions: CallOptions,
): Promise<ClusterAnswer> {
  const distrusted: string[] = [];
  const refused: string[] = [];
  const cause: { wrongPassword?: true } = {};
  const query = async ({ clientUrl, clusterId }: ClusterProbeTarget): Promise<SeenCluster> => {
    try {
      const cluster = await queryCluster(clientUrl, endpoints, callOptions);
      if (clusterId === null || clusterId === cluster.clusterId) return cluster;
      const message = `${clientUrl} is served by cluster ${cluster.clusterId}, not ${clusterId}.`;
      throw new EtcdError('wrong-cluster', message);
    } catch (error) {
      const etcdError = toEtcdError(error);
      if (isCertificateError(etcdError)) distrusted.push(clientUrl);
      if (isEtcdAuthError(etcdError)) refused.push(clientUrl);
      if (etcdError.code === 'wrong-password') cause.wrongPassword = true;
      throw etcdError;
    }
  };
  const firstResponses = claimedClusters(targets).map((claimed) =>
    Promise.any(targets.filter(({ clusterId }) => clusterId === claimed).map(query)).catch(
      () => [],
    ),
  );
  const successor = findSuccessorCluster(targets, { endpoints, seeker }, callOptions);
  const seen = distinct((await Promise.all(firstResponses)).flat());
  const chosen = chooseCluster(seen, seeker);
  const [cluster, ...others] = chosen;
  if (cluster === undefined) {
    const found = await successor;
    return {
      kind: 'silent',
      ...(distrusted.length === 0 ? {} : { distrusted }),
      ...(refused.length === 0 ? {} : { refused, ...cause }),
      ...(found === null ? {} : { heir: found }),
    };
  }
  if (others.length > 0) return { kind: 'several', clusters: chosen.map(clusterSummaryOf) };
  // An endpoint that refuses this node does not count as unreachable.
  const servingTargets = targets.filter(
    ({ clientUrl, serves }) => serves && ![...distrusted, ...refused].includes(clientUrl),
  );
  const unreachableClusters = claimedClusters(servingTargets).flatMap((id) =>
    id === null || seen.some(({ clusterId }) => clusterId === id) ? [] : [id],
  );
  const { clusterId, members, record } = cluster;
  if (mayBelongToOtherCluster(cluster, seeker, unreachableClusters))
    return { kind: 'silent', candidate: clusterId };
  const { statuses } = await queryMembers(cluster, endpoints, callOptions);
  const sizes = Object.values(statuses).map(({ dbSizeBytes }) => dbSizeBytes);
  const databaseBytes = roundDatabaseBytes(Math.max(0, ...sizes));
  const answering = Object.keys(statuses).sort();
  const size = databaseBytes > 0 && { databaseBytes };
  return { kind: 'answers', clusterId, members, answering, record, ...size };
}

/** Summarizes a cluster for the report that several were found. */
function clusterSummaryOf({ clusterId, members, record }: SeenCluster): ClusterSummary {
  const names = members.map(memberName);
  return { clusterId, requiredSize: record?.requiredSize ?? null, names };
}

function claimedClusters(targets: readonly ClusterProbeTarget[]): readonly (ClusterId | null)[] {
  return [...new Set(targets.map(({ clusterId }) => clusterId))];
}

function distinct(clusters: readonly SeenCluster[]): readonly SeenCluster[] {
  return [...new Map(clusters.map((cluster) => [cluster.clusterId, cluster])).values()];
}

/**
 * S15: reads the local records of other clusters' members, even without quorum. An operator may
 * have replaced the requester's cluster with theirs.
 */
async function findSuccessorCluster(
  targets: readonly ClusterProbeTarget[],
  { endpoints, seeker: clusterQuery }: ClusterProbeDeps,
  callOptions: CallOptions,
): Promise<ReplacementCluster | null> {
  if (clusterQuery.clusterId === null) return null;
  const others = targets.filter(
    ({ clusterId }) => clusterId !== null && clusterId !== clusterQuery.clusterId,
  );
  const query = async ({
    clientUrl,
    clusterId,
  }: ClusterProbeTarget): Promise<ReplacementCluster> => {
    const successor = await queryCluster(clientUrl, endpoints, {
      ...callOptions,
      linearizable: false,
    });
    const isSuccessor =
      successor.clusterId === clusterId && wasDiscardedFor(successor.record, clusterQuery.lineage);
    return isSuccessor
      ? successor
      : Promise.reject(new Error(`${clientUrl} is not a successor of this cluster`));
  };
  return Promise.any(others.map(query)).catch(() => null);
}

async function queryCluster(
  clientUrl: string,
  endpoints: EndpointPool,
  callOptions: CallOptions & { readonly linearizable?: boolean },
): Promise<ReplacementCluster> {
  const endpoint = endpoints.at(clientUrl);
  const [list, record] = await Promise.all([
    endpoint.memberList(callOptions),
    readClusterRecord(endpoint, callOptions),
  ]);
  return { ...list, record };
}

export interface ClusterProbeOptions {
  readonly targets$: Observable<readonly ClusterProbeTarget[]>;
  /** The shortest time from the end of a probe to the start of the next. */
  readonly pauseMs: number;
  readonly scheduler: SchedulerLike;
  /**
   * Runs one probe, which unsubscribing cancels. Outside of tests, this is `probeClustersOnce$`.
   */
  readonly survey$: (targets: readonly ClusterProbeTarget[]) => Observable<ClusterAnswer>;
}

/** A standby node waits for months, and each probe costs every member three requests. */
const steadyPauseMs = 500;
const steadyAfterRepeats = 12;

/**
 * Probes repeatedly, and less often while the answer stays the same. Restarts immediately when the
 * targets change.
 */
export function probeClusters$(options: ClusterProbeOptions): Observable<ClusterAnswer> {
  const { targets$, pauseMs, scheduler, survey$ } = options;
  return targets$.pipe(
    distinctUntilChanged(areSame),
    switchMap((targets) => {
      let last: ClusterAnswer | null = null;
      let repeats = 0;
      const nextPauseMs = () => Math.max(pauseMs, repeats < steadyAfterRepeats ? 0 : steadyPauseMs);
      return survey$(targets).pipe(
        tap((answer) => {
          repeats = isDeepStrictEqual(answer, last) ? repeats + 1 : 0;
          last = answer;
        }),
        repeat({ delay: () => timer(nextPauseMs(), scheduler) }),
      );
    }),
  );
}

/** Returns a function that runs one probe over a pool of endpoints, for `probeClusters$`. */
export function probeClustersOnce$(
  deps: ClusterProbeDeps,
  timeoutMs: number,
): (targets: readonly ClusterProbeTarget[]) => Observable<ClusterAnswer> {
  return (targets) =>
    targets.length === 0
      ? of({ kind: 'silent' })
      : abortable$((signal) => surveyCluster(targets, deps, { timeoutMs, signal }));
}

function areSame(
  before: readonly ClusterProbeTarget[],
  after: readonly ClusterProbeTarget[],
): boolean {
  const isAmong = (one: ClusterProbeTarget) => after.some((other) => isDeepStrictEqual(one, other));
  return before.length === after.length && before.every(isAmong);
}
