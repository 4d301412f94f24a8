import { expect, test } from 'vitest';
import { recoveryFaults } from '../../../../src/tools/simulation/recovery-faults.ts';
import { machineAt, settledWorld } from './checkers/run-world.ts';

test.each([60_000, 244_000])(
  'S17: machines that were suspended for %i ms join the cluster that was rebuilt meanwhile',
  async (asleepMs) => {
    const { world, pass } = await settledWorld();
    await pass(20_000);
    const survivor = machineAt(world, 0);
    const before = survivor.identity?.clusterId;
    const fault = { atMs: 0, forMs: asleepMs, machines: [0], strength: 0 };
    const endFault = recoveryFaults['operator-rebuild'](world, fault);
    const asleep = world.machines.slice(1);
    const wakeAll = asleep.map(({ e2dProcess }) => e2dProcess?.time.suspend());
    // A suspended machine does not buffer packets.
    const addresses = asleep.map(({ address }) => address);
    const heal = world.links.cut([survivor.address], addresses);
    await pass(asleepMs);
    const successor = survivor.identity?.clusterId;
    expect(successor).not.toBe(before);
    heal();
    for (const wake of wakeAll) wake?.();
    endFault?.();
    await pass(60_000);
    expect(world.machines.map(({ identity }) => identity?.clusterId)).toEqual(
      Array(3).fill(successor),
    );
  },
);
