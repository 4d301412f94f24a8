import { expect, test } from 'vitest';
import { MinimalLossChecker } from '../../../../../src/tools/simulation/checkers/minimal-loss.ts';
import { restorableSources } from '../../../../../src/tools/simulation/checkers/restorable.ts';
import { inject } from '../../../../../src/tools/simulation/faults.ts';
import { runE2d } from '../../../../../src/tools/simulation/operator/commands.ts';
import { isOneHealthyCluster } from '../../../../../src/tools/simulation/repair.ts';
import { clientOf, machineAt, resultOf, settledWorld, storeOf, withStore } from './run-world.ts';

/**
 * Returns a single-member cluster with a damaged disk. A later snapshot has a write that its first
 * snapshot lacks.
 */
async function damagedCluster({ isOlderRequested = false } = {}) {
  const checker = new MinimalLossChecker(() => run.world);
  const run = await settledWorld([checker], { ...withStore, size: 1 });
  const { world, pass } = run;
  const machine = machineAt(world, 0);
  const older = storeOf(world).entries[0]?.id ?? '';
  await resultOf(run, clientOf(world, machine).put('backed-up', '1'), 12_000);
  await resultOf(run, clientOf(world, machine).put('only-on-disk', '2'), 50);
  inject(world, { kind: 'database-damaged', atMs: 0, forMs: 0, machines: [0], strength: 0 })?.();
  await pass(15_000);
  const order = { kind: 'goBack', snapshotId: older, lineage: null } as const;
  if (isOlderRequested) checker.happened({ kind: 'ordered', machine: machine.name, order });
  world.happened({ kind: 'operatorArrived' });
  const recover = async (...flags: string[]) => {
    await resultOf(run, runE2d(world, machine, ['recover', ...flags]), 15_000);
    expect(isOneHealthyCluster(world)).toBe(true);
  };
  const verdict = () => {
    checker.finish(world);
    return checker.violations.map(({ sentence }) => sentence);
  };
  return { world, checker, older, recover, verdict };
}

test('accepts the most complete source, although it lacks a write', async () => {
  const { world, checker, recover, verdict } = await damagedCluster();
  await recover();
  const keys = world.etcd.durable(world.clusterIds.at(-1) ?? '');
  expect([keys.has('backed-up'), keys.has('only-on-disk')]).toEqual([true, false]);
  expect(verdict()).toEqual([]);
  expect(checker.wasNothingLeft).toBe(false);
});

test.each([
  ['the confirmation states its loss', false],
  ['a request before the repair named it too', true],
])('rejects a worse source, even if %s', async (_, isOlderRequested) => {
  const { older, recover, verdict } = await damagedCluster({ isOlderRequested });
  await recover('--source', older);
  expect(verdict()).toEqual([expect.stringMatching(/lost 2 acknowledged .* lacked only 1$/)]);
});

test.each([
  ['mentions no loss', null],
  ['mentions too few revisions', { from: 1, to: 1 }],
])('rejects a confirmation that %s', async (_, loss) => {
  const { world, older, recover, verdict } = await damagedCluster();
  const happened = world.happened.bind(world);
  world.happened = (event) => happened(event.kind === 'confirmed' ? { ...event, loss } : event);
  await recover('--source', older);
  expect(verdict()).toContainEqual(expect.stringContaining('its confirmation did not mention'));
});

test('counts neither damaged disks nor damaged snapshots as sources', async () => {
  const { world, checker } = await damagedCluster();
  expect(restorableSources(world)).not.toEqual([]);
  for (const body of storeOf(world).objects.values()) {
    if (body.kind === 'data') body.damage = 'flipped';
  }
  world.happened({ kind: 'operatorArrived' });
  expect(checker.wasNothingLeft).toBe(true);
});
