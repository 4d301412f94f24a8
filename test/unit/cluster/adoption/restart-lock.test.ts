import { expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { pauseKey } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { acquireRestartLock } from '../../../../src/cluster/adoption/restart.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';

const { signal } = new AbortController();
const value = JSON.stringify({ by: 'ann', why: 'moving racks' });
const pause = { key: pauseKey, value, createRevision: '1', modRevision: '1' };

/** The only member of a cluster. Records which leases were revoked. */
function singleMemberEtcd(
  found: Awaited<ReturnType<EtcdEndpoint['transact']>>['found'],
  isFull = false,
) {
  const ended: string[] = [];
  const own = scriptedEndpoint('http://a:1', {
    grantLease: async () => {
      if (isFull) throw new EtcdError('no-space', 'database space exceeded');
      return '7';
    },
    revokeLease: async (id) => void ended.push(id),
    transact: async () => ({ succeeded: true, found, revision: '1' }),
  });
  const probe = () => Promise.reject(new Error('it is refused before that'));
  return { ended, leaving: { own, name: 'a', probe } };
}

test('S14: refuses to adopt by restart while the cluster is paused', async () => {
  const { ended, leaving } = singleMemberEtcd([[], [], [pause], []]);
  await expect(acquireRestartLock(leaving, signal)).rejects.toMatchObject({
    code: 'E2D_ADOPT_REFUSED',
    message: expect.stringContaining('paused by ann (moving racks)'),
    remedy: expect.stringContaining('e2d cluster resume'),
  });
  expect(ended, 'the turn is given back').toEqual(['7']);
});

test('S14: refuses to adopt by restart if the restart lock cannot be taken', async () => {
  await expect(
    acquireRestartLock(singleMemberEtcd([], true).leaving, signal),
  ).rejects.toMatchObject({
    code: 'E2D_ADOPT_REFUSED',
    message: expect.stringContaining('the database is full'),
  });
});
