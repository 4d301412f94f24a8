import { asyncScheduler, firstValueFrom, NEVER, of, take, toArray } from 'rxjs';
import { expect, test } from 'vitest';
import type { MemberList } from '../../../../../machines/facts.ts';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { probeOwn$ } from '../../../../../src/adapters/etcd/probes/probe-local-etcd.ts';
import {
  firstAvailableLister,
  probeMembers$,
} from '../../../../../src/adapters/etcd/probes/probe-members.ts';
import { scriptedEndpoint, scriptedPool } from '../scripted-endpoint.ts';

const timing = { timeoutMs: 100, scheduler: asyncScheduler, now: () => 42 };
const noQuorum = () => Promise.reject(new EtcdError('no-leader', 'no leader'));

test('one failed check does not hide the results of the others', async () => {
  const endpoint = scriptedEndpoint('http://a:1', {
    transact: noQuorum,
    serializableRead: async () => {},
  });
  const probe = await firstValueFrom(probeOwn$(endpoint, { ...timing, intervalMs: 1_000 }));
  expect(probe).toEqual({
    atMs: 42,
    probe: {
      linearizable: { code: 'no-leader', message: 'no leader' },
      serializable: 'ok',
      status: { code: 'unavailable', message: 'http://a:1 has no answer' },
      alarms: [],
    },
  });
});

test('a read that etcd denies for lack of permission still shows quorum', async () => {
  const transact = () => Promise.reject(new EtcdError('permission', 'permission denied'));
  const endpoint = scriptedEndpoint('http://a:1', { transact });
  const { probe } = await firstValueFrom(probeOwn$(endpoint, { ...timing, intervalMs: 1_000 }));
  expect(probe).toMatchObject({ linearizable: 'ok' });
});

test('the quorum read returns the pause and the desired cluster size', async () => {
  const pause = { by: 'ann@db1', why: 'moving racks' };
  const revisions = { createRevision: '7', modRevision: '7' };
  const size = { lineage: 'l1', requiredSize: 3, wantedSize: 5 };
  const values: Record<string, unknown> = { '/_e2d/pause': pause, '/_e2d/cluster': size };
  const endpoint = scriptedEndpoint('http://a:1', {
    transact: async ({ success }) => ({
      succeeded: true,
      found: success.map(({ key }) => [
        { key, value: JSON.stringify(values[key]), ...revisions, leaseId: '70' },
      ]),
      revision: '8',
    }),
    timeToLive: async () => 60,
  });
  const { probe } = await firstValueFrom(probeOwn$(endpoint, { ...timing, intervalMs: 1_000 }));
  expect(probe).toMatchObject({ linearizable: 'ok', pause: { ...pause, untilMs: 60_042 }, size });
});

test('known members are probed even while the member list cannot be read', async () => {
  const a = { id: 'a', name: 'a', peerUrls: [], clientUrls: ['http://a:1'], learner: false };
  const list: MemberList = { clusterId: 'c1', members: [a] };
  const responses = [() => Promise.resolve(list), noQuorum];
  const endpoint = scriptedEndpoint('http://b:1', {
    memberList: () => (responses.shift() ?? noQuorum)(),
  });
  const options = { ...timing, endpoint, endpoints: scriptedPool(), everyMs$: of(1), now$: NEVER };
  const probes = await firstValueFrom(probeMembers$(options).pipe(take(2), toArray()));
  expect(probes.map(({ members }) => ('code' in members ? members.code : 'list'))).toEqual([
    'list',
    'no-leader',
  ]);
  expect(probes.map(({ faults }) => faults['a']?.code)).toEqual(['unavailable', 'unavailable']);
});

test('the member list is read from the next endpoint if the first fails', async () => {
  const list: MemberList = { clusterId: 'c1', members: [] };
  const unreachable = scriptedEndpoint('http://a:1', {});
  const reachable = scriptedEndpoint('http://b:1', { memberList: async () => list });
  expect(await firstAvailableLister([unreachable, reachable]).memberList()).toBe(list);
  await expect(firstAvailableLister([unreachable]).memberList()).rejects.toThrow('http://a:1');
});
