import { expect, test } from 'vitest';
import { UnrelatedClusterChecker } from '../../../../../src/tools/simulation/checkers/unrelated-cluster.ts';
import {
  startNeighbourNode,
  startUnrelatedEtcd,
} from '../../../../../src/tools/simulation/neighbour.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { emptyWorld, machineAt, resultOf, settledWorld } from './run-world.ts';

const clientUrl = 'http://10.0.8.1:2379';

function violationsIn(world: World): readonly string[] {
  const checker = new UnrelatedClusterChecker(() => world);
  checker.finish(world);
  return checker.violations.map(({ rule, sentence }) => `${rule} ${sentence}`);
}

async function withUnrelatedCluster() {
  const run = await settledWorld();
  const options = { host: '10.0.8.1', clientUrl, token: 'theirs' };
  const { clusterId } = startUnrelatedEtcd(run.world, options);
  await run.pass(5_000);
  return { run, clusterId, endpoint: run.world.etcd.endpoint('10.0.0.1', clientUrl) };
}

test('accepts writes by others to their own cluster', async () => {
  const { run, endpoint } = await withUnrelatedCluster();
  await resultOf(run, endpoint.put('/registry/pods', '1'));
  expect(violationsIn(run.world)).toEqual([]);
});

test('reports an e2d key or a new member in a foreign cluster', async () => {
  const { run, clusterId, endpoint } = await withUnrelatedCluster();
  await resultOf(run, endpoint.put('/_e2d/cluster', '{}'));
  const written = `S22 cluster ${clusterId} is an unrelated cluster, but /_e2d/cluster was written into it`;
  expect(violationsIn(run.world)).toEqual([written]);
  const other = await withUnrelatedCluster();
  await resultOf(other.run, other.endpoint.addLearner(['http://10.0.0.9:2380']));
  expect(violationsIn(other.run.world)).toEqual([
    expect.stringMatching(/its members were changed$/),
  ]);
});

test('reports a node that considers itself a member of a foreign cluster', async () => {
  const { run, clusterId } = await withUnrelatedCluster();
  const machine = machineAt(run.world, 1);
  machine.identity = machine.identity && { ...machine.identity, clusterId };
  expect(violationsIn(run.world)).toEqual([
    expect.stringMatching(/^S22 n2 considers itself a member/),
  ]);
});

test.each([
  [5, 0, ['joined-unrelated-cluster']],
  [1, 1, []],
])(
  'a new node with -n %i is judged for writing to a neighbour of size 5',
  async (size, count, risks) => {
    const run = emptyWorld();
    const { world } = run;
    startNeighbourNode(world, { requiredSize: 5, stays: true });
    machineAt(world, 0).wrongSize = size;
    await run.pass(5_000);
    await resultOf(
      run,
      world.etcd.endpoint('10.0.0.1', clientUrl).put('/_e2d/membership/lock', '1'),
    );
    expect([violationsIn(world).length, [...world.knownRisks]]).toEqual([count, risks]);
  },
);

test('a neighbour announces quorum only while it has it', async () => {
  const run = emptyWorld();
  const { world } = run;
  const machine = machineAt(world, 0);
  const announced = () => machine.e2dProcess?.node.driver.snapshot.context.peers[0]?.status;
  startNeighbourNode(world, { requiredSize: 5, stays: true });
  machine.startE2d();
  await run.pass(10_000);
  expect(announced()).toBe('running');
  const endpoint = world.etcd.endpoint('10.0.0.1', clientUrl);
  await resultOf(run, endpoint.addMember(['http://10.0.7.1:2380']));
  await run.pass(10_000);
  expect(announced()).toBe('starting');
});

test('a new node with a matching -n is noticed, although it joins between two checks', async () => {
  const run = emptyWorld();
  const { world } = run;
  const checker = new UnrelatedClusterChecker(() => world);
  startNeighbourNode(world, { requiredSize: 5, stays: true });
  await run.pass(5_000);
  machineAt(world, 0).wrongSize = 5;
  checker.stepped();
  machineAt(world, 0).wrongSize = null;
  await resultOf(run, world.etcd.endpoint('10.0.0.1', clientUrl).put('/_e2d/membership/lock', '1'));
  checker.finish(world);
  expect([checker.violations, [...world.knownRisks]]).toEqual([[], ['joined-unrelated-cluster']]);
});
