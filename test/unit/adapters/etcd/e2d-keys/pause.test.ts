import { expect, test } from 'vitest';
import { EtcdError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import {
  desiredStateReader,
  endPause,
  parsePause,
} from '../../../../../src/adapters/etcd/e2d-keys/pause.ts';
import { acquireLock } from '../../../../../src/cluster/membership/membership-lock.ts';
import { scriptedEndpoint } from '../scripted-endpoint.ts';

const pause = { by: 'ann@db1', why: 'moving racks', at: '2026-12-20T09:00:00.000Z' };
const pair = {
  key: '/_e2d/pause',
  value: JSON.stringify(pause),
  createRevision: '7',
  modRevision: '7',
  leaseId: '70',
};
const bounds = { timeoutMs: 1_000 };
const paused = {
  transact: async () => ({ succeeded: true, found: [[pair], []], revision: '8' }),
};

test.each([
  [JSON.stringify(pause), pause],
  ['{"by":"ann@db1","why":"racks"}', { by: 'ann@db1', why: 'racks' }],
  ['', { by: null, why: null }],
  ['{"by":"ann@db1"}', { by: null, why: null }],
  [JSON.stringify({ ...pause, why: '\u001b[2J' }), { by: null, why: null }],
  [JSON.stringify({ ...pause, why: 'x'.repeat(257) }), { by: null, why: null }],
])('S1: the value %j under the pause key pauses the cluster', (value, expected) => {
  expect(parsePause(value)).toEqual(expected);
});

test.each([
  ['takes the lock', async () => '1'],
  [
    'cannot take the free lock because the database is full',
    () => Promise.reject(new EtcdError('no-space', 'database space exceeded')),
  ],
])('S14: a node that %s sees the pause', async (_, grantLease) => {
  const etcd = scriptedEndpoint('http://a:1', {
    grantLease,
    transact: async ({ success }) => ({
      succeeded: true,
      found: success.map(({ key }) => (key === pair.key ? [pair] : [])),
      revision: '8',
    }),
  });
  const attempt = await acquireLock(etcd, { node: 'db2', change: 'add' }, bounds);
  expect(attempt).toMatchObject({ kind: 'held', lock: { pause } });
});

test('the end of a pause is queried once a minute and cached in between', async () => {
  let nowMs = 0;
  let seconds = 7_200;
  const queried: string[] = [];
  const etcd = scriptedEndpoint('http://a:1', {
    ...paused,
    timeToLive: async (id) => {
      queried.push(id);
      return seconds;
    },
  });
  const read = desiredStateReader(etcd, () => nowMs);
  const until = async (atMs: number) => {
    nowMs = atMs;
    return (await read(bounds)).pause?.untilMs;
  };
  expect([await until(0), await until(2_000), await until(59_000)]).toEqual(
    Array(3).fill(7_200_000),
  );
  expect(queried).toEqual(['70']);
  // A new leader has reset the lease to its full TTL.
  seconds = 7_190;
  expect(await until(60_000)).toBe(7_250_000);
  expect(queried).toHaveLength(2);
});

test('a pause with an unknown end is still a pause', async () => {
  const etcd = scriptedEndpoint('http://a:1', paused);
  const found = await desiredStateReader(etcd, () => 0)(bounds);
  expect(found).toEqual({ pause: { ...pause, untilMs: null } });
});

test('a pause that was written back without its lease has no end', async () => {
  const { leaseId: _, ...withoutLease } = pair;
  const etcd = scriptedEndpoint('http://a:1', {
    transact: async () => ({ succeeded: true, found: [[withoutLease], []], revision: '8' }),
  });
  const found = await desiredStateReader(etcd, () => 0)(bounds);
  expect(found).toEqual({ pause: { ...pause, untilMs: null, isEndless: true } });
});

test.each([
  [pair.value, ['70']],
  ['of somebody else', []],
])('ending the pause %j revokes the leases %j', async (value, expectedRevoked) => {
  const revoked: string[] = [];
  const etcd = scriptedEndpoint('http://a:1', {
    transact: async () => ({ succeeded: true, found: [[{ ...pair, value }], []], revision: '8' }),
    revokeLease: async (id) => void revoked.push(id),
  });
  expect(await endPause(etcd, bounds)).not.toBeNull();
  expect(revoked).toEqual(expectedRevoked);
});
