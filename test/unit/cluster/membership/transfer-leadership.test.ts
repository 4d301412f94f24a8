import { expect, test } from 'vitest';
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

/** Three members with one leader. `onTransfer` handles a leadership transfer request. */
function clusterOf(leader: string, onTransfer: (cluster: { leader: string }, to: string) => void) {
  const state = { leader };
  const endpoints = ['a', 'b', 'c'].map((name) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members: ['a', 'b', 'c'].map((n) => member(n)) }),
      status: async () => ({
        ...status(name, { leaderId: `m${state.leader}`, raftAppliedIndex: name === 'b' ? 9 : 10 }),
        alarms: [],
      }),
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
