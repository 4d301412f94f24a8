import { expect, onTestFinished, test } from 'vitest';
import { loggedRevisions } from '../../../src/simulation/checkers/backup-lifetime.ts';
import { SimulatedHost } from '../../../src/simulation/simulated-host.ts';
import { machineAt } from './checkers/run-world.ts';
import { contextOf, serves, shutdownWorld } from './shutdown-world.ts';

type Run = Awaited<ReturnType<typeof shutdownWorld>>;

/** Returns the acknowledged revisions since the first snapshot that no change log has. */
function gapsIn({ world, store }: Run): readonly number[] {
  const clusterId = world.acknowledged[0]?.clusterId ?? '';
  const own = store.snapshots.map(({ record }) => record.revision);
  const logged = loggedRevisions(store, clusterId);
  return world.acknowledged
    .filter((write) => write.clusterId === clusterId)
    .map(({ revision }) => Number(revision))
    .filter((revision) => revision > Math.min(...own) && !logged.has(revision));
}

/** Rolls back from the last machine while clients write. Staging takes `stagingMs`. */
async function rollBack(run: Run, stagingMs: number): Promise<void> {
  const { world, store, old } = run;
  const { stageSnapshot } = SimulatedHost.prototype;
  SimulatedHost.prototype.stageSnapshot = async function (plan, signal) {
    await world.passed(stagingMs);
    return stageSnapshot.call(this, plan, signal);
  };
  onTestFinished(() => {
    SimulatedHost.prototype.stageSnapshot = stageSnapshot;
  });
  const coordinator = machineAt(world, old.length - 1);
  const lineage = coordinator.identity?.lineage ?? null;
  const order = { kind: 'goBack', snapshotId: store.snapshots[0]?.id ?? null, lineage } as const;
  for (const machine of old) void run.keepWriting(machine, stagingMs === 0 ? 40 : 500);
  await run.pass(15_000);
  world.happened({ kind: 'ordered', machine: coordinator.name, order });
  coordinator.e2dProcess?.node.driver.send({ type: 'operator.restore.requested', order });
  const isDone = () =>
    old.every((one) => serves(one) && contextOf(one)?.identity.lineage !== lineage);
  await run.until(isDone, 180_000);
}

test('S30: a slow rollback backs up every write, until the last member has stopped', async () => {
  const run = await shutdownWorld({ size: 3 });
  await rollBack(run, 50_000);
  expect(run.violations()).toEqual([]);
  expect(gapsIn(run)).toEqual([]);
});

test('S30: a rollback without a change log stores the last writes in a snapshot', async () => {
  const run = await shutdownWorld({ size: 1 }, { intervalMs: 5_000 });
  await rollBack(run, 0);
  expect(run.violations()).toEqual([]);
});

test.each([true, false])(
  'S30: a stop leaves no gap in the change log (conditional writes: %s)',
  async (hasConditionalWrites) => {
    const run = await shutdownWorld({ size: 3 });
    run.store.hasConditionalWrites = hasConditionalWrites;
    await run.stop(run.old);
    expect(run.violations()).toEqual([]);
    expect(gapsIn(run)).toEqual([]);
  },
);
