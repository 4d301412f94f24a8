import { expect, test } from 'vitest';
import type { DataOwner } from '../../../../machines/disk-facts.ts';
import { withOwnEtcd } from '../../../../src/etcd/client/own-endpoint.ts';
import { status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../scripted-endpoint.ts';

const clientUrl = 'http://a:2379';

/** An address served by member `ma` of cluster `c1`. Records the keys written to it. */
function serving(owner: DataOwner | null) {
  const written: string[] = [];
  const endpoint = scriptedEndpoint(clientUrl, {
    status: async () => ({ ...status('a'), alarms: [] }),
    put: async (key) => {
      written.push(key);
      return '1';
    },
  });
  const pool = withOwnEtcd(scriptedPool(endpoint), { clientUrl, owner: async () => owner });
  return { own: pool.at(clientUrl), written };
}

test('reads from and writes to the node’s own etcd', async () => {
  const { own, written } = serving({ memberId: 'ma', clusterId: 'c1' });
  await own.put('k', 'v');
  expect(written).toEqual(['k']);
  expect(await own.status()).toMatchObject({ memberId: 'ma' });
});

test.each([
  ['another member', { memberId: 'mb', clusterId: 'c1' }, 'wrong-member'],
  ['another cluster', { memberId: 'ma', clusterId: 'c2' }, 'wrong-member'],
  ['any etcd while ours is not running', null, 'unavailable'],
])('S22: nothing is written to %s at our address', async (_, owner, code) => {
  const { own, written } = serving(owner);
  await expect(own.put('k', 'v')).rejects.toMatchObject({ code });
  await expect(own.status()).rejects.toMatchObject({ code });
  expect(written).toEqual([]);
});
