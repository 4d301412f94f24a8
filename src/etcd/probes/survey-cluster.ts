import { isDeepStrictEqual } from 'node:util';
import {
  distinctUntilChanged,
  type Observable,
  of,
  repeat,
  type SchedulerLike,
  switchMap,
  timer,
} from 'rxjs';
import type {
  ClusterAnswer,
  ClusterId,
  ClusterSummary,
  ReplacementCluster,
} from '../../../machines/facts.ts';
import { wasDiscardedFor } from '../../../machines/lifecycle/ancestry.ts';
import {
  chooseCluster,
  mayBelongToOtherCluster,
  type Seeker,
  type SeenCluster,
} from '../../../machines/lifecycle/choose-cluster.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { CallOptions } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import {
  EtcdFault,
  isCertificateError,
  isEtcdAuthError,
  toEtcdFault,
} from '../client/etcd-fault.ts';
import { readClusterRecord } from '../membership/cluster-record.ts';
import { askMembers } from '../membership/member-statuses.ts';
import { abortable$ } from './repeat-probe.ts';

/** An address at which a node of a cluster may answer. */
export interface SurveyTarget {
  readonly clientUrl: string;
  /** The cluster that the node claims to belong to, or null if it claims none. */
  readonly clusterId: ClusterId | null;
  /** The node is alive, and says that its cluster has quorum. */
  readonly serves?: boolean;
}

export interface SurveyParts {
  readonly endpoints: EndpointPool;
  readonly seeker: Seeker;
}

/**
 * Queries all client endpoints in parallel, and takes the first answer with quorum from each
 * cluster. If there are several clusters, it picks out the seeker's own. If none has quorum, it may
 * still find the cluster that replaced the seeker's. Never rejects.
 */
export async function surveyCluster(
  targets: readonly SurveyTarget[],
  { endpoints, seeker }: SurveyParts,
  bounds: CallOptions,
): Promise<ClusterAnswer> {
  const distrusted: string[] = [];
  const refused: string[] = [];
  const ask = async ({ clientUrl, clusterId }: SurveyTarget): Promise<SeenCluster> => {
    try {
      const cluster = await askCluster(clientUrl, endpoints, bounds);
      if (clusterId === null || clusterId === cluster.clusterId) return cluster;
      const sentence = `${clientUrl} is served by cluster ${cluster.clusterId}, not ${clusterId}.`;
      throw new EtcdFault('wrong-cluster', sentence);
    } catch (problem) {
      const fault = toEtcdFault(problem);
      if (isCertificateError(fault)) distrusted.push(clientUrl);
      if (isEtcdAuthError(fault)) refused.push(clientUrl);
      throw fault;
    }
  };
  const firsts = claimedClusters(targets).map((claimed) =>
    Promise.any(targets.filter(({ clusterId }) => clusterId === claimed).map(ask)).catch(() => []),
  );
  const heir = findSuccessorCluster(targets, { endpoints, seeker }, bounds);
  const seen = distinct((await Promise.all(firsts)).flat());
  const chosen = chooseCluster(seen, seeker);
  const [cluster, ...others] = chosen;
  if (cluster === undefined) {
    const found = await heir;
    return {
      kind: 'silent',
      ...(distrusted.length === 0 ? {} : { distrusted }),
      ...(refused.length === 0 ? {} : { refused }),
      ...(found === null ? {} : { heir: found }),
    };
  }
  if (others.length > 0) return { kind: 'several', clusters: chosen.map(sketchOf) };
  // An endpoint that refuses this node does not count as unreachable.
  const unheard = targets.filter(
    ({ clientUrl, serves }) => serves && ![...distrusted, ...refused].includes(clientUrl),
  );
  const silent = claimedClusters(unheard).flatMap((id) =>
    id === null || seen.some(({ clusterId }) => clusterId === id) ? [] : [id],
  );
  const { clusterId, members, record } = cluster;
  if (mayBelongToOtherCluster(cluster, seeker, silent))
    return { kind: 'silent', candidate: clusterId };
  const { statuses } = await askMembers(cluster, endpoints, bounds);
  return { kind: 'answers', clusterId, members, answering: Object.keys(statuses), record };
}

function sketchOf({ clusterId, members, record }: SeenCluster): ClusterSummary {
  const names = members.map(memberName);
  return { clusterId, requiredSize: record?.requiredSize ?? null, names };
}

function claimedClusters(targets: readonly SurveyTarget[]): readonly (ClusterId | null)[] {
  return [...new Set(targets.map(({ clusterId }) => clusterId))];
}

function distinct(clusters: readonly SeenCluster[]): readonly SeenCluster[] {
  return [...new Map(clusters.map((cluster) => [cluster.clusterId, cluster])).values()];
}

/**
 * S15: reads the local records of other clusters' members, even without quorum. An operator may
 * have replaced the seeker's cluster with theirs.
 */
async function findSuccessorCluster(
  targets: readonly SurveyTarget[],
  { endpoints, seeker }: SurveyParts,
  bounds: CallOptions,
): Promise<ReplacementCluster | null> {
  if (seeker.clusterId === null) return null;
  const others = targets.filter(
    ({ clusterId }) => clusterId !== null && clusterId !== seeker.clusterId,
  );
  const ask = async ({ clientUrl, clusterId }: SurveyTarget): Promise<ReplacementCluster> => {
    const heir = await askCluster(clientUrl, endpoints, { ...bounds, linearizable: false });
    const isIt = heir.clusterId === clusterId && wasDiscardedFor(heir.record, seeker.lineage);
    return isIt
      ? heir
      : Promise.reject(new Error(`${clientUrl} is not a successor of this cluster`));
  };
  return Promise.any(others.map(ask)).catch(() => null);
}

async function askCluster(
  clientUrl: string,
  endpoints: EndpointPool,
  bounds: CallOptions & { readonly linearizable?: boolean },
): Promise<ReplacementCluster> {
  const endpoint = endpoints.at(clientUrl);
  const [list, record] = await Promise.all([
    endpoint.memberList(bounds),
    readClusterRecord(endpoint, bounds),
  ]);
  return { ...list, record };
}

export interface SurveyOptions {
  readonly targets$: Observable<readonly SurveyTarget[]>;
  /** The time from the end of a survey to the start of the next. */
  readonly pauseMs: number;
  readonly scheduler: SchedulerLike;
  /** Runs one survey, which unsubscribing cancels. Outside of tests, this is `surveyOnce$`. */
  readonly survey$: (targets: readonly SurveyTarget[]) => Observable<ClusterAnswer>;
}

/** Surveys repeatedly, and restarts immediately when the targets change. */
export function surveyCluster$(options: SurveyOptions): Observable<ClusterAnswer> {
  const { targets$, pauseMs, scheduler, survey$ } = options;
  return targets$.pipe(
    distinctUntilChanged(areSame),
    switchMap((targets) =>
      survey$(targets).pipe(repeat({ delay: () => timer(pauseMs, scheduler) })),
    ),
  );
}

/** One survey over a pool of endpoints, for `surveyCluster$`. */
export function surveyOnce$(
  parts: SurveyParts,
  timeoutMs: number,
): (targets: readonly SurveyTarget[]) => Observable<ClusterAnswer> {
  return (targets) =>
    targets.length === 0
      ? of({ kind: 'silent' })
      : abortable$((signal) => surveyCluster(targets, parts, { timeoutMs, signal }));
}

function areSame(before: readonly SurveyTarget[], after: readonly SurveyTarget[]): boolean {
  const isAmong = (one: SurveyTarget) => after.some((other) => isDeepStrictEqual(one, other));
  return before.length === after.length && before.every(isAmong);
}
