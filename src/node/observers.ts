import { isDeepStrictEqual } from 'node:util';
import {
  catchError,
  distinctUntilChanged,
  EMPTY,
  filter,
  from,
  interval,
  map,
  merge,
  NEVER,
  type Observable,
  of,
  pairwise,
  startWith,
  switchMap,
  throwError,
} from 'rxjs';
import { roundFreeBytes } from '../../machines/defrag/disk-space.ts';
import type { ClusterAnswer, Peer } from '../../machines/facts.ts';
import type { Seeker } from '../../machines/lifecycle/choose-cluster.ts';
import type { NodeEvent } from '../../machines/node/events.ts';
import type { NodeObservers } from '../../machines/node/observers.ts';
import type { OwnProbe } from '../../machines/probe-facts.ts';
import { runsWithQuorum } from '../../machines/quorum.ts';
import { observeControl } from '../control-store/observe-control.ts';
import { withCheck$ } from '../disk/with-check.ts';
import { firstToList, probeMembers$ } from '../etcd/probes/probe-members.ts';
import { probeOwn$ } from '../etcd/probes/probe-own.ts';
import { abortable$, repeatProbe$ } from '../etcd/probes/repeat-probe.ts';
import { type SurveyTarget, surveyCluster$, surveyOnce$ } from '../etcd/probes/survey-cluster.ts';
import { dataVerdicts } from '../member/data-verdict.ts';
import { askUnheard$, heardNow } from '../peers/unheard.ts';
import { pauseOf } from '../runtime/cadence.ts';
import type { Observers } from '../runtime/driver.ts';
import type { NodeSight } from '../runtime/resources.ts';
import { toFault } from '../runtime/to-fault.ts';
import { claimOnReturn } from '../shutdown/claim-on-return.ts';
import { withCleanShutdown } from '../shutdown/take-over.ts';

const hostSurveyEveryMs = 1_000;
const surveyPauseMs = 100;
const successorPauseMs = 3_000;
const storeReadEveryMs = 2_000;
const probeTimeoutMs = 1_000;
const loopTickMs = 1_000;
/**
 * The longest delay of a timer that load can explain; after a longer one the process stood still.
 */
const loopDelayMaxMs = 1_000;

/** The streams of facts the chart listens to, fed by the real world. */
export function createObservers(resources: NodeSight): Observers {
  const { clock, endpoints, own, scheduler } = resources;
  const timing = {
    timeoutMs: probeTimeoutMs,
    scheduler,
    now: () => clock.nowMs(),
  };
  return {
    observePeers: () => merge(observePeers(resources), observeGossipKeys(resources)),
    observeLoop: () => observeLoop(resources),
    observeStore: ({ isNeeded, lineages }) =>
      isNeeded ? observeStore(resources, lineages) : NEVER,
    surveyHost: (input) => surveyHost(resources, input !== null),
    surveyCluster: (seeker) =>
      surveyCluster(resources, seeker, pauseOf(resources.config, surveyPauseMs)),
    surveySuccessor: (seeker) =>
      surveyCluster(resources, seeker, successorPauseMs).pipe(
        filter((event) => event.type === 'cluster.surveyed' && tellsOfCluster(event.answer)),
      ),
    surveyRivals: (input) => surveyRivals(resources, input),
    followChanges: ({ snapshotId }) => followChanges(resources, snapshotId),
    claimShutdown: (member) => claimOnReturn(resources, member),
    observeCertificates: () => observeCertificates(resources),
    observeControl: (input) => observeControl(resources, input),
    observeEtcd: () => {
      const verdictAt = dataVerdicts(resources);
      return resources.ownEveryMs$.pipe(
        distinctUntilChanged(),
        switchMap((intervalMs) => probeOwn$(own, { ...timing, intervalMs })),
        map(({ atMs, probe }) => ({
          type: 'etcd.probed',
          atMs,
          probe: { ...probe, ...verdictAt(probe), ...besideProbe(resources) },
        })),
      );
    },
    observeMembers: () =>
      resources.listFrom$.pipe(
        distinctUntilChanged((before, after) => before.join() === after.join()),
        switchMap((urls) =>
          probeMembers$({
            ...timing,
            endpoint: firstToList(urls.map((url) => endpoints.at(url))),
            endpoints,
            everyMs$: resources.membersEveryMs$,
            now$: livenessChanges$(resources),
          }),
        ),
        map(({ atMs, members, asked, statuses, progress }) =>
          'members' in members
            ? {
                type: 'members.observed',
                atMs,
                observation: { members: members.members, statuses, progress },
              }
            : { type: 'members.unlisted', atMs, fault: members, members: asked, statuses },
        ),
      ),
    watchEtcd: ({ pid }) => watchEtcd(resources, pid),
  };
}

