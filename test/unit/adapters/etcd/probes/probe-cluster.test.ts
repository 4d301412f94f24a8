import { defer, of, take } from 'rxjs';
import { type RunHelpers, TestScheduler } from 'rxjs/testing';
import { describe, expect, test } from 'vitest';
import type { ClusterAnswer } from '../../../../../machines/facts.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  type ClusterProbeDeps,
  type ClusterProbeTarget,
  probeClusters$,
  surveyCluster,
} from '../../../../../src/adapters/etcd/probes/probe-cluster.ts';
import { identity, member, status } from '../../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../scripted-endpoint.ts';

const silent: ClusterAnswer = { kind: 'silent' };

function at(...clientUrls: readonly string[]): readonly ClusterProbeTarget[] {
  return clientUrls.map((clientUrl) => ({ clientUrl, clusterId: null }));
}

/** Survey inputs for a new node of a three-member cluster that can reach these endpoints. */
function depsWith(...endpoints: readonly EtcdEndpoint[]): ClusterProbeDeps {
  return { endpoints: scriptedPool(...endpoints), seeker: identity('a') };
}

function marbles(check: (helpers: RunHelpers, scheduler: TestScheduler) => void) {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected));
  scheduler.run((helpers) => check(helpers, scheduler));
}

describe('repeated surveys', () => {
  test('pause between the end of one and the start of the next', () => {
    marbles(({ cold, hot, expectObservable }, scheduler) => {
      const targets$ = hot('u-------------', { u: at('http://a:1') });
      const survey = cold('--(a|)', { a: silent });
      const answers$ = probeClusters$({
        targets$,
        pauseMs: 3,
        survey$: () => survey,
        scheduler,
      });
      expectObservable(answers$, '^-------------!').toBe('--a----a----a-', { a: silent });
    });
  });

  test('slow down while the answer stays the same, and speed up when it changes', () => {
    const times: number[] = [];
    marbles((_, scheduler) => {
      const answer = () => (times.length < 15 ? silent : { ...silent, candidate: 'c1' });
      probeClusters$({
        targets$: of(at('http://a:1')),
        pauseMs: 100,
        survey$: () => defer(() => of(answer())),
        scheduler,
      })
        .pipe(take(17))
        .subscribe(() => times.push(scheduler.now()));
    });
    expect(times.slice(11)).toEqual([1_100, 1_200, 1_700, 2_200, 2_700, 2_800]);
  });

  test('restart immediately when the URLs change, and only then', () => {
    marbles(({ cold, hot, expectObservable, expectSubscriptions }, scheduler) => {
      const a = 'http://a:1';
      const b = 'http://b:1';
      const targets$ = hot('x-y-z---', { x: at(a), y: at(a, b), z: at(b, a) });
      const survey = cold('-----(a|)', { a: silent });
      const answers$ = probeClusters$({
        targets$,
        pauseMs: 9,
        survey$: () => survey,
        scheduler,
      });
      expectObservable(answers$, '^-------!').toBe('-------a', { a: silent });
      expectSubscriptions(survey.subscriptions).toBe(['^-!', '--^----!']);
    });
  });

  test('unsubscribing stops the running survey', () => {
    marbles(({ cold, hot, expectObservable, expectSubscriptions }, scheduler) => {
      const targets$ = hot('u---', { u: at('http://a:1') });
      const survey = cold('-----(a|)', { a: silent });
      const answers$ = probeClusters$({
        targets$,
        pauseMs: 3,
        survey$: () => survey,
        scheduler,
      });
      expectObservable(answers$, '^--!').toBe('---');
      expectSubscriptions(survey.subscriptions).toBe('^--!');
    });
  });
});

