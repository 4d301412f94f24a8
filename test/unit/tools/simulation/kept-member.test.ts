import { expect, test } from 'vitest';
import type { NodeConfig } from '../../../../src/base/config/node-config.ts';
import { SimulatedMachine } from '../../../../src/tools/simulation/simulated-machine.ts';
import type { World } from '../../../../src/tools/simulation/world.ts';
import { clientOf, machineAt, memberIdOf, resultOf, settledWorld } from './checkers/run-world.ts';

/** An additional machine that knows the others' addresses but is not started. */
function newMachine(world: World): SimulatedMachine {
  const { config } = machineAt(world, 0);
  const text = JSON.stringify({ ...config, name: 'n4' }).replaceAll(config.host, '10.0.0.4');
  const { bootstrapAddresses } = config;
  const own = { ...(JSON.parse(text) as NodeConfig), bootstrapAddresses };
  return new SimulatedMachine(world, own, { random: world.random.fork(), watcher: world });
}

test('S11: a long-absent member of three still forms a quorum with the survivor', async () => {
  const run = await settledWorld();
  const powerOn = machineAt(run.world, 1).powerOff();
  await run.pass(30_000);
  expect(run.changes.map(({ kind }) => kind)).not.toContain('remove');
  const lost = machineAt(run.world, 2);
  lost.powerOff();
  lost.disk.wipe();
  powerOn();
  await run.pass(20_000);
  const written = resultOf(run, clientOf(run.world, machineAt(run.world, 0)).put('/after', 'x'));
  await expect(written).resolves.toBeDefined();
});

test('S11: a member replaced by a spare fills the next vacancy despite old data', async () => {
  const run = await settledWorld();
  const away = machineAt(run.world, 1);
  const before = memberIdOf(away);
  const successor = newMachine(run.world);
  successor.startE2d();
  const powerOn = away.powerOff();
  await run.pass(30_000);
  expect(run.changes).toContainEqual(expect.objectContaining({ kind: 'remove', memberId: before }));
  const newestVoter = () => run.changes.filter(({ kind }) => kind === 'promote').at(-1)?.memberId;
  expect(newestVoter()).toBe(memberIdOf(successor));
  powerOn();
  await run.pass(10_000);
  expect(memberIdOf(away)).toBe(before);
  successor.powerOff();
  await run.pass(40_000);
  expect(memberIdOf(away)).not.toBe(before);
  expect(newestVoter()).toBe(memberIdOf(away));
});

test('S11: when a third of five members dies, the two removed earlier rejoin', async () => {
  const run = await settledWorld([], { size: 5 });
  const powerOn = [1, 2].map((at) => machineAt(run.world, at).powerOff());
  await run.pass(40_000);
  expect(run.changes.filter(({ kind }) => kind === 'remove')).toHaveLength(2);
  machineAt(run.world, 3).powerOff();
  for (const start of powerOn) start();
  await run.pass(90_000);
  const voters = [0, 1, 2, 4].map((at) => memberIdOf(machineAt(run.world, at)));
  const promoted = run.changes.filter(({ kind }) => kind === 'promote');
  expect(promoted.map(({ memberId }) => memberId)).toEqual(
    expect.arrayContaining([voters[1], voters[2]]),
  );
});
