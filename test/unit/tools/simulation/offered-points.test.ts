import { expect, test } from 'vitest';
import { runE2d } from '../../../../src/tools/simulation/operator/commands.ts';
import { repair } from '../../../../src/tools/simulation/repair.ts';
import { machineAt, resultOf, storeOf } from './checkers/run-world.ts';
import { historyWorld } from './history-world.ts';

// S37: each restore point that status offers has the keys that its sentence promises.

type Cluster = Awaited<ReturnType<typeof historyWorld>>;

/** The strengths that select a variant of a fault. */
const [secondLastSegment, lostKey] = [0.02, 0.09];
const manual = { restorePolicy: 'manual' } as const;
const beforeGap = { a: '1', b: '2' };

async function withGap(fault: 'segment-missing' | 'segment-truncated', options = {}) {
  const cluster = await historyWorld(options);
  await cluster.put({ ...beforeGap, lost: '3', after: '4' });
  cluster.strike(fault, secondLastSegment);
  return cluster;
}

function loseNewestSnapshot({ run }: Cluster) {
  const store = storeOf(run.world);
  const [newest] = store.snapshots.toSorted((a, b) => b.record.revision - a.record.revision);
  for (const key of [...store.objects.keys()]) if (key.includes(`${newest?.id}`)) store.lose(key);
}

/** Rolls the running cluster back to the point in a warning, and returns the restored keys. */
async function followWarning({ run, status, until, restored }: Cluster) {
  const pointOf = () => /"e2d restore (\S+)"/.exec(status()?.warnings.join() ?? '')?.[1] ?? null;
  await until(() => pointOf() !== null);
  machineAt(run.world, 0).e2dProcess?.node.driver.send({
    type: 'operator.restore.requested',
    order: { kind: 'goBack', snapshotId: pointOf(), lineage: status()?.cluster.lineage ?? null },
  });
  await run.pass(20_000);
  return restored();
}

test('a wait for approval offers every stored write', async () => {
  const cluster = await historyWorld(manual);
  await cluster.put({ job: 'done' });
  await cluster.loseDisks();
  expect(await cluster.restore(cluster.offeredPoints()[0])).toEqual({ job: 'done' });
});

test.each(['segment-missing', 'segment-truncated'] as const)(
  'after %s, a failed restore offers every write before it',
  async (fault) => {
    const { loseDisks, restore, offeredPoints } = await withGap(fault);
    expect(await loseDisks()).toBeNull();
    expect(await restore(offeredPoints()[0])).toEqual(beforeGap);
  },
);

test('a wait for approval offers every write before a gap', async () => {
  const cluster = await withGap('segment-missing', manual);
  await cluster.loseDisks();
  expect(await cluster.restore(cluster.offeredPoints()[0])).toEqual(beforeGap);
});

test('the newest point without a lost snapshot has the writes after the older one', async () => {
  const cluster = await historyWorld();
  await cluster.put({ job: 'done' });
  await cluster.save();
  loseNewestSnapshot(cluster);
  expect(await cluster.loseDisks()).toBeNull();
  expect(await cluster.restore(cluster.offeredPoints()[0])).toEqual({ job: 'done' });
});

test('the older snapshot that replaces a corrupt one comes with its later writes', async () => {
  const { put, save, strike, loseDisks, restore, offeredPoints } = await historyWorld();
  await put({ job: 'done' });
  await save();
  strike('snapshot-corrupt');
  expect(await loseDisks()).toBeNull();
  expect(await restore(offeredPoints()[0])).toEqual({ job: 'done' });
});

test.each([1, 2])('S1: with %i lineages missing, an earlier one is only offered', async (count) => {
  const cluster = await historyWorld();
  await cluster.put({ job: 'done' });
  for (let left = count; left > 0; left -= 1) {
    await cluster.loseDisks();
    await cluster.put({ lost: '1' }, 8_000);
  }
  for (let left = count; left > 0; left -= 1) loseNewestSnapshot(cluster);
  expect(await cluster.loseDisks()).toBeNull();
  expect(await cluster.restore(cluster.offeredPoints()[0])).toEqual({ job: 'done' });
});

test('undoing a rollback returns the discarded writes, and discards those since', async () => {
  const cluster = await historyWorld();
  const revert = cluster.copyMachines();
  await cluster.put({ price: 'old', undone: '1' });
  await revert();
  await cluster.put({ since: '1' });
  expect(await followWarning(cluster)).toEqual({ price: 'old', undone: '1' });
});

test('undoing a revert to before a restore returns the writes after that restore', async () => {
  const cluster = await historyWorld();
  const revert = cluster.copyMachines();
  cluster.strike('operator-restore');
  await cluster.run.pass(20_000);
  await cluster.put({ undone: '1' });
  await revert();
  await cluster.put({ since: '1' });
  expect(await followWarning(cluster)).toEqual({ undone: '1' });
});

test('S28: a snapshot that becomes unusable during the wait is no longer offered', async () => {
  const cluster = await historyWorld(manual);
  await cluster.loseDisks();
  expect(cluster.offeredPoints()).toEqual(['latest']);
  cluster.strike('snapshot-corrupt', lostKey);
  await cluster.until(() => cluster.offeredPoints().length === 0);
  expect((await repair(cluster.run.world, () => undefined)).violations).toEqual([]);
  expect(cluster.status()?.quorum.state).toBe('held');
});

test('a node with a damaged database is offered every write before a gap', async () => {
  const { run, status, restored } = await withGap('segment-missing');
  const machine = machineAt(run.world, 0);
  const start = machine.powerOff();
  machine.disk.corrupt();
  start();
  await run.pass(10_000);
  const [remedy] = status()?.waitingFor?.remedies ?? [];
  if (remedy?.kind !== 'command') throw new Error('Status offers no command.');
  await resultOf(run, runE2d(run.world, machine, remedy.args), 40_000);
  expect(restored()).toEqual(beforeGap);
});