describe('one survey', () => {
  const bounds = { timeoutMs: 100 };

  test('is silent if no endpoint responds, and lists the untrusted ones', async () => {
    expect(await surveyCluster([], depsWith(), bounds)).toEqual(silent);
    const untrusted = scriptedEndpoint('https://b:1', {
      memberList: async () => {
        throw new EtcdError('unavailable', 'its certificate is of nobody we know');
      },
    });
    const answer = await surveyCluster(
      at('http://a:1', 'https://b:1'),
      depsWith(untrusted),
      bounds,
    );
    expect(answer).toEqual({ kind: 'silent', distrusted: ['https://b:1'] });
  });

  test('uses the endpoint that responds', async () => {
    const answering = scriptedEndpoint('http://b:1', {
      memberList: async () => ({ clusterId: 'c1', members: [] }),
      get: async () => null,
    });
    const urls = at('http://a:1', 'http://b:1');
    expect(await surveyCluster(urls, depsWith(answering), bounds)).toEqual({
      kind: 'answers',
      clusterId: 'c1',
      members: [],
      answering: [],
      record: null,
    });
  });

  test('reports the size of a large database', async () => {
    const large = scriptedEndpoint('http://b:2379', {
      memberList: async () => ({ clusterId: 'c1', members: [member('b')] }),
      get: async () => null,
      status: async () => ({ ...status('b', { dbSizeBytes: 4.05e9 }), alarms: [] }),
    });
    const answer = await surveyCluster(at('http://b:2379'), depsWith(large), bounds);
    expect(answer).toMatchObject({ databaseBytes: 4e9 });
  });

  test('ignores an endpoint that returns no member list', async () => {
    const withoutMemberList = scriptedEndpoint('http://a:1', { get: async () => null });
    const answer = await surveyCluster(at('http://a:1'), depsWith(withoutMemberList), bounds);
    expect(answer.kind).toBe('silent');
  });

  /** The endpoint of a cluster with these members and this size in its record. */
  function cluster(clusterId: string, names: readonly string[], requiredSize = 3) {
    const value = JSON.stringify({ lineage: `of-${clusterId}`, requiredSize });
    const members = names.map((name) => member(name));
    return scriptedEndpoint(`http://${clusterId}:1`, {
      memberList: async () => ({ clusterId, members }),
      get: async (key) => ({ key, value, createRevision: '1', modRevision: '1' }),
    });
  }
  const claimed = (...ids: readonly string[]) =>
    ids.map((clusterId) => ({ clientUrl: `http://${clusterId}:1`, clusterId }));

  test('S22: picks the cluster that lists this node when there are several', async () => {
    const deps = depsWith(cluster('c9', ['x', 'y', 'z']), cluster('c1', ['a', 'b', 'c']));
    const answer = await surveyCluster(claimed('c9', 'c1'), deps, bounds);
    expect(answer).toMatchObject({ kind: 'answers', clusterId: 'c1' });
  });

  test('S22: where nothing tells them apart, it names them all', async () => {
    const deps = depsWith(cluster('c9', ['x', 'y']), cluster('c1', ['b', 'c']));
    const answer = await surveyCluster(claimed('c9', 'c1'), deps, bounds);
    expect(answer).toMatchObject({
      kind: 'several',
      clusters: [{ clusterId: 'c9' }, { clusterId: 'c1' }],
    });
  });

  test.each([
    ['is inconclusive', 'x', true, { kind: 'silent', candidate: 'c9' }],
    ['is conclusive if it lists this node', 'a', true, { kind: 'answers', clusterId: 'c9' }],
    [
      'is conclusive if the other cluster is not serving',
      'x',
      false,
      { kind: 'answers', clusterId: 'c9' },
    ],
  ])(
    'S22: one response while another cluster is unreachable %s',
    async (_, name, serves, expected) => {
      const targets = claimed('c9', 'c1').map((target) => ({ ...target, serves }));
      expect(await surveyCluster(targets, depsWith(cluster('c9', [name])), bounds)).toMatchObject(
        expected,
      );
    },
  );

  test('S22: an answer of another cluster than the node says it is of is none', async () => {
    const elsewhere = [{ clientUrl: 'http://c9:1', clusterId: 'c1' }];
    const answer = await surveyCluster(elsewhere, depsWith(cluster('c9', ['x'])), bounds);
    expect(answer).toEqual(silent);
  });

  test('S15: finds the cluster that replaced ours, even without quorum', async () => {
    const parent = { lineage: 'l1', snapshotId: 's1', revision: 9, replaces: 'l1' };
    const record = { lineage: 'l2', requiredSize: 3, parent };
    const pair = { value: JSON.stringify(record), createRevision: '1', modRevision: '1' };
    const lost = async () => Promise.reject(new EtcdError('no-leader', 'no leader'));
    const heir = scriptedEndpoint('http://c2:1', {
      memberList: (options) =>
        options?.linearizable === false
          ? Promise.resolve({ clusterId: 'c2', members: [] })
          : lost(),
      get: (key, options) =>
        options?.linearizable === false ? Promise.resolve({ key, ...pair }) : lost(),
    });
    const probeFrom = (lineage: string) => {
      const seeker = identity('a', { clusterId: 'c1', lineage });
      return surveyCluster(claimed('c2'), { ...depsWith(heir), seeker }, bounds);
    };
    expect(await probeFrom('l1')).toEqual({
      kind: 'silent',
      heir: { clusterId: 'c2', members: [], record },
    });
    expect(await probeFrom('l7')).toEqual(silent);
  });
});
