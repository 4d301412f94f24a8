import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { EtcdProcess, waitUntilEtcdHealthy } from '../../support/etcd-launcher.ts';

const cluster = new TestCluster({ size: 1 });
const node = cluster.node(0);

/**
 * Like a distribution's or kubeadm's etcd, it shares our client address but not our peer address.
 */
const foreign = new EtcdProcess(cluster.directory, 'default', {
  clientUrl: `http://${node.host}:2379`,
  peerUrl: `http://${node.host}:22380`,
});

afterAll(async () => {
  await foreign.kill();
  await cluster.destroy();
});

test('S22: e2d reports another etcd on its address, waits for it to stop, and never writes to it', async () => {
  foreign.start('new', `default=${foreign.peerUrl}`);
  await waitUntilEtcdHealthy(foreign);
  node.start();
  const { waitingFor } = await node.isInState(/awaitingOperator/);
  expect(waitingFor).toMatchObject({
    rule: 'S22',
    sentence: expect.stringMatching(/:2379 is in use by process \d+ \(.*etcd\)/),
  });
  expect(await node.gateway.list('/')).toEqual([]);
  await foreign.kill();
  const { clusterId } = await cluster.isHealthy();
  await node.isSettled();
  expect((await node.report()).cluster.id).toBe(clusterId);
});
