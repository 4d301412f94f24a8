import { expect, test } from 'vitest';
import {
  canRestore,
  LivenessChecker,
} from '../../../../../src/tools/simulation/checkers/liveness.ts';
import { inject } from '../../../../../src/tools/simulation/faults.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import {
  clientOf,
  emptyWorld,
  machineAt,
  memberIdOf,
  resultOf,
  settledWorld,
  stopAllE2d,
  withStore,
} from './run-world.ts';

function verdict(world: World) {
  const checker = new LivenessChecker();
  checker.finish(world);
  return {
    isWell: checker.isWell,
    said: checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`),
  };
}

test('accepts a cluster that has formed', async () => {
  const { world } = await settledWorld();
  expect(verdict(world)).toEqual({ isWell: true, said: [] });
});

test('reports a machine on which e2d is not running', async () => {
  const run = await settledWorld();
  machineAt(run.world, 1).powerOff();
  await run.pass(1_000);
  expect(verdict(run.world)).toEqual({ isWell: false, said: ['liveness n2 is not running'] });
});

test.each([
  ['e2d-gone', 0.9],
  ['other-cluster', 0.1],
] as const)('S7: expects no bootstrap after a lasting %s', async (kind, strength) => {
  const { world, pass } = emptyWorld();
  for (const machine of world.machines.slice(1)) machine.startE2d();
  await pass(1_000);
  inject(world, { kind, atMs: 0, forMs: 0, machines: [0], strength });
  await pass(5_000);
  machineAt(world, 0).startE2d();
  await pass(10_000);
  expect(verdict(world)).toEqual({ isWell: false, said: [] });
});

test('reports a hung e2d, even if its last state was healthy', async () => {
  const run = await settledWorld();
  machineAt(run.world, 1).pauseE2d();
  await run.pass(80_000);
  const { isWell, said } = verdict(run.world);
  expect(isWell).toBe(false);
  expect(said).toEqual([expect.stringMatching(/^liveness n2 is stuck in .*healthy/)]);
});

test('also reports an e2d that hangs while it is waiting', async () => {
  const run = await settledWorld();
  const { world } = run;
  for (const { address } of world.machines.slice(1)) {
    world.links.cut(['10.0.0.1'], [address]);
    world.links.cut([address], ['10.0.0.1']);
  }
  await run.pass(10_000);
  machineAt(world, 0).pauseE2d();
  await run.pass(80_000);
  expect(verdict(world).said).toContainEqual(expect.stringMatching(/^liveness n1 is stuck/));
});

test('a node whose etcd hangs is not healthy', async () => {
  const run = await settledWorld();
  machineAt(run.world, 1).pauseEtcd();
  expect(verdict(run.world).isWell).toBe(false);
});

test('reports the stopped nodes, not the node that waits for them', async () => {
  const run = await settledWorld();
  const { world } = run;
  for (const index of [0, 1]) {
    machineAt(world, index).powerOff();
    machineAt(world, index).disk.full = true;
  }
  await run.pass(30_000);
  const { said } = verdict(world);
  expect(said).toContain('liveness n1 is not running');
  expect(said.filter((line) => line.startsWith('liveness n3'))).toEqual([]);
});

test('reports nodes that all wait by a rule, unless they lost disks that they need', async () => {
  const run = await settledWorld();
  const { world } = run;
  const isolated = world.machines.map(({ address }) => address);
  for (const one of isolated) {
    world.links.cut(
      [one],
      isolated.filter((other) => other !== one),
    );
  }
  await run.pass(30_000);
  const { isWell, said } = verdict(world);
  expect(isWell).toBe(false);
  expect(said).toEqual([expect.stringMatching(/^liveness no data was lost, but .*n1 .*n2 .*n3 /)]);
  machineAt(world, 0).dataLost = true;
  machineAt(world, 0).disk.wipe();
  expect(verdict(world).said).toEqual([
    expect.stringMatching(/^liveness a quorum of disks is available, but .*n1 .*n2 .*n3 /),
  ]);
  machineAt(world, 1).disk.wipe();
  expect(verdict(world)).toEqual({ isWell: false, said: [] });
});

test('a cluster with a missing member is not healthy, even if its nodes are', async () => {
  const run = await settledWorld();
  const { world } = run;
  stopAllE2d(world);
  const gone = machineAt(world, 2);
  await resultOf(run, clientOf(world, machineAt(world, 0)).remove(memberIdOf(gone)));
  expect(verdict(world).isWell).toBe(false);
});

test('new nodes that find another cluster’s snapshot may wait for an operator', async () => {
  const { snapshots } = withStore;
  if (!snapshots) throw new Error('no store');
  const run = emptyWorld([], { snapshots: { ...snapshots, restorePolicy: 'manual' } });
  const { store, machines } = run.world;
  store?.putForeign({
    kind: 'single',
    id: 'etcd.snapshot',
    takenAt: '2026-01-01T00:00:00Z',
    storedBytes: 4_096,
  });
  for (const machine of machines) machine.startE2d();
  await run.pass(20_000);
  expect([...run.world.etcd.clusterIds]).toEqual([]);
  expect(verdict(run.world)).toEqual({ isWell: false, said: [] });
});

test('accepts a lost quorum only if it needs a member whose e2d is permanently down', async () => {
  const run = await settledWorld();
  const { world } = run;
  const stop = (index: number) => {
    const machine = machineAt(world, index);
    machine.powerOff();
    machine.isE2dGone = true;
  };
  stop(0);
  world.links.cut(['10.0.0.2'], ['10.0.0.3']);
  world.links.cut(['10.0.0.3'], ['10.0.0.2']);
  await run.pass(30_000);
  expect(verdict(world).said).toEqual([expect.stringMatching(/^liveness a quorum of disks/)]);
  stop(1);
  await run.pass(30_000);
  expect(verdict(world)).toEqual({ isWell: false, said: [] });
  // The same holds if the other missing voter's whole machine is gone.
  Object.assign(machineAt(world, 1), { isE2dGone: false, isGone: true });
  expect([...world.knownRisks]).toEqual(['node-gone']);
  expect(verdict(world)).toEqual({ isWell: false, said: [] });
});

test('expects an automatic restore during a TLS migration only if all use one scheme', async () => {
  const { world } = await settledWorld([], withStore);
  for (const machine of world.machines) {
    machine.powerOff();
    machine.disk.wipe();
    machine.tlsStep = 'prepare';
  }
  machineAt(world, 0).tlsStep = 'plain';
  expect(canRestore(world)).toBe(true);
  machineAt(world, 0).tlsStep = 'switch';
  expect(canRestore(world)).toBe(false);
  for (const machine of world.machines) machine.tlsStep = 'switch';
  expect(canRestore(world)).toBe(true);
});

test('excuses a node that distrusts reissued certificates only if it was no member', async () => {
  const { world, pass } = await settledWorld();
  world.rotationPhase = 'reissue';
  for (const machine of world.machines.slice(1)) {
    machine.certificates = { trusted: 'both', issuer: 'new', inEtcd: 'both' };
  }
  await pass(10_000);
  expect(verdict(world).said).toEqual([expect.stringMatching(/^liveness no data was lost/)]);
  world.absentFromRotation.add(machineAt(world, 0));
  expect(verdict(world)).toEqual({ isWell: false, said: [] });
  expect([...world.knownRisks]).toEqual(['missed-ca-rotation']);
});

test('an e2d that is gone does not excuse another voter that has its data', async () => {
  const { world, pass } = await settledWorld([], { healthCheckTimeoutMs: 300_000 });
  machineAt(world, 0).isE2dGone = true;
  world.links.cut(['10.0.0.3'], ['10.0.0.1', '10.0.0.2']);
  world.links.cut(['10.0.0.1', '10.0.0.2'], ['10.0.0.3']);
  await pass(30_000);
  expect(verdict(world).said).toEqual([expect.stringMatching(/^liveness a quorum of disks/)]);
});
