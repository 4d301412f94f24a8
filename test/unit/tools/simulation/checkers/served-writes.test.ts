import { expect, test, vi } from 'vitest';
import { ServedWritesChecker } from '../../../../../src/tools/simulation/checkers/served-writes.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { clientOf, machineAt, resultOf, settledWorld } from './run-world.ts';

function violationsIn(world: World): readonly string[] {
  const checker = new ServedWritesChecker();
  checker.finish(world);
  return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
}

/**
 * Two of three members lose a write that the third still has. They serve without it, because
 * nothing outside their disks records the write.
 */
async function worldWithLostWrite() {
  const run = await settledWorld();
  const { world } = run;
  const rolledBack = [machineAt(world, 0), machineAt(world, 1)];
  const copies = rolledBack.map(({ disk }) => disk.copy());
  await resultOf(run, clientOf(world, machineAt(world, 0)).put('a', '1'), 1_000);
  const starts = world.machines.map((machine) => machine.powerOff());
  for (const [at, copy] of copies.entries()) {
    const machine = machineAt(world, at);
    machine.disk.rollBack(copy);
    machine.reach = null;
  }
  for (const start of starts.slice(0, 2)) start();
  await run.pass(20_000);
  return run;
}

test('accepts a cluster that serves all acknowledged writes', async () => {
  const run = await settledWorld();
  await resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put('a', '1'), 1_000);
  expect(violationsIn(run.world)).toEqual([]);
});

test('reports a write that is only on a disk, until a request replaces its cluster', async () => {
  const { world } = await worldWithLostWrite();
  expect(violationsIn(world)).toEqual([
    expect.stringMatching(
      /^S2 1 acknowledged writes are on an available disk .* starting with a at /,
    ),
  ]);
  world.givenUp.add(machineAt(world, 2).identity?.lineage ?? '');
  expect(violationsIn(world)).toHaveLength(1);
  vi.spyOn(world, 'hasSuccessor').mockReturnValue(true);
  expect(violationsIn(world)).toEqual([]);
});

test('data that never ran is excused only with the cluster that it was copied from', async () => {
  const { world } = await worldWithLostWrite();
  const { disk, identity } = machineAt(world, 2);
  const original = disk.kept!.clusterId;
  Object.assign(disk.kept!, { clusterId: 'never-launched' });
  disk.moveAside('unfollowed');
  const hasSuccessor = vi.spyOn(world, 'hasSuccessor').mockImplementation((id) => id === original);
  expect(violationsIn(world)).toHaveLength(1);
  world.givenUp.add(identity?.lineage ?? '');
  expect(violationsIn(world)).toEqual([]);
  hasSuccessor.mockReturnValue(false);
  expect(violationsIn(world)).toHaveLength(1);
});

test('a request that names another lineage does not excuse a write', async () => {
  const { world } = await worldWithLostWrite();
  const order = { kind: 'rebuild', snapshotId: null, lineage: 'other' } as const;
  world.happened({ kind: 'ordered', machine: machineAt(world, 2).name, order });
  vi.spyOn(world, 'hasSuccessor').mockReturnValue(true);
  expect(violationsIn(world)).toHaveLength(1);
});

test('reports nothing if no cluster serves or the disk is lost', async () => {
  const { world } = await worldWithLostWrite();
  machineAt(world, 2).disk.wipe();
  expect(violationsIn(world)).toEqual([]);
  const other = await worldWithLostWrite();
  for (const machine of other.world.machines) machine.killEtcd();
  expect(violationsIn(other.world)).toEqual([]);
});

test('a second recovery does not excuse data that was moved aside without a request', async () => {
  const { world } = await worldWithLostWrite();
  const { disk, identity } = machineAt(world, 2);
  Object.assign(disk.kept!, { clusterId: 'rival' });
  vi.spyOn(world.recoveries, 'hasRival').mockReturnValue(true);
  expect(violationsIn(world)).toEqual([]);
  disk.moveAside('superseded');
  expect(violationsIn(world)).toHaveLength(1);
  world.givenUp.add(identity?.lineage ?? '');
  expect(violationsIn(world)).toEqual([]);
});
