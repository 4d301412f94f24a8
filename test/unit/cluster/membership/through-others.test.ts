import { expect, test } from 'vitest';
import type { EndpointPool } from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { createEffects } from '../../../../src/node/effects.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';
import { nodeOn } from '../../node/scripted-host.ts';

const policy = {
  healthCheckTimeoutMs: 1_000,
  learnerTimeoutMs: 1_000,
  maxRemovalsPerHour: 3,
  learnerLagMaxEntries: 100,
};

/** An etcd of the given cluster that has quorum. Each write attempt is recorded in `asked`. */
function etcdOf(clusterId: string, url: string, attempts: string[]) {
  return scriptedEndpoint(url, {
    status: async () => ({ clusterId }) as never,
    linearizableRead: async () => undefined,
    grantLease: async () => {
      attempts.push(url);
      throw new Error('enough for a test');
    },
  });
}

async function changeThrough(pool: EndpointPool, signal: AbortSignal) {
  const { resources } = await nodeOn({});
  const { changeMembership } = createEffects({
    ...resources,
    endpoints: pool,
    clock: systemClock,
  });
  const change = { kind: 'promote', memberId: 'm1' } as const;
  const reason = { rule: 'S13', sentence: 'it has caught up' } as const;
  const through = { endpoints: ['http://a', 'http://b'], clusterId: 'ours' };
  return changeMembership({ ...through, change, requiredSize: 3, policy, reason }, signal);
}

test('S22: a change goes through the first member that responds with our cluster id', async () => {
  const attempts: string[] = [];
  const pool = scriptedPool(
    etcdOf('theirs', 'http://a', attempts),
    etcdOf('ours', 'http://b', attempts),
  );
  await changeThrough(pool, new AbortController().signal);
  expect(attempts).toEqual(['http://b']);
});

test('a change that is cancelled while the first member is queried tries no other', async () => {
  const controller = new AbortController();
  const attempts: string[] = [];
  const first = scriptedEndpoint('http://a', {
    status: async () => {
      controller.abort();
      throw new Error('aborted');
    },
  });
  const second = scriptedEndpoint('http://b', {
    status: async () => {
      attempts.push('http://b');
      throw new Error('aborted');
    },
  });
  await changeThrough(scriptedPool(first, second), controller.signal);
  expect(attempts).toEqual([]);
});

test('S22: a joining node neither uses nor locks an etcd that replaced ours', async () => {
  const attempts: string[] = [];
  let clusterId = 'ours';
  const endpoint = {
    ...etcdOf('ours', 'http://a', attempts),
    status: async () => ({ clusterId }) as never,
    versions: async () => null as never,
    memberList: async () => {
      clusterId = 'theirs';
      return { clusterId: 'ours', members: [] } as never;
    },
  };
  const { resources } = await nodeOn({});
  resources.host.fitEtcd = async () => {
    attempts.push('fitEtcd');
    return null;
  };
  const endpoints = scriptedPool(endpoint);
  const { addLearner } = createEffects({ ...resources, endpoints, clock: systemClock });
  const reason = { rule: 'S13', sentence: 'there is a vacancy' } as const;
  const through = { endpoints: ['http://a'], clusterId: 'ours', requiredSize: 3, policy, reason };
  const request = { ...through, peerUrl: 'http://c:2380' };
  const outcome = await addLearner(request, new AbortController().signal);
  expect(attempts).toEqual([]);
  expect(outcome).toMatchObject({
    kind: 'failed',
    fault: { message: expect.stringContaining('theirs') },
  });
});

test('S22: an etcd that takes the address while the lock is held gets no write', async () => {
  const writes: string[] = [];
  let clusterId = 'ours';
  const endpoint = scriptedEndpoint('http://a', {
    status: async () => ({ clusterId }) as never,
    linearizableRead: async () => undefined,
    grantLease: async () => '7',
    transact: async () => {
      writes.push(clusterId);
      return { succeeded: true, found: [] } as never;
    },
    memberList: async () => {
      clusterId = 'theirs';
      return { clusterId: 'ours', members: [] } as never;
    },
  });
  await changeThrough(scriptedPool(endpoint), new AbortController().signal);
  expect(clusterId).toBe('theirs');
  expect(writes).toEqual(['ours']);
});
