import { expect, test } from 'vitest';
import type { NodeConfig } from '../../../../src/base/config/node-config.ts';
import { SimulatedMachine } from '../../../../src/tools/simulation/simulated-machine.ts';
import type { World } from '../../../../src/tools/simulation/world.ts';
import { emptyWorld, machineAt, settledWorld } from './checkers/run-world.ts';

const newHosts = ['10.0.0.4', '10.0.0.5', '10.0.0.6'];

/** Three new machines that look for the existing ones at a closed gossip port. */
function newMachines(world: World): readonly SimulatedMachine[] {
  const { config } = machineAt(world, 0);
  const [{ port } = { port: 0 }] = config.bootstrapAddresses;
  const bootstrapAddresses = [
    ...config.bootstrapAddresses.map(({ host }) => ({ host, port: port + 1 })),
    ...newHosts.map((host) => ({ host, port })),
  ];
  return newHosts.map((host, at) => {
    const text = JSON.stringify({ ...config, name: `n${at + 4}` }).replaceAll(config.host, host);
    const own = { ...(JSON.parse(text) as NodeConfig), bootstrapAddresses };
    return new SimulatedMachine(world, own, { random: world.random.fork(), watcher: world });
  });
}

const dataOf = (machines: readonly SimulatedMachine[]) => machines.map(({ disk }) => disk.state);

test('S7: new machines found no cluster beside one that gossip alone does not reach', async () => {
  const { world, pass } = await settledWorld();
  const machines = newMachines(world);
  for (const machine of machines) machine.startE2d();
  await pass(20_000);
  expect(dataOf(machines)).toEqual(['none', 'none', 'none']);
  const decisions = machines.map(
    ({ e2dProcess }) => e2dProcess?.node.driver.snapshot.context.decision,
  );
  expect(decisions[0]).toMatchObject({
    kind: 'ask',
    rule: 'S7',
    reason: expect.stringContaining('http://10.0.0.1:2379'),
    command: expect.stringContaining('Open the gossip port'),
  });
});

test('S7: new machines do not bootstrap even after those etcds have gone down', async () => {
  const { world, pass } = await settledWorld();
  const machines = newMachines(world);
  for (const machine of machines) machine.startE2d();
  await pass(10_000);
  for (const machine of world.machines) machine.powerOff();
  await pass(20_000);
  expect(dataOf(machines)).toEqual(['none', 'none', 'none']);
  // The new machines also restart, while the etcds are still down.
  for (const machine of machines) machine.killE2d();
  await pass(20_000);
  expect(dataOf(machines)).toEqual(['none', 'none', 'none']);
});

test('S7: new machines bootstrap a cluster if the unreachable addresses run no etcd', async () => {
  const { world, pass } = emptyWorld();
  const machines = newMachines(world);
  for (const machine of machines) machine.startE2d();
  await pass(5_000);
  expect(dataOf(machines)).toEqual(['readable', 'readable', 'readable']);
});
