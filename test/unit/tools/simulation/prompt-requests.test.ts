import { expect, test } from 'vitest';
import { storeDepartureRequest } from '../../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import { clientOf, machineAt, memberIdOf, resultOf, settledWorld } from './checkers/run-world.ts';

/** The members are probed only once a minute, as by default. */
const slowProbes = { healthCheckTimeoutMs: 300_000 };

test('S25: a leader that is asked to leave is removed without waiting for a probe', async () => {
  const run = await settledWorld([], slowProbes);
  const etcd = clientOf(run.world, machineAt(run.world, 0));
  const { leaderId } = await resultOf(run, etcd.status(), 100);
  const { name = '' } = run.world.machines.find((one) => memberIdOf(one) === leaderId) ?? {};
  const request = { by: 'ann@db1', member: { id: leaderId ?? '', name }, at: new Date(0) };
  await resultOf(run, storeDepartureRequest(etcd, request, {}), 500);
  expect(run.changes).toMatchObject([{ kind: 'remove', memberId: leaderId }]);
});

test('an idle node probes no more often for its watch', async () => {
  const run = await settledWorld([], slowProbes);
  const { entries = [] } = machineAt(run.world, 0).e2dProcess ?? {};
  const { length } = entries;
  await resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put('/app', 'x'), 20_000);
  const types = entries.slice(length).map(({ event }) => event.type);
  expect(types.filter((type) => !type.startsWith('timer.'))).toEqual(Array(10).fill('etcd.probed'));
});
