import { expect, test } from 'vitest';
import type { PinnedPlan } from '../../../../machines/facts.ts';
import type { NodeConfig } from '../../../../src/base/config/node-config.ts';
import { SimulatedMachine } from '../../../../src/tools/simulation/simulated-machine.ts';
import { machineAt, memberIdOf, settledWorld } from './checkers/run-world.ts';

const members = ['a', 'b', 'c'].map((name) => {
  return { nodeId: `00000000000${name}`, name, peerUrl: `http://${name}:2380` };
});
const snapshot = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
const plan: PinnedPlan = {
  stage: 'acknowledged',
  plan: { id: 'p1', coordinator: '00000000000b', members, snapshot },
};

test('S2: a node about to restore contacts former members that have returned', async () => {
  const { world, pass } = await settledWorld();
  const returned = machineAt(world, 0);
  const host = '10.0.0.4';
  const text = JSON.stringify({ ...returned.config, name: 'n4' }).replaceAll(
    returned.config.host,
    host,
  );
  const config = { ...(JSON.parse(text) as NodeConfig), bootstrapAddresses: [] };
  const machine = new SimulatedMachine(world, config, {
    random: world.random.fork(),
    watcher: world,
  });
  const { peerAdvertise: peerUrl } = returned.config.urls;
  machine.identity = {
    nodeId: '00000000000a',
    name: 'n4',
    peerUrl: config.urls.peerAdvertise,
    requiredSize: 3,
    memberId: null,
    clusterId: null,
    lineage: null,
    formerMembers: [{ id: memberIdOf(returned), peerUrl }],
    plan,
  };
  machine.startE2d();
  await pass(5_000);
  const { peers = [] } = machine.e2dProcess?.node.driver.snapshot.context ?? {};
  expect(peers.map(({ name }) => name)).toContain(returned.name);
});