/** What else is known here, and not by etcd. */
function besideProbe(resources: NodeSight): Partial<OwnProbe> {
  const scheduledAtMs = resources.host.snapshots?.scheduledAtMs() ?? null;
  const freeBytes = resources.host.disk?.freeBytes() ?? null;
  return {
    ...(freeBytes === null ? {} : { diskFreeBytes: roundFreeBytes(freeBytes) }),
    ...(resources.host.snapshots?.areMissed() ? { snapshotsAreMissed: true } : {}),
    ...(scheduledAtMs === null ? {} : { scheduledAtMs }),
    ...placeTold(resources),
  };
}

function placeTold({ ownPlace }: NodeSight): Pick<OwnProbe, 'place'> {
  const place = ownPlace?.();
  return place?.machine === undefined ? {} : { place };
}

function peers$({ gossip$ }: NodeSight): Observable<readonly Peer[]> {
  return gossip$.pipe(switchMap((gossip) => gossip?.peers$() ?? of([])));
}

function surveyCluster(
  resources: NodeSight,
  seeker: Seeker,
  pauseMs: number,
): Observable<NodeEvent> {
  const { clock } = resources;
  return survey$(resources, seeker, { pauseMs, isMeant: () => true }).pipe(
    map((answer) => ({
      type: 'cluster.surveyed',
      atMs: clock.nowMs(),
      answer,
    })),
  );
}

/** Looks for rivals of our own cluster, which is well: its own members are not asked. */
function surveyRivals(
  resources: NodeSight,
  { seeker, clientUrls }: NodeObservers['surveyRivals'],
): Observable<NodeEvent> {
  const isMeant = ({ clusterId, clientUrl }: Peer) =>
    clusterId !== seeker.clusterId && clientUrls.includes(clientUrl);
  return survey$(resources, seeker, { pauseMs: successorPauseMs, isMeant }).pipe(
    filter(tellsOfCluster),
    map((answer) => ({
      type: 'cluster.surveyed',
      atMs: resources.clock.nowMs(),
      answer,
    })),
  );
}

function tellsOfCluster(answer: ClusterAnswer): boolean {
  return answer.kind === 'answers' || (answer.kind === 'silent' && answer.heir !== undefined);
}

interface SurveyPlan {
  readonly pauseMs: number;
  readonly isMeant: (peer: Peer) => boolean;
}

function survey$(
  resources: NodeSight,
  seeker: Seeker,
  { pauseMs, isMeant }: SurveyPlan,
): Observable<ClusterAnswer> {
  const { config, endpoints, scheduler } = resources;
  // Whoever answers at our own address is nobody else (S22).
  const isElsewhere = ({ clientUrl }: SurveyTarget) => clientUrl !== config.urls.clientAdvertise;
  return surveyCluster$({
    targets$: peers$(resources).pipe(
      map((peers) => targetsIn(peers.filter(isMeant)).filter(isElsewhere)),
    ),
    pauseMs,
    scheduler,
    survey$: surveyOnce$({ endpoints, seeker }, probeTimeoutMs),
  });
}

/** Surveys the host again and again: a disk may be mounted late, and a repair must be noticed. */
function surveyHost(resources: NodeSight, isRejected: boolean): Observable<NodeEvent> {
  const { host, clock, scheduler } = resources;
  const look = () =>
    from(host.surveyData()).pipe(map((survey) => ({ ...survey, ...placeTold(resources) })));
  return repeatProbe$({ everyMs$: of(hostSurveyEveryMs), scheduler }, look).pipe(
    distinctUntilChanged((a, b) => JSON.stringify(a) === JSON.stringify(b)),
    switchMap((survey) => withCheck$(survey, resources, isRejected)),
    map((survey) => ({ type: 'host.surveyed', atMs: clock.nowMs(), survey })),
  );
}

