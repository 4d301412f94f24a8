import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import { RawKeys } from '../../../src/adapters/etcd/client/raw-keys.ts';
import { readPidFile } from '../../../src/adapters/etcd/process/pid-file.ts';
import { openUserAdmin } from '../../../src/adapters/etcd/users/user-admin.ts';
import { TestCluster } from '../../support/cluster.ts';
import { EtcdGateway } from '../../support/etcd-gateway.ts';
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
  const paused = await node.run(
    'cluster',
    'pause',
    '--for',
    '1h',
    '--why',
    'test',
    '--host',
    node.host,
  );
  expect(paused.stderr).toContain('does not belong to a cluster yet');
  expect(await node.gateway.list('/')).toEqual([]);
  await foreign.kill();
  const { clusterId } = await cluster.isHealthy();
  await node.isSettled();
  expect((await node.report()).cluster.id).toBe(clusterId);
});

test('S22: commands find the etcd of a dead e2d, and refuse another cluster at its address', async () => {
  await node.killE2d();
  // Without the address in the pid file, the commands below would use the default address.
  const recorded = await readPidFile(join(node.dataDir, 'e2d'));
  expect(recorded).toMatchObject({ clientUrl: foreign.clientUrl });
  expect(await node.run('db', 'tables')).toMatchObject({ code: 0 });

  await node.killEtcd();
  foreign.start('new', `default=${foreign.peerUrl}`);
  await waitUntilEtcdHealthy(foreign);
  const output = join(cluster.directory, 'saved.db');
  for (const command of [
    ['cluster', 'pause', '--for', '1h', '--why', 'test', '--host', node.host],
    ['switchover', '--host', node.host],
    ['db', 'tables'],
    ['snapshot', 'save', '--output', output],
  ]) {
    const { code, stderr } = await node.run(...command);
    expect([command, code]).toEqual([command, 1]);
    expect(stderr).toMatch(/is served by cluster \w+, not \w+ \(S22\)/);
  }
  expect(await node.gateway.list('/')).toEqual([]);
  const named = await node.run('snapshot', 'save', '--output', output, '--host', node.host);
  expect(named).toMatchObject({ code: 0 });
});

test('S22: no client sends a write to another cluster', async () => {
  const other = new EtcdProcess(cluster.directory, 'other', {
    clientUrl: `http://${node.host}:32379`,
    peerUrl: `http://${node.host}:32380`,
  });
  const options = { clusterId: 'c0ffee', timeoutMs: 30_000 };
  const endpoint = createEtcdEndpoint(other.clientUrl, options);
  const keys = new RawKeys(other.clientUrl, options, new AbortController().signal);
  const admin = openUserAdmin(other.clientUrl, options);
  onTestFinished(async () => {
    for (const client of [endpoint, keys, admin]) client.close();
    await other.kill();
  });
  other.start('new', `other=${other.peerUrl}`);
  await waitUntilEtcdHealthy(other);
  const outcomes = await Promise.allSettled([
    endpoint.addRole('a'),
    keys.putAll([{ key: '/b', value: Buffer.from('b'), modRevision: '0' }]),
    admin.addUser('c'),
  ]);
  expect(outcomes).toMatchObject(Array(3).fill({ reason: { code: 'wrong-member' } }));
  expect(await new EtcdGateway(`${node.host}:32379`).list('/')).toEqual([]);
});
