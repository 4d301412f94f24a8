import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';

test('a hanging metadata service blocks neither a node with data nor the shutdown of a new node', async () => {
  const hanging = createServer().listen(0, '127.0.0.1');
  await once(hanging, 'listening');
  onTestFinished(() => void hanging.close());
  const { port } = hanging.address() as AddressInfo;
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', `http://127.0.0.1:${port}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const [node, other] = [cluster.node(0), cluster.addNode()];
  node.start();
  await node.isSettled();
  await node.stop();
  const discovery = ['--peer-discovery', 'ec2-tags:role=etcd'];
  node.start(...discovery);
  await node.isInState(/standing\.voting/, 15_000);
  // The leftovers of a first start do not count as data.
  mkdirSync(join(other.dataDir, 'member'), { recursive: true });
  other.start(...discovery);
  const reportOrError = () => other.report().catch(({ message }: Error) => message);
  await expect.poll(reportOrError).toMatch(/looking up this machine in the cloud API/);
  expect(await other.stop(15_000)).toMatchObject({ code: 0 });
});
