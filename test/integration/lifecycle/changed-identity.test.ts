import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('a node whose flags differ from what its data directory records', () => {
  let cluster: TestCluster;
  let node: TestNode;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 1 });
    node = cluster.node(0);
    await cluster.startHealthy();
    await node.isSettled();
    await node.stop();
  });

  afterAll(() => cluster.destroy());

  test('refuses another name and says which one it was given', async () => {
    const { code, stderr } = await runE2d(
      'run',
      ...['--data-dir', node.dataDir, '--host', node.host, '--log-format', 'json'],
      ...['--name', 'stranger'],
    );
    expect(code).toBe(1);
    expect(stderr).toMatch(/--name .* but was started with stranger/);
    expect(node.etcdPids).toEqual([]);
  });

  test('ignores another size and logs that', async () => {
    node.start('-n', '3', '--bootstrap-addrs', '127.0.0.1');
    await node.isSettled();
    expect((await node.report()).cluster.requiredSize).toBe(1);
    await node.hasLogged(/Ignoring -n 3, because the cluster size is 1/, 5_000);
    await node.stop();
  });

  test('accepts another peer address and updates the member list', async () => {
    const peerUrl = `http://${node.host}:22380`;
    node.start('--peer-addr', `${node.host}:22380`);
    await node.isSettled();
    const isListed = async () => (await node.report()).members[0]?.peerUrl === peerUrl;
    await waitUntil(isListed, {
      what: 'the member is listed at its new address',
      withinMs: 20_000,
    });
    await node.stop();
  });

  test('accepts another client address', async () => {
    node.start('--client-addr', `${node.host}:22379`);
    await node.isSettled();
    const isHealthyAtNewAddress = async () => {
      const [own] = (await node.report()).members;
      return own?.clientUrl === `http://${node.host}:22379` && own.health === 'healthy';
    };
    await waitUntil(isHealthyAtNewAddress, {
      what: 'the member is healthy at its new address',
      withinMs: 20_000,
    });
  });
});

test('a node that was first started with a peer address that no machine has forms a cluster once it is corrected', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  node.start('--peer-addr', '203.0.113.7:2380');
  await node.hasLogged(
    /Cannot listen on 203\S+ because this machine does not have that address/,
    20_000,
  );
  await node.stop();
  node.start();
  await cluster.isHealthy();
});
