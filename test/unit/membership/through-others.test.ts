import { expect, test } from 'vitest';
import { systemClock } from '../../../src/clock/clock.ts';
import type { EndpointPool } from '../../../src/etcd/client/endpoint-pool.ts';
import { createEffects } from '../../../src/node/effects.ts';
import { scriptedEndpoint, scriptedPool } from '../etcd/scripted-endpoint.ts';
import { nodeOn } from '../node/scripted-host.ts';

const policy = {
  healthCheckTimeoutMs: 1_000,
  learnerTimeoutMs: 1_000,
  maxRemovalsPerHour: 3,
  learnerLagMaxEntries: 100,
};

/** An etcd of the given cluster that has quorum. Each write attempt is recorded in `asked`. */
function etcdOf(clusterId: string, url: string, asked: string[]) {
  return scriptedEndpoint(url, {
    status: async () => ({ clusterId }) as never,
    linearizableRead: async () => undefined,
    grantLease: async () => {
      asked.push(url);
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
  const asked: string[] = [];
  const pool = scriptedPool(etcdOf('theirs', 'http://a', asked), etcdOf('ours', 'http://b', asked));
  await changeThrough(pool, new AbortController().signal);
  expect(asked).toEqual(['http://b']);
});

test('a change that is cancelled while the first member is queried tries no other', async () => {
  const calledOff = new AbortController();
  const asked: string[] = [];
  const first = scriptedEndpoint('http://a', {
    status: async () => {
      calledOff.abort();
      throw new Error('aborted');
    },
  });
  const second = scriptedEndpoint('http://b', {
    status: async () => {
      asked.push('http://b');
      throw new Error('aborted');
    },
  });
  await changeThrough(scriptedPool(first, second), calledOff.signal);
  expect(asked).toEqual([]);
});
