import { expect, test } from 'vitest';
import { checkQuorumMargin } from '../../../../machines/preflight/quorum-margin.ts';
import type { MemberReport } from '../../../../machines/status-report.ts';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import {
  handOver,
  probeCluster,
  transferOwnLeadership,
} from '../../../../src/cluster/membership/transfer-leadership.ts';
import { clientUrlOf, member, status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';

const { signal } = new AbortController();

/**
 * Three members with one leader. `onTransfer` handles a leadership transfer request. Each name in
 * `state.timeouts` makes one status request to that member time out.
 */
function clusterOf(leader: string, onTransfer: (cluster: { leader: string }, to: string) => void) {
  const state = { leader, timeouts: [] as string[] };
  const endpoints = ['a', 'b', 'c'].map((name) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members: ['a', 'b', 'c'].map((n) => member(n)) }),
      status: async () => {
        if (state.timeouts.includes(name)) {
          state.timeouts.splice(state.timeouts.indexOf(name), 1);
          throw new EtcdError('deadline', `${name} did not answer in time`);
        }
        const raftAppliedIndex = name === 'b' ? 9 : 10;
        return { ...status(name, { leaderId: `m${state.leader}`, raftAppliedIndex }), alarms: [] };
      },
      moveLeader: async (to) => onTransfer(state, to),
    }),
  );
  const pool = scriptedPool(...endpoints);
  return { state, cluster: { own: pool.at(clientUrlOf('a')), endpoints: pool } };
}

async function transferToB(onTransfer: Parameters<typeof clusterOf>[1]) {
  const { cluster } = clusterOf('a', onTransfer);
  const request = { seen: await probeCluster(cluster, signal), from: 'ma', to: 'mb' };
  return handOver(request, { ...cluster, clock: systemClock, signal });
}

test('a transfer is complete once a majority follows the new leader', async () => {
  const outcome = await transferToB((cluster, to) => {
    cluster.leader = to.slice(1);
  });
  expect(outcome).toMatchObject({ leaderId: 'mb', fault: null });
});

test('a transfer ends when the leader abandons it and stays leader', async () => {
  const outcome = await transferToB(() => {
    throw new EtcdError('deadline', 'leader transfer took too long');
  });
  expect(outcome).toMatchObject({ leaderId: 'ma', fault: { code: 'deadline' } });
});

test('a stopping leader hands over to the voter with the most advanced log', async () => {
  const { state, cluster } = clusterOf('a', (led, to) => {
    led.leader = to.slice(1);
  });
  expect(await transferOwnLeadership(cluster, [], signal)).toEqual({ moved: true });
  expect(state.leader).toBe('c');
  expect(await transferOwnLeadership(cluster, [], signal)).toEqual({ moved: false });
});

test('S25: a leaving leader skips voters that are also leaving', async () => {
  const { state, cluster } = clusterOf('a', (led, to) => {
    led.leader = to.slice(1);
  });
  expect(await transferOwnLeadership(cluster, ['mc'], signal)).toEqual({ moved: true });
  expect(state.leader).toBe('b');
});

test.each([
  { slow: 'the leader', timeouts: ['a'], next: 'c' },
  { slow: 'both followers', timeouts: ['b', 'c'], next: 'c' },
  { slow: 'one follower', timeouts: ['c'], next: 'b' },
])('leadership is transferred despite a slow answer from $slow', async ({ timeouts, next }) => {
  const { state, cluster } = clusterOf('a', (led, to) => {
    led.leader = to.slice(1);
  });
  state.timeouts.push(...timeouts);
  expect(await transferOwnLeadership(cluster, [], signal)).toEqual({ moved: true });
  expect(state.leader).toBe(next);
});

test('a transfer fails with the reason if the followers time out twice', async () => {
  const { state, cluster } = clusterOf('a', () => {});
  state.timeouts.push('b', 'c', 'b', 'c');
  await expect(transferOwnLeadership(cluster, [], signal)).rejects.toThrow('answered in time');
});

test('a transfer that times out is not repeated, because each one pauses writes', async () => {
  const requests = [];
  const { cluster } = clusterOf('a', (_, to) => {
    requests.push(to);
    throw new EtcdError('deadline', 'leader transfer took too long');
  });
  await expect(transferOwnLeadership(cluster, [], signal)).rejects.toThrow('took too long');
  expect(requests).toEqual(['mc']);
});

test('S27: a preview knows of the deleted files that a node reports', async () => {
  const { cluster } = clusterOf('a', () => undefined);
  const report = { members: [{ id: 'mc', problem: 'missing-files' } as MemberReport] };
  const [finding] = checkQuorumMargin(await probeCluster({ ...cluster, report }, signal));
  expect(finding?.cause).toContain('c is not healthy');
});
