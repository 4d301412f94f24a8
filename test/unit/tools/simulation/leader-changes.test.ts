import { expect, test } from 'vitest';
import { inject } from '../../../../src/tools/simulation/faults.ts';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { clientOf, emptyWorld, machineAt, memberIdOf, resultOf } from './checkers/run-world.ts';

async function ledBy(index: number) {
  const run = emptyWorld([], { size: 3, onExit: 'stop-etcd' });
  const { world } = run;
  world.hasCertificates = true;
  for (const machine of world.machines) machine.startE2d();
  await run.pass(10_000);
  const wanted = machineAt(world, index);
  const leader = world.machines.find(({ name }) => statusOf(wanted)?.leader === name) ?? wanted;
  await resultOf(run, clientOf(world, leader).moveLeader(memberIdOf(wanted)));
  const term = async () => (await resultOf(run, clientOf(world, wanted).status(), 100)).raftTerm;
  const firstTerm = await term();
  return { run, world, leaderChanges: async () => (await term()) - firstTerm };
}

test.each([
  [0, 1],
  [1, 1],
  [2, 2],
])('from leader %i, a rollout in the order 2, 1, 0 has %i leader changes', async (index, count) => {
  const { run, world, leaderChanges } = await ledBy(index);
  for (const machine of world.machines.toReversed()) {
    const start = machine.stopService(false);
    await run.pass(3_000);
    start();
    await run.pass(7_000);
  }
  expect(await leaderChanges()).toBe(count);
});

test.each([0, 1, 2])('from leader %i, a CA rotation moves it once in each round', async (index) => {
  const { run, world, leaderChanges } = await ledBy(index);
  inject(world, { kind: 'authority-change', atMs: 0, forMs: 0, machines: [0], strength: 0.5 });
  for (let left = 120; left > 0 && world.rotationPhase !== 'done'; left -= 1) await run.pass(1_000);
  expect([world.rotationPhase, await leaderChanges()]).toEqual(['done', 2]);
});
