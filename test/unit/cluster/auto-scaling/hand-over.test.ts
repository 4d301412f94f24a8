import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { handOverMember } from '../../../../src/cluster/auto-scaling/hand-over.ts';
import { member } from '../../../support/builders.ts';

/** Makes one attempt through an etcd. By default, its member list lacks this node. */
function handOver({ clusterId = 'c1', hasQuorum = true, names = ['b', 'c'], laterId = 'c1' }) {
  const record = { value: JSON.stringify({ lineage: 'l1', requiredSize: 3 }) };
  const etcd = {
    transact: async () => {
      if (!hasQuorum) throw new Error('no leader');
      return { found: [[record], []], revision: '1' };
    },
    memberList: async () => ({ clusterId, members: names.map((name) => member(name)) }),
    status: async () => ({ clusterId: laterId }),
  };
  const stop = new AbortController();
  const deps = {
    endpoints: { at: () => etcd },
    clock: systemClock,
    config: { urls: { peerAdvertise: 'http://a:2380' } },
    log: { debug: (message: string) => stop.abort(message) },
    memberId: 'ma',
  } as unknown as Parameters<typeof handOverMember>[1];
  const request = {
    clusterId: 'c1',
    endpoints: ['http://b:2379'],
    rule: 'S25',
    reason: '',
  } as const;
  return handOverMember(request, deps, stop.signal).then(() => 'confirmed', String);
}

test('a hand-over is confirmed by a member list without this node', async () => {
  expect(await handOver({})).toBe('confirmed');
});

test('S22: a hand-over is not confirmed by another cluster', async () => {
  expect(await handOver({ clusterId: 'c2' })).toContain('it belongs to cluster c2');
});

test('S1: a hand-over is not confirmed by a member without quorum', async () => {
  expect(await handOver({ hasQuorum: false })).toContain('no leader');
});

test('S22: no request to leave goes to a cluster that has just taken the address', async () => {
  const outcome = await handOver({ names: ['a', 'b', 'c'], laterId: 'c2' });
  expect(outcome).toContain('is served by cluster c2');
});
