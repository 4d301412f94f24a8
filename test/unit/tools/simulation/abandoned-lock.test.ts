import { expect, test } from 'vitest';
import type { EtcdSettings } from '../../../../machines/desired-state.ts';
import { requestSettings } from '../../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import type { SimulatedMachine } from '../../../../src/tools/simulation/simulated-machine.ts';
import { clientOf, machineAt, resultOf, settledWorld } from './checkers/run-world.ts';

/**
 * Interrupts a rolling restart once, when the first node has started this effect. Returns the
 * launches of etcd after that, with their delays.
 */
async function interrupted(
  settings: EtcdSettings,
  effectId: string,
  interrupt: (machine: SimulatedMachine) => void,
) {
  const launches: { readonly isOnSameNode: boolean; readonly afterMs: number }[] = [];
  let first: { readonly name: string; readonly atMs: number } | null = null;
  let isArmed = false;
  const run = await settledWorld([
    {
      stepped: ({ machine: { name, world } }, { effects }) => {
        const starts = (id: string) => effects.some((one) => one.kind === 'start' && one.id === id);
        const atMs = world.time.nowMs();
        if (first !== null && starts('launchEtcd')) {
          launches.push({ isOnSameNode: name === first.name, afterMs: atMs - first.atMs });
        }
        if (!isArmed || first !== null || !starts(effectId)) return;
        first = { name, atMs };
        const machine = run.world.machines.find((one) => one.name === name);
        // A launch takes a few disk operations.
        const delayMs = effectId === 'launchEtcd' ? 50 : 0;
        world.time.setTimeout(() => machine && interrupt(machine), delayMs);
      },
    },
  ]);
  isArmed = true;
  const request = { by: 'ann@db1', what: 'settings', changed: () => settings, at: new Date(0) };
  const etcd = clientOf(run.world, machineAt(run.world, 0));
  await resultOf(run, requestSettings(etcd, request, {}), 25_000);
  return launches;
}

const newFlags = { flags: { 'max-txn-ops': '200' } };
const killE2d = (machine: SimulatedMachine) => machine.killE2d();

test('S14: a node takes over its dead predecessor’s restart lock', async () => {
  const launches = await interrupted(newFlags, 'handOverBeforeRestart', killE2d);
  expect(launches.map(({ isOnSameNode }) => isOnSameNode)).toEqual([true, false, false]);
  // The service manager restarts e2d within 3 s.
  expect(launches[0]?.afterMs).toBeLessThan(4_000);
});

test('S23: a new version gets its whole trial before an abandoned lock is released', async () => {
  const [next] = await interrupted({ flags: {}, version: '3.6.99' }, 'launchEtcd', killE2d);
  expect(next?.isOnSameNode).toBe(false);
  expect(next?.afterMs).toBeGreaterThan(10_000);
});

test('S14: a lock from before the last boot has to expire', async () => {
  const reboot = (machine: SimulatedMachine) => machine.powerOff()();
  const launches = await interrupted(newFlags, 'launchEtcd', reboot);
  expect(launches).toMatchObject([{ isOnSameNode: true }]);
});
