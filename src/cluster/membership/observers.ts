import {
  connect,
  distinctUntilChanged,
  filter,
  map,
  merge,
  type Observable,
  of,
  switchMap,
  tap,
} from 'rxjs';
import type { ClusterAnswer, Peer } from '../../../machines/facts.ts';
import type { ClusterQuery } from '../../../machines/lifecycle/choose-cluster.ts';
import { withMissingFiles } from '../../../machines/membership/missing-files.ts';
import { witnessRemovals } from '../../../machines/membership/witnessed-removals.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import { runsWithQuorum } from '../../../machines/quorum.ts';
import { usableClientUrl } from '../../adapters/etcd/client/client-urls.ts';
import {
  type ClusterProbeTarget,
  probeClusters$,
  probeClustersOnce$,
} from '../../adapters/etcd/probes/probe-cluster.ts';
import { firstAvailableLister, probeMembers$ } from '../../adapters/etcd/probes/probe-members.ts';
import type { Observers } from '../shared/effects.ts';
import { probeIntervalFor } from '../shared/probe-intervals.ts';
import { probeTimeoutMs, probeTiming } from '../shared/probe-timing.ts';
import { type NodeResources, peersOf } from '../shared/resources.ts';
import { ownNodeOf } from './lock-deps.ts';
import { trackUnmanagedSuccessors$ } from './unmanaged-successors.ts';

const probeDelayMs = 100;
const successorProbeDelayMs = 3_000;

export function membershipObservers(resources: NodeResources) {
  return {
    observeMembers: () => observeMembers(resources),
    surveyCluster: (requester) =>
      probeClusters(resources, requester, {
        pauseMs: probeIntervalFor(resources.config, probeDelayMs),
      }),
    surveySuccessor: (requester) =>
      probeClusters(resources, requester, {
        pauseMs: successorProbeDelayMs,
        isRelevant: showsCluster,
      }),
    // The local cluster is healthy, so its own members are not probed.
    surveyRivals: ({ seeker: requester, clientUrls }) =>
      probeClusters(resources, requester, {
        pauseMs: successorProbeDelayMs,
        isRelevant: showsCluster,
        isTarget: ({ clusterId, clientUrl }) =>
          clusterId !== requester.clusterId && clientUrls.includes(clientUrl),
      }),
  } satisfies Partial<Observers>;
}

function observeMembers(resources: NodeResources): Observable<NodeEvent> {
  const { endpoints } = resources;
  return resources.listFrom$.pipe(
    distinctUntilChanged((before, after) => before.join() === after.join()),
    switchMap((urls) =>
      probeMembers$({
        ...probeTiming(resources),
        endpoint: firstAvailableLister(urls.map((url) => endpoints.at(url))),
        endpoints,
        everyMs$: resources.membersEveryMs$,
        now$: merge(livenessChanges$(resources), resources.probeNow$),
      }),
    ),
    tap(({ faults, members, atMs, isFull = false }) => {
      resources.memberFaults = faults;
      if ('members' in members)
        resources.witness = witnessRemovals(resources.witness, { ...members, atMs, isFull });
    }),
    connect((probes$) => merge(probes$, trackUnmanagedSuccessors$(probes$, resources))),
    map((probe) => {
      const nodes = [ownNodeOf(resources), ...peersOf(resources)];
      return { ...probe, statuses: withMissingFiles({ ...probe, members: probe.asked }, nodes) };
    }),
    map(({ atMs, members, asked: probed, statuses, progress }) =>
      'members' in members
        ? {
            type: 'members.observed',
            atMs,
            observation: { members: members.members, statuses, progress },
          }
        : { type: 'members.unlisted', atMs, fault: members, members: probed, statuses },
    ),
  );
}

interface ProbePlan {
  readonly pauseMs: number;
  /** Selects the peers to probe. Default: all. */
  readonly isTarget?: (peer: Peer) => boolean;
  /** Selects the answers to report. Default: all. */
  readonly isRelevant?: (answer: ClusterAnswer) => boolean;
}

/** Repeatedly asks the peers' etcds which cluster they belong to. */
function probeClusters(
  resources: NodeResources,
  requester: ClusterQuery,
  { pauseMs, isTarget = () => true, isRelevant = () => true }: ProbePlan,
): Observable<NodeEvent> {
  const { config, clock, endpoints, scheduler } = resources;
  // S22: an etcd at this node's own address is never another member.
  const isRemote = ({ clientUrl }: ClusterProbeTarget) => clientUrl !== config.urls.clientAdvertise;
  return probeClusters$({
    targets$: peers$(resources).pipe(
      map((peers) => targetsIn(peers.filter(isTarget)).filter(isRemote)),
    ),
    pauseMs,
    scheduler,
    survey$: probeClustersOnce$({ endpoints, seeker: requester }, probeTimeoutMs),
  }).pipe(
    filter(isRelevant),
    map((answer) => ({ type: 'cluster.surveyed', atMs: clock.nowMs(), answer })),
  );
}

function showsCluster(answer: ClusterAnswer): boolean {
  return answer.kind === 'answers' || (answer.kind === 'silent' && answer.heir !== undefined);
}

/** Selects the nodes that run etcd or have data. Dead ones count, as gossip may be wrong. */
function targetsIn(peers: readonly Peer[]): readonly ClusterProbeTarget[] {
  return peers
    .filter(({ status, data }) => status === 'running' || data === 'readable')
    .map((peer) => ({
      clientUrl: usableClientUrl(peer),
      clusterId: peer.clusterId,
      serves: runsWithQuorum(peer),
    }));
}

function livenessChanges$(resources: NodeResources): Observable<string> {
  return peers$(resources).pipe(
    map((peers) =>
      peers.map((one) => `${one.name} ${one.liveness} ${one.status} ${one.lacksFiles}`),
    ),
    map((lines) => lines.join()),
    distinctUntilChanged(),
  );
}

function peers$({ gossip$ }: NodeResources): Observable<readonly Peer[]> {
  return gossip$.pipe(switchMap((gossip) => gossip?.peers$() ?? of([])));
}
