import { describe, expect, test } from 'vitest';
import type { DataOwner } from '../../../../../machines/disk-facts.ts';
import { withOwnEtcd } from '../../../../../src/adapters/etcd/client/own-endpoint.ts';
import { status } from '../../../../support/builders.ts';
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

describe('an address where the node’s own etcd answered last', () => {
  const owner = { memberId: 'ma', clusterId: 'c1' };

  function answeredByOwn() {
    const address = { servedBy: 'a', isRefusing: false, calls: [] as string[] };
    let responder: DataOwner | null = owner;
    const answer = async (method: string) => {
      address.calls.push(method);
      const isRefused = address.isRefusing && method !== 'status';
      responder = isRefused ? null : status(address.servedBy);
      if (isRefused) throw new Error('no leader');
      return { ...status(address.servedBy), alarms: [] };
    };
    const endpoint = {
      ...scriptedEndpoint(clientUrl, {
        status: () => answer('status'),
        get: () => answer('get').then(() => null),
        put: () => answer('put').then(() => '1'),
      }),
      lastResponder: () => responder,
    };
    const pool = withOwnEtcd(scriptedPool(endpoint), { clientUrl, owner: async () => owner });
    return { own: pool.at(clientUrl), address };
  }

  test('is read with one request, but still checked before a write', async () => {
    const { own, address } = answeredByOwn();
    await own.get('k');
    await own.put('k', 'v');
    expect(address.calls).toEqual(['get', 'status', 'put']);
  });

  test.each([
    ['response', false],
    ['error', true],
  ])('S22: does not pass on the %s of another etcd that took over', async (_, isRefusing) => {
    const { own, address } = answeredByOwn();
    Object.assign(address, { servedBy: 'b', isRefusing });
    await expect(own.get('k')).rejects.toMatchObject({ code: 'wrong-member' });
    await expect(own.get('k')).rejects.toMatchObject({ code: 'wrong-member' });
    expect(address.calls).toEqual(['get', 'status', 'status']);
  });
});
