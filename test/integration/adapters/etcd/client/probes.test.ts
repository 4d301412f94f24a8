import {
  asyncScheduler,
  BehaviorSubject,
  filter,
  firstValueFrom,
  map,
  type Observable,
  of,
  Subject,
  share,
  skip,
  take,
  timeout,
} from 'rxjs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  createEndpointPool,
  type EndpointPool,
} from '../../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../../../src/adapters/etcd/client/load-etcd3.ts';
import { writeClusterRecord } from '../../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import {
  probeClusters$,
  probeClustersOnce$,
} from '../../../../../src/adapters/etcd/probes/probe-cluster.ts';
import { probeOwn$ } from '../../../../../src/adapters/etcd/probes/probe-local-etcd.ts';
import { probeMembers$ } from '../../../../../src/adapters/etcd/probes/probe-members.ts';
import { identity } from '../../../../support/builders.ts';
import {
  type EtcdCluster,
  longDeadline,
  stableLeader,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../../support/etcd-launcher.ts';
import { waitUntil } from '../../../../support/wait-until.ts';

const timing = { ...longDeadline, scheduler: asyncScheduler, now: () => performance.now() };

/** Returns the first probe that matches. The timeout only prevents a hang. */
function firstMatching<T>(probes$: Observable<T>, predicate: (probe: T) => boolean) {
  return firstValueFrom(probes$.pipe(filter(predicate), timeout({ first: 120_000 })));
}

const seeker = identity('a');

function targets(...clientUrls: readonly string[]) {
  return clientUrls.map((clientUrl) => ({ clientUrl, clusterId: null }));
}

describe('probing three members', () => {
  let cluster: EtcdCluster;
  let endpoints: EndpointPool;
  beforeAll(async () => {
    await loadEtcd3();
    cluster = await startEtcdCluster(3, stableLeader);
    endpoints = createEndpointPool(longDeadline);
  });
  afterAll(async () => {
    endpoints.close();
    await cluster.stop();
  });

  test('the probe of the local etcd reports healthy, then down, then healthy soon after a restart', async () => {
    const member = cluster.member(0);
    const probes$ = probeOwn$(endpoints.at(member.clientUrl), { ...timing, intervalMs: 200 }).pipe(
      share(),
    );
    const subscription = probes$.subscribe();
    try {
      const healthyProbe = await firstMatching(
        probes$,
        ({ probe: { linearizable } }) => linearizable === 'ok',
      );
      expect(healthyProbe.probe).toMatchObject({
        serializable: 'ok',
        alarms: [],
        status: { learner: false },
      });
      await member.kill();
      const unavailable = { code: 'unavailable', message: expect.any(String) };
      // The next probe may have begun before the kill.
      const later$ = probes$.pipe(skip(1));
      const down = await firstMatching(
        later$,
        ({ probe: { linearizable } }) => linearizable !== 'ok',
      );
      expect(down.probe).toMatchObject({ linearizable: unavailable, serializable: unavailable });
      member.restart();
      await waitUntilEtcdHealthy(member);
      // Six probes span one second, unless the machine stalls.
      await firstMatching(probes$.pipe(take(6)), ({ probe }) => probe.linearizable === 'ok');
    } finally {
      subscription.unsubscribe();
    }
  });

  test('a lost member is reported by ID, and is seen again when it returns', async () => {
    const trigger$ = new Subject<void>();
    const everyMs$ = new BehaviorSubject(60_000);
    const endpoint = endpoints.at(cluster.member(0).clientUrl);
    const options = { ...timing, endpoint, endpoints, everyMs$, now$: trigger$ };
    const probes$ = probeMembers$(options).pipe(share());
    const subscription = probes$.subscribe();
    try {
      const lost = cluster.member(2);
      const { memberId } = await endpoints.at(lost.clientUrl).status();
      const known = firstMatching(probes$, ({ statuses }) => Object.keys(statuses).length === 3);
      trigger$.next();
      expect(await known).toMatchObject({ members: { members: { length: 3 } }, faults: {} });

      await lost.kill();
      const missed = firstMatching(probes$, ({ faults }) => memberId in faults);
      trigger$.next();
      expect((await missed).faults[memberId]).toMatchObject({ code: 'unavailable' });

      everyMs$.next(200);
      lost.restart();
      await waitUntilEtcdHealthy(lost);
      await firstMatching(probes$.pipe(take(8)), ({ statuses }) => memberId in statuses);
    } finally {
      subscription.unsubscribe();
    }
  });

  test('a paused member is reported as timed out while the others respond', async () => {
    const paused = cluster.member(1);
    const { memberId } = await endpoints.at(paused.clientUrl).status();
    await paused.pause();
    try {
      const endpoint = endpoints.at(cluster.member(0).clientUrl);
      const options = { ...timing, timeoutMs: 500, endpoint, endpoints, everyMs$: of(200) };
      const probes$ = probeMembers$(options);
      const probe = await firstMatching(
        probes$,
        ({ statuses }) => Object.keys(statuses).length === 2,
      );
      expect(probe.faults[memberId]).toMatchObject({ code: 'deadline' });
    } finally {
      paused.resume();
    }
  });

  test('a cluster probe succeeds as soon as one client URL has quorum', async () => {
    const targets$ = new BehaviorSubject(targets('http://127.0.0.1:1'));
    const endpoint = endpoints.at(cluster.member(0).clientUrl);
    const record = await waitUntil(
      () => writeClusterRecord(endpoint, { lineage: 'l-1', requiredSize: 3 }),
      { what: 'there is a leader again', withinMs: 10_000 },
    );
    // The probe runs only once, and the previous test paused this member.
    await waitUntil(() => endpoints.at(cluster.member(1).clientUrl).memberList(), {
      what: 'the resumed member answers',
      withinMs: 30_000,
    });
    const survey$ = probeClustersOnce$({ endpoints, seeker }, longDeadline.timeoutMs);
    const options = { targets$, pauseMs: 60_000, scheduler: asyncScheduler, survey$ };
    const answers$ = probeClusters$(options).pipe(share());
    const kinds = firstValueFrom(answers$.pipe(map(({ kind }) => kind)));
    const answered = firstMatching(answers$, ({ kind }) => kind === 'answers');
    expect(await kinds).toBe('silent');
    const { clientUrl } = cluster.member(1);
    targets$.next(targets('http://127.0.0.1:1', clientUrl));
    const { members, clusterId } = await endpoint.memberList();
    expect(await answered).toMatchObject({ members, clusterId, record });
  });

  test('a cluster probe of a minority gets no answer', async () => {
    await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
    const answer = await firstValueFrom(
      probeClustersOnce$({ endpoints, seeker }, 500)(targets(...cluster.clientUrls)),
    );
    expect(answer).toEqual({ kind: 'silent' });
  });
});
