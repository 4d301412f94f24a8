import { assert, expect, test } from 'vitest';
import { statusOf } from '../../../../src/tools/simulation/status-of.ts';
import { machineAt, settledWorld } from '../../tools/simulation/checkers/run-world.ts';

test('status lists the members from the data only while etcd lists none', async () => {
  const { world, pass } = await settledWorld([], { size: 1 });
  const node = machineAt(world, 0);
  // The simulated disk does not report its members.
  const reported = () => {
    const snapshot = node.e2dProcess?.node.driver.snapshot;
    assert(snapshot?.context.data.kind === 'readable');
    const members = [{ id: 'm1', name: 'n1', peerUrls: ['http://n1:2380'] }];
    const context = { ...snapshot.context, data: { ...snapshot.context.data, members } };
    return statusOf(node, { ...snapshot, context })?.etcd.membersInData;
  };
  const start = node.powerOff();
  node.launchEnds = 'bad-flags';
  start();
  await pass(5_000);
  expect(reported()).toEqual([{ id: 'm1', name: 'n1', peerUrl: 'http://n1:2380' }]);
  node.launchEnds = null;
  node.powerOff()();
  await pass(10_000);
  expect(reported()).toBeUndefined();
});
