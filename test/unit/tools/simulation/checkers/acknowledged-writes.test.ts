import { describe, expect, test } from 'vitest';
import { AcknowledgedWrites } from '../../../../../src/tools/simulation/checkers/acknowledged-writes.ts';
import type { EtcdDisk } from '../../../../../src/tools/simulation/etcd/disk.ts';
import { judge } from '../../../../../src/tools/simulation/verdict.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { backedUpWorld } from './restored-world.ts';
import { clientOf, loseAllDisks, machineAt, resultOf, settledWorld } from './run-world.ts';

async function worldWithWrites() {
  const run = await settledWorld();
  const client = clientOf(run.world, machineAt(run.world, 0));
  await resultOf(run, client.put('a', '1'), 1_000);
  await resultOf(run, client.put('a', '2'), 1_000);
  await resultOf(run, client.put('b', '3'), 1_000);
  return run;
}

/** Drops the last write to `key`, as if the disk had never persisted it. */
function dropWrite({ data }: EtcdDisk, key: string): void {
  const log = data?.log ?? [];
  const at = log.findLastIndex(({ command }) => JSON.stringify(command).includes(`"${key}"`));
  log.splice(at, 1);
}

function violationsIn(world: Awaited<ReturnType<typeof worldWithWrites>>['world']) {
  const checker = new AcknowledgedWrites();
  checker.finish(world);
  return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
}

test('accepts a run that lost nothing, including an overwritten key', async () => {
  const { world } = await worldWithWrites();
  expect(world.etcd.acknowledged.map(({ key }) => key)).toEqual(
    expect.arrayContaining(['a', 'a', 'b']),
  );
  // A risk is named only if a write was really lost.
  for (const id of world.clusterIds) world.lostClusters.set(id, 'majority-lost');
  expect([violationsIn(world), [...world.knownRisks]]).toEqual([[], []]);
});

test('reports a write that is gone from every disk', async () => {
  const { world } = await worldWithWrites();
  for (const { disk } of world.machines) dropWrite(disk, 'b');
  expect(violationsIn(world)).toEqual([
    expect.stringMatching(/^S1 1 acknowledged writes are lost, starting with b at revision \d+/),
  ]);
});

test('accepts a write that is still in the log that can win an election', async () => {
  const { world } = await worldWithWrites();
  const [one, two] = [machineAt(world, 0), machineAt(world, 1)];
  dropWrite(one.disk, 'b');
  dropWrite(two.disk, 'b');
  expect(violationsIn(world)).toEqual([]);
});

test('reports the acknowledged writes when all disks are wiped', async () => {
  const { world } = await worldWithWrites();
  for (const { disk } of world.machines) disk.wipe();
  expect(violationsIn(world)).toEqual([
    expect.stringMatching(/^S1 \d+ acknowledged writes are lost/),
  ]);
});

test('guarantees nothing once more disks were lost than quorum tolerates', async () => {
  const { world } = await worldWithWrites();
  for (const machine of world.machines) {
    world.recordDiskLoss(machine);
    machine.disk.wipe();
  }
  expect(world.lostClusters.size).toBe(1);
  expect([violationsIn(world), [...world.knownRisks]]).toEqual([[], ['majority-lost']]);
});

test('one lost disk of three excuses nothing, even if it is lost again while empty', async () => {
  const { world } = await worldWithWrites();
  const machine = machineAt(world, 0);
  world.recordDiskLoss(machine);
  machine.disk.wipe();
  world.recordDiskLoss(machine);
  expect(world.lostClusters.size).toBe(0);
  for (const { disk } of world.machines) dropWrite(disk, 'b');
  expect(violationsIn(world)).toHaveLength(1);
});

describe('after a restore', () => {
  async function restoredWithWrites() {
    const checker = new AcknowledgedWrites();
    const { run } = await backedUpWorld();
    checker.check(run.world);
    const { world } = run;
    return { run, world, checker };
  }

  function violationsOf(checker: AcknowledgedWrites, world: World) {
    checker.finish(world);
    return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
  }

  test('writes after the snapshot may be missing if all disks were lost', async () => {
    const { run, world, checker } = await restoredWithWrites();
    await loseAllDisks(run);
    await run.pass(40_000);
    expect([...world.etcd.clusterIds]).toHaveLength(2);
    expect(violationsOf(checker, world)).toEqual([]);
  });

  test('otherwise they may be missing only if an operator discarded the lineage', async () => {
    const { run, world, checker } = await restoredWithWrites();
    const lineage = machineAt(world, 0).identity?.lineage ?? null;
    const client = clientOf(world, machineAt(world, 0));
    await loseAllDisks(run);
    await run.pass(40_000);
    world.lostClusters.clear();
    expect(violationsOf(checker, world)).toEqual([
      expect.stringMatching(/^S1 \d+ acknowledged writes are lost/),
    ]);
    world.happened({
      kind: 'ordered',
      machine: 'n1',
      order: { kind: 'goBack', snapshotId: null, lineage },
    });
    client.close();
    expect(violationsOf(new AcknowledgedWrites(), world)).toEqual([]);
    expect([...world.knownRisks]).toEqual(['confirmed-loss']);
  });

  test('writes before the snapshot must never be missing', async () => {
    const { run, world, checker } = await restoredWithWrites();
    await loseAllDisks(run);
    await run.pass(40_000);
    for (const { disk } of world.machines) {
      const entry = disk.data?.log[0];
      if (entry?.command.kind !== 'restored') throw new Error('nothing was restored');
      const keyspace = { ...entry.command.keyspace, writes: [] };
      disk.data?.log.splice(0, 1, { ...entry, command: { ...entry.command, keyspace } });
    }
    expect(violationsOf(checker, world)).toEqual([
      expect.stringMatching(/^S1 \d+ acknowledged writes are lost/),
    ]);
    expect(judge(checker.violations, world.knownRisks)).toMatchObject({
      verdict: 'unsafe',
      knownRisks: ['majority-lost'],
    });
  });

  test('a rollback of all machines excuses no write of the history that was restored', async () => {
    const { run, world, checker } = await restoredWithWrites();
    const copiedAtMs = world.time.nowMs();
    const rollBacks = world.machines.map((machine) => machine.copy());
    await run.pass(1);
    checker.check(world);
    const undoneLogs = world.machines.map(({ disk }) => disk.data);
    const starts = world.machines.map((machine) => machine.powerOff());
    for (const rollBack of rollBacks) rollBack();
    world.recordRollback(copiedAtMs);
    for (const start of starts) start();
    await run.pass(30_000);
    checker.check(world);
    // The undone history has made the same writes.
    for (const data of undoneLogs)
      Object.assign(data ?? {}, structuredClone(machineAt(world, 0).disk.data));
    await loseAllDisks(run);
    await run.pass(40_000);
    for (const { disk } of world.machines) {
      const entry = disk.data?.log[0];
      if (entry?.command.kind !== 'restored') throw new Error('nothing was restored');
      const { keyspace } = entry.command;
      const shortened = { ...keyspace, writes: keyspace.writes.slice(0, -1) };
      disk.data?.log.splice(0, 1, { ...entry, command: { ...entry.command, keyspace: shortened } });
    }
    expect(violationsOf(checker, world)).toEqual([
      expect.stringMatching(/^S1 1 acknowledged writes are lost/),
    ]);
  });
});
