import { expect, test } from 'vitest';
import { requestSettings } from '../../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import { type Fault, inject } from '../../../../src/tools/simulation/faults.ts';
import { clearClusterState } from '../../../../src/tools/simulation/operator/actions.ts';
import { isOneHealthyCluster, repair } from '../../../../src/tools/simulation/repair.ts';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import {
  clientOf,
  emptyWorld,
  loseAllDisks,
  machineAt,
  settledWorld,
} from './checkers/run-world.ts';

const ignore = () => undefined;

function faultOf(kind: Fault['kind'], machines: readonly number[]): Fault {
  return { kind, atMs: 0, forMs: 8_000, machines, strength: 0 };
}

test('recovers from the one member whose database is not damaged', async () => {
  const { world, pass } = await settledWorld();
  inject(world, faultOf('database-damaged', [0, 1]))?.();
  await pass(20_000);
  expect(isOneHealthyCluster(world)).toBe(false);
  const { log, violations } = await repair(world, ignore);
  expect([log, violations]).toEqual([['e2d recover on n3'], []]);
});

test('recovers if the leader is lost while a learner catches up', async () => {
  const { world, pass, changes } = await settledWorld();
  const processes = () => [...world.etcd.clusters().values()].flatMap((one) => one.processes);
  const leader = world.machines.find(({ address }) =>
    processes().some(({ host, role }) => host === address && role === 'leader'),
  )!;
  const [learner, survivor] = world.machines.filter((one) => one !== leader);
  const start = learner!.powerOff();
  learner!.disk.wipe();
  start();
  const isLearning = () => statusOf(learner!)?.quorum.state === 'held';
  for (let step = 0; step < 3_000 && !isLearning(); step += 1) await pass(10);
  expect(changes.at(-1)).toMatchObject({ kind: 'addLearner' });
  leader.powerOff();
  leader.isGone = true;
  await pass(30_000);
  expect(statusOf(learner!)?.quorum.state).toBe('lost');
  const { log, violations } = await repair(world, ignore);
  expect(violations).toEqual([]);
  expect(log).toContain(`e2d recover on ${survivor!.name}`);
});

test('raises the removal limit that keeps a node from rejoining', async () => {
  const { world, pass } = await settledWorld([], { maxRemovalsPerHour: 0 });
  inject(world, faultOf('database-damaged', [1]))?.();
  await pass(20_000);
  const { log, violations } = await repair(world, ignore);
  expect(log).toContain('restart n2 with --max-removals-per-hour 1');
  expect(violations).toEqual([]);
});

test('gives both CAs to a member that is cut off while certificates are reissued', async () => {
  const { world, pass } = await settledWorld();
  world.rotationPhase = 'reissue';
  for (const machine of world.machines.slice(1)) {
    machine.certificates = { trusted: 'both', issuer: 'new', inEtcd: 'both' };
  }
  await pass(10_000);
  const { log, violations } = await repair(world, ignore);
  expect([log, violations]).toEqual([['issue new certificates for n1'], []]);
});

test('resets a node that has lost its disk and has no backup', async () => {
  const run = await settledWorld([], { size: 1 });
  await loseAllDisks(run);
  await run.pass(5_000);
  const { log, violations } = await repair(run.world, ignore);
  expect([log, violations]).toEqual([['e2d reset on n1'], []]);
});

test('fails if a remedy does not work', async () => {
  const run = await settledWorld([], { size: 1 });
  await loseAllDisks(run);
  await run.pass(5_000);
  machineAt(run.world, 0).launchEnds = 'bad-flags';
  const { isHealthy, violations } = await repair(run.world, ignore);
  expect(isHealthy).toBe(false);
  expect(violations).toMatchObject([
    { rule: 'S28', sentence: expect.stringContaining('the remedies did not work') },
  ]);
});

test('fails if no node names a remedy that the operator can follow', async () => {
  const { world } = await settledWorld([], { size: 1 });
  machineAt(world, 0).powerOff();
  const { violations } = await repair(world, ignore);
  expect(violations).toMatchObject([
    { rule: 'S28', sentence: expect.stringContaining('no node names a usable remedy') },
  ]);
});

test('adopts the running members of another manager without restarting them', async () => {
  const { world, pass } = emptyWorld();
  expect(inject(world, faultOf('members-adopted', [0]))).not.toBeNull();
  const pids = () => world.machines.map(({ etcd }) => etcd?.pid);
  const before = pids();
  await pass(25_000);
  expect(isOneHealthyCluster(world)).toBe(true);
  expect(pids()).toEqual(before);
  expect(inject(world, faultOf('members-adopted', [0]))).toBeNull();
});

test.each([
  ['its data', false],
  ['no data', true],
])('issues certificates for a node with a retired CA and %s', async (_, isEmpty) => {
  const { world, pass } = await settledWorld([], { healthCheckTimeoutMs: 600_000 });
  const away = machineAt(world, 2);
  const start = away.powerOff();
  if (isEmpty) away.disk.wipe();
  world.rotationPhase = 'done';
  for (const machine of world.machines.filter((one) => one !== away)) {
    machine.certificates = { trusted: 'new', issuer: 'new', inEtcd: 'new' };
  }
  start();
  await pass(20_000);
  const { log, violations } = await repair(world, ignore);
  expect([log, violations]).toEqual([['issue new certificates for n3'], []]);
});

test.each([
  ['has never been a member', true, 'restart n3 with TLS'],
  ['remembers a plain cluster', false, 'reset n3, and restart it with TLS'],
])('enables TLS on an empty node that %s', async (_, isNew, step) => {
  const { world, pass } = isNew ? emptyWorld() : await settledWorld();
  const starts = world.machines.map((machine) => machine.powerOff());
  for (const machine of world.machines) machine.disk.wipe();
  for (const machine of world.machines.slice(0, 2)) {
    clearClusterState(machine);
    machine.tlsStep = 'done';
  }
  for (const start of starts) start();
  await pass(10_000);
  const { log, violations } = await repair(world, ignore);
  expect([log.at(-1), violations]).toEqual([step, []]);
});

test('a repair is not over while etcd has only just restarted', async () => {
  const { world } = await settledWorld([], { size: 1 });
  const endpoint = clientOf(world, machineAt(world, 0));
  const changed = () => ({ flags: { 'snapshot-count': '5000' } });
  const request = { by: 'ann@db1', what: 'a flag', changed, at: new Date(0) };
  const requestAtMs = world.time.nowMs() + 10_100;
  world.time.setTimeout(() => void requestSettings(endpoint, request, {}), 10_100);
  await repair(world, ignore);
  expect(world.time.nowMs()).toBeGreaterThan(requestAtMs + 20_000);
});
