import { expect, test } from 'vitest';
import type { Transaction } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { changeKey, lockKey } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { attemptRecoverableLock } from '../../../../src/cluster/membership/locked-work.ts';
import { member, peerUrlOf } from '../../../support/builders.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';

const members = [member('a'), member('b'), member('c', { learner: true })];

interface Left {
  readonly holder?: object;
  readonly record?: object;
}

/** Attempts a lock that has lease 7, in a cluster with the voters a and b and the learner c. */
async function attempt(purpose: string, { holder, record }: Left): Promise<string> {
  const pair = (key: string, value: object) => ({
    ...{ key, value: JSON.stringify(value) },
    ...{ createRevision: '1', modRevision: '1', leaseId: '7' },
  });
  const lock = pair(lockKey, { node: 'a', change: 'remove', process: 'dead', ...holder });
  const endpoint = scriptedEndpoint('http://a:1', {
    linearizableRead: async () => undefined,
    grantLease: async () => '8',
    revokeLease: async () => undefined,
    memberList: async () => ({ clusterId: 'c1', members }),
    get: async (key) => (key === lockKey ? lock : record ? pair(changeKey, record) : null),
    transact: async ({ conditions }: Transaction) => {
      const succeeded = conditions.every((one) => 'leaseId' in one && one.leaseId === '7');
      return { succeeded, found: succeeded ? [] : [[lock]], revision: '1' };
    },
  });
  const processes = { ownId: async () => 'own', hasExited: async (id: string) => id === 'dead' };
  return (await attemptRecoverableLock(purpose, { endpoint, nodeName: 'a', processes }, {})).kind;
}

test('S14: a lock is taken over only from a process that is proven dead', async () => {
  expect(await attempt('promote', {})).toBe('held');
  expect(await attempt('promote', { holder: { process: 'on-a-clone' } })).toBe('busy');
  expect(await attempt('promote', { holder: { process: undefined } })).toBe('busy');
});

test('S14: a restart lock passes only to another restart', async () => {
  expect(await attempt('restart', { holder: { change: 'restart' } })).toBe('held');
  expect(await attempt('promote', { holder: { change: 'restart' } })).toBe('busy');
});

test('S14: a lock is not taken over while its change may be in flight', async () => {
  const after = (change: object, id = '7') => attempt('promote', { record: { id, change } });
  expect(await after({ kind: 'remove', memberId: 'mb' })).toBe('busy');
  expect(await after({ kind: 'promote', memberId: 'mc' })).toBe('busy');
  expect(await after({ kind: 'addLearner', peerUrl: peerUrlOf('d') })).toBe('busy');
  expect(await after({ kind: 'move', memberId: 'mb', peerUrl: peerUrlOf('b') })).toBe('busy');
  expect(await after({})).toBe('busy');

  expect(await after({ kind: 'remove', memberId: 'md' })).toBe('held');
  expect(await after({ kind: 'promote', memberId: 'mb' })).toBe('held');
  expect(await after({ kind: 'addLearner', peerUrl: peerUrlOf('c') })).toBe('held');
  expect(await after({ kind: 'remove', memberId: 'mb' }, '6')).toBe('held');
});
