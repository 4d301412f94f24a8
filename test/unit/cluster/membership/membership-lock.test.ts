import { expect, test } from 'vitest';
import {
  additionsPrefix,
  additionsPrefixOf,
  removalsPrefix,
} from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { acquireLock } from '../../../../src/cluster/membership/membership-lock.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';

const known = { node: 'db1', change: 'remove a' };
const unknown = { node: 'unknown', change: 'unknown' };

test.each([
  [JSON.stringify(known), known],
  ['{', unknown],
  ['{"node":"db1"}', unknown],
  [JSON.stringify({ ...known, node: '\u001b[2J' }), unknown],
  [JSON.stringify({ ...known, change: 'x'.repeat(257) }), unknown],
])('a lock with the value %j has the holder %j', async (value, holder) => {
  const pair = { key: '/_e2d/membership/lock', value, createRevision: '1', modRevision: '1' };
  const etcd = scriptedEndpoint('http://a:1', {
    grantLease: async () => '1',
    revokeLease: async () => undefined,
    transact: async () => ({ succeeded: false, found: [[pair]], revision: '1' }),
  });
  const attempt = await acquireLock(etcd, { node: 'db2', change: 'add' }, { timeoutMs: 1000 });
  expect(attempt).toEqual({ kind: 'busy', holder });
});

const counted = { value: '', createRevision: '1', modRevision: '1', leaseId: '7' };

test('a removal or addition record without a lease does not count', async () => {
  const { leaseId: _, ...withoutLease } = counted;
  const removals = [
    { ...counted, key: `${removalsPrefix}a` },
    { ...withoutLease, key: `${removalsPrefix}b` },
  ];
  const additions = [{ ...withoutLease, key: `${additionsPrefixOf('http://a:2380')}1` }];
  const etcd = scriptedEndpoint('http://a:1', {
    grantLease: async () => '1',
    transact: async () => ({ succeeded: true, found: [removals, additions], revision: '1' }),
  });
  const attempt = await acquireLock(etcd, { node: 'db2', change: 'add' }, { timeoutMs: 1000 });
  const lock = { removedLastHour: ['a'], unfinishedAdditions: [] };
  expect(attempt).toMatchObject({ kind: 'held', lock });
});

test('repeated disk losses at one address count once', async () => {
  const lost = (id: string, peerUrl: string, modRevision: string) => ({
    ...counted,
    key: `${removalsPrefix}${id}`,
    modRevision,
    value: JSON.stringify({ kind: 'sameAddress', peerUrl }),
  });
  const removals = [lost('a', 'http://a:2380', '12'), lost('b', 'http://a:2380', '9')];
  const etcd = scriptedEndpoint('http://a:1', {
    grantLease: async () => '1',
    transact: async () => ({
      succeeded: true,
      found: [[...removals, lost('c', 'http://c:2380', '10')]],
      revision: '1',
    }),
  });
  const attempt = await acquireLock(etcd, { node: 'db2', change: 'add' }, { timeoutMs: 1000 });
  const replacements = ['b', 'c', 'a'].map((memberId) => expect.objectContaining({ memberId }));
  expect(attempt).toMatchObject({ lock: { removedLastHour: ['c', 'a'], replacements } });
});

test('a foreign key among the additions does not block the lock', async () => {
  const url = 'http://a:2380';
  const keys = [`${additionsPrefixOf(url)}1`, `${additionsPrefix}%/x`];
  const additions = keys.map((key) => ({ ...counted, key }));
  const etcd = scriptedEndpoint('http://a:1', {
    grantLease: async () => '1',
    transact: async () => ({ succeeded: true, found: [[], additions], revision: '1' }),
  });
  const attempt = await acquireLock(etcd, { node: 'db2', change: 'add' }, { timeoutMs: 1000 });
  expect(attempt).toMatchObject({ kind: 'held', lock: { unfinishedAdditions: [url] } });
});