function observePeers(resources: NodeSight): Observable<NodeEvent> {
  const { clock, gossip$ } = resources;
  return gossip$.pipe(
    switchMap((gossip) =>
      gossip === null
        ? NEVER
        : merge(gossip.peers$(), gossip.looks$, askUnheard$(resources), NEVER),
    ),
    map(() => heardNow(resources)),
    distinctUntilChanged((before, after) => isDeepStrictEqual(before, after)),
    map((heard) => ({ type: 'gossip.changed', atMs: clock.nowMs(), ...heard })),
  );
}

/** No observer of its own: event logs of earlier versions, which lack it, would not replay. */
function observeGossipKeys({ gossipKeys, clock }: NodeSight): Observable<NodeEvent> {
  const readings$ = gossipKeys?.readings$ ?? NEVER;
  return readings$.pipe(
    map((reading) => ({ type: 'gossipKeys.read', atMs: clock.nowMs(), reading })),
  );
}

/**
 * Reads the store again and again, since somebody may be repairing it. Trouble with the store is a
 * fact like any other (S1).
 */
function observeStore(
  { host, clock, scheduler }: NodeSight,
  lineages: readonly string[],
): Observable<NodeEvent> {
  const { snapshots } = host;
  if (snapshots === null) return NEVER;
  const read = () =>
    abortable$(async (signal) =>
      withCleanShutdown(await snapshots.read(lineages, signal), host.shutdown, signal),
    ).pipe(
      catchError((problem) =>
        of({ fact: 'unreadable', sentence: toFault(problem).message } as const),
      ),
    );
  return repeatProbe$({ everyMs$: of(storeReadEveryMs), scheduler }, read).pipe(
    distinctUntilChanged((a, b) => isDeepStrictEqual(a, b)),
    map((reading) => ({ type: 'store.read', atMs: clock.nowMs(), reading })),
  );
}

function followChanges({ host, own, clock }: NodeSight, snapshotId: string): Observable<NodeEvent> {
  const followed$ = host.snapshots?.followChanges(snapshotId, own) ?? NEVER;
  return merge(followed$, NEVER).pipe(
    distinctUntilChanged((a, b) => isDeepStrictEqual(a, b)),
    map((changes) => ({ type: 'changes.followed', atMs: clock.nowMs(), changes })),
  );
}

function observeCertificates({ host, clock }: NodeSight): Observable<NodeEvent> {
  const readings$ = host.certificates?.readings$() ?? NEVER;
  return merge(readings$, NEVER).pipe(
    map((reading) => ({ type: 'certificates.read', atMs: clock.nowMs(), reading })),
  );
}

/** S17: a timer that fires late shows that this process stood still, and could see nobody. */
function observeLoop(resources: NodeSight): Observable<NodeEvent> {
  const { clock, scheduler } = resources;
  return interval(loopTickMs, scheduler).pipe(
    map(() => clock.nowMs()),
    startWith(clock.nowMs()),
    pairwise(),
    map(([before, now]) => ({ now, delayMs: Math.max(0, now - before - loopTickMs) })),
    switchMap(({ now, delayMs }) => {
      resources.loopDelayMs += delayMs;
      resources.gossip?.setLocalDelay(delayMs);
      return delayMs > loopDelayMaxMs
        ? of<NodeEvent>({ type: 'loop.delayed', atMs: now, delayMs: Math.round(delayMs) })
        : EMPTY;
    }),
  );
}

/**
 * Returns the endpoints worth asking: those of nodes that run an etcd or have data. Dead nodes are
 * included, since they may only look dead.
 */
function targetsIn(peers: readonly Peer[]): readonly SurveyTarget[] {
  return peers
    .filter(({ status, data }) => status === 'running' || data === 'readable')
    .map((peer) => {
      const { clientUrl, clusterId } = peer;
      return { clientUrl, clusterId, serves: runsWithQuorum(peer) };
    });
}

function livenessChanges$(resources: NodeSight): Observable<string> {
  return peers$(resources).pipe(
    map((peers) => peers.map(({ name, liveness, status }) => `${name} ${liveness} ${status}`)),
    map((lines) => lines.join()),
    distinctUntilChanged(),
  );
}

function watchEtcd(resources: NodeSight, pid: number): Observable<NodeEvent> {
  const { etcd, clock } = resources;
  if (pid === 0) return NEVER;
  if (etcd?.pid !== pid) return throwError(() => new Error(`process ${pid} is not watched`));
  return merge(
    from(etcd.exited).pipe(
      map(({ reason }): NodeEvent => ({ type: 'etcd.exited', atMs: clock.nowMs(), reason })),
    ),
    NEVER,
  );
}
