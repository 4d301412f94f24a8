import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { currentLineage } from '../../../../machines/backup/graph/current-lineage.ts';
import { DigestReader } from '../../../../src/cluster/backup/digests/digest-reader.ts';
import type { DriverEntry } from '../../../../src/cluster/shared/effects.ts';
import { changeLogWritersIn } from '../../../../src/tools/simulation/change-faults.ts';
import type { SimulatedE2dProcess } from '../../../../src/tools/simulation/simulated-e2d-process.ts';
import { continuousBackupWorld } from './changing-world.ts';
import { clientOf, machineAt, memberIdOf, resultOf, storeOf } from './checkers/run-world.ts';

describe('a lost cluster is restored up to its last change', () => {
  test.each(['keeper-killed', 'watch-overtaken', 'store-full', 'segment-doubled'] as const)(
    'after %s',
    async (kind) => {
      const { run, write, strike, lose, said } = await continuousBackupWorld();
      await write(3);
      await write(1, 100);
      const end = strike(kind);
      await write(3, 100);
      await run.pass(1_000);
      end();
      await run.pass(8_000);
      const last = await write();
      expect(storeOf(run.world).snapshots).toHaveLength(kind === 'watch-overtaken' ? 2 : 1);
      expect([await lose(), said()]).toEqual([last, []]);
    },
  );

  test('once a missing segment appears', async () => {
    const { run, write, strike, lose, chosen } = await continuousBackupWorld();
    const last = await write(4);
    const end = strike('segment-missing', 0.61);
    expect(await lose()).toBeNull();
    end();
    await run.pass(15_000);
    expect(chosen[0]?.keyspace.revision).toBe(last);
  });

  test('even if that change deleted all keys, and its ancestry stays known', async () => {
    const { run, write, strike, lose } = await continuousBackupWorld();
    await write();
    strike('keys-deleted');
    await run.pass(1_200);
    await lose();
    const { snapshots } = storeOf(run.world);
    expect(snapshots[0]?.record.parent?.lineage).toBeNull();
    expect(currentLineage(snapshots, null)).toMatchObject({ kind: 'one' });
  });
});

test.each([
  ['segment-truncated', 0.01],
  ['segment-foreign', 0.01],
  ['segment-foreign', 0.61],
] as const)('a lost cluster waits after %s (%d)', async (kind, strength) => {
  const { write, strike, lose } = await continuousBackupWorld();
  await write(4);
  strike(kind, strength);
  expect(await lose()).toBeNull();
});

test('the change log does not continue from a snapshot of a rolled-back history', async () => {
  const { run, write, strike, lose, said } = await continuousBackupWorld();
  const rollBackDisks = strike('cluster-rolled-back');
  await write(2);
  const start = machineAt(run.world, 0).stopService(false);
  await run.pass(2_000);
  expect(storeOf(run.world).snapshots).toHaveLength(2);
  // The cluster passes that snapshot's revision before e2d can compare the two.
  const endOutage = strike('store-down');
  rollBackDisks();
  start();
  // The start waits five seconds for the backup store (S29).
  await run.pass(9_000);
  await write(5, 100);
  endOutage();
  await run.pass(8_000);
  const last = await write();
  expect([await lose(), said()]).toEqual([last, []]);
});

test('a node that resumes continuous backup uploads what is pending, then idles', async () => {
  const uploads: string[] = [];
  const stepped = ({ machine }: SimulatedE2dProcess, { event }: DriverEntry) => {
    if (!event.type.endsWith('.storeChanges')) return;
    // A busy loop of steps would stop virtual time, so the test would never end.
    if (uploads.push(machine.name) === 50) machine.killE2d();
  };
  const { run, write } = await continuousBackupWorld({ size: 3, delayMs: 5_000, stepped });
  const { world } = run;
  const [first] = changeLogWritersIn(world);
  const other = world.machines.find((one) => one !== first);
  if (first === undefined || other === undefined) throw new Error('nobody stores the changes');
  await resultOf(run, clientOf(world, first).moveLeader(memberIdOf(other)), 3_000);
  await write(1, 100);
  first.killEtcd();
  await run.pass(5_000);
  await write(2, 5_000);
  expect(changeLogWritersIn(world)).toEqual([other]);
  await resultOf(run, clientOf(world, other).moveLeader(memberIdOf(first)), 3_000);
  other.killEtcd();
  await run.pass(5_000);
  expect(changeLogWritersIn(world)).toEqual([first]);
  expect(uploads.length).toBeLessThan(10);
});

test.each([0, 1, 2])(
  'S35: a move of the leader to node %i reads no digest, and a rolling restart at most two',
  async (index) => {
    const { run, write, strike, lose, said } = await continuousBackupWorld({ size: 3 });
    const { world } = run;
    const reads = vi.spyOn(DigestReader.prototype, 'keep');
    onTestFinished(() => reads.mockRestore());
    const [first = expect.unreachable()] = changeLogWritersIn(world);
    await resultOf(run, clientOf(world, first).moveLeader(memberIdOf(machineAt(world, index))));
    await write(2);
    expect(changeLogWritersIn(world).map(({ name }) => name)).toEqual([first.name]);
    expect(reads.mock.calls.length).toBe(0);
    const processes = world.machines.map(({ etcd }) => etcd);
    strike('settings-ordered');
    await run.pass(40_000);
    expect(world.machines.filter(({ etcd }) => processes.includes(etcd)).length).toBe(0);
    expect(changeLogWritersIn(world).length).toBe(1);
    expect(reads.mock.calls.length).toBeLessThanOrEqual(2);
    const last = await write(2);
    expect([await lose(), said()]).toEqual([last, []]);
  },
);
