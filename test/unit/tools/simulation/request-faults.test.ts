import { expect, test } from 'vitest';
import { UnrelatedClusterChecker } from '../../../../src/tools/simulation/checkers/unrelated-cluster.ts';
import { inject } from '../../../../src/tools/simulation/faults.ts';
import { isClusterHealthy } from '../../../../src/tools/simulation/health.ts';
import type { RequestFaultKind } from '../../../../src/tools/simulation/request-faults.ts';
import { settledWorld, type WorldRun } from './checkers/run-world.ts';

const requestFault = (kind: RequestFaultKind) => ({
  kind,
  atMs: 0,
  forMs: 1_000,
  machines: [1],
  strength: 0.3,
});

function members({ world }: WorldRun): number {
  return [...world.etcd.clusters().values()].at(-1)?.members.length ?? 0;
}

test.each<[RequestFaultKind, number]>([
  ['size-ordered', 1],
  ['member-leaves', 2],
])('%s removes members, and all return once the fault ends', async (kind, fewer) => {
  const run = await settledWorld();
  const end = inject(run.world, requestFault(kind));
  await run.pass(60_000);
  expect(members(run)).toBe(fewer);
  end?.();
  await run.pass(60_000);
  expect(members(run)).toBe(3);
});

test('the operator withdraws a removal again if a rollback brings it back', async () => {
  const run = await settledWorld();
  const withdraw = inject(run.world, requestFault('member-leaves'));
  while (members(run) === 3) await run.pass(1_000);
  const rollBack = inject(run.world, {
    ...requestFault('member-leaves'),
    kind: 'cluster-rolled-back',
  });
  withdraw?.();
  await run.pass(2_000);
  rollBack?.();
  await run.pass(60_000);
  expect(members(run)).toBe(3);
});

test('new settings reach every member and are then reverted', async () => {
  const run = await settledWorld();
  const settingsHashes = () => new Set(run.world.machines.map(({ etcdSettings }) => etcdSettings));
  const end = inject(run.world, requestFault('settings-ordered'));
  await run.pass(60_000);
  expect([...settingsHashes()]).toEqual([expect.any(String)]);
  end?.();
  await run.pass(60_000);
  expect([...settingsHashes()]).toEqual([undefined]);
});

test('S27: a node rejoins with the previous settings if etcd rejects the new ones', async () => {
  const run = await settledWorld();
  const rejoin = inject(run.world, { ...requestFault('settings-ordered'), kind: 'disk-lost' });
  inject(run.world, { ...requestFault('settings-ordered'), strength: 0.9 });
  await run.pass(1_000);
  rejoin?.();
  await run.pass(30_000);
  expect(isClusterHealthy(run.world)).toBe(true);
  expect(run.world.machines[1]?.etcdFallback?.reason).toContain('bad-flags');
});

test('a new etcd version reaches every member', async () => {
  const run = await settledWorld();
  const end = inject(run.world, { ...requestFault('settings-ordered'), strength: 0.5 });
  await run.pass(90_000);
  const versions = run.world.machines.map(
    ({ e2dProcess }) => e2dProcess?.node.driver.snapshot.context.identity.settings?.version,
  );
  expect(versions).toEqual(['3.6.99', '3.6.99', '3.6.99']);
  end?.();
});

test('rejected settings are tried on one member only, and all members keep running', async () => {
  const run = await settledWorld();
  const end = inject(run.world, { ...requestFault('settings-ordered'), strength: 0.8 });
  await run.pass(30_000);
  const refused = run.world.machines.filter(
    ({ e2dProcess }) => e2dProcess?.node.driver.snapshot.context.refusedSettings !== null,
  );
  expect(refused).toHaveLength(1);
  expect(run.world.machines.map(({ etcd }) => etcd?.isRunning)).toEqual([true, true, true]);
  end?.();
});

test('a paused cluster changes no members until it is resumed', async () => {
  const run = await settledWorld();
  const resume = inject(run.world, requestFault('cluster-paused'));
  await run.pass(5_000);
  const end = inject(run.world, requestFault('size-ordered'));
  await run.pass(30_000);
  expect(members(run)).toBe(3);
  resume?.();
  await run.pass(60_000);
  expect(members(run)).toBe(1);
  end?.();
});

test('requests pass over an unrelated etcd at a node’s address, as the commands do', async () => {
  const { world, pass } = await settledWorld();
  inject(world, { ...requestFault('cluster-paused'), kind: 'stranger-at-port', machines: [0] });
  await pass(3_000);
  inject(world, { ...requestFault('cluster-paused'), machines: [0] });
  inject(world, requestFault('member-leaves'));
  await pass(2_000);
  const checker = new UnrelatedClusterChecker(() => world);
  checker.finish(world);
  expect(world.strangers.size).toBe(1);
  expect(checker.violations).toEqual([]);
});
