import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import { readIdentity, writeIdentity } from '../../../src/adapters/etcd/data-dir/identity-file.ts';
import { TestCluster } from '../../support/cluster.ts';

test('a founder that crashed waits for its password, and enables authentication', async () => {
  const cluster = new TestCluster({ size: 1, flags: ['--etcd-extra-args=--bcrypt-cost=4'] });
  const node = cluster.node(0);
  const anonymous = createEtcdEndpoint(`http://${node.endpoint}`, { timeoutMs: 10_000 });
  onTestFinished(async () => {
    anonymous.close();
    await cluster.destroy();
  });
  node.start();
  await node.isSettled();

  // A kill cannot be timed between the launch and the registration, so this undoes the latter.
  await node.killE2d();
  await anonymous.transact({ conditions: [], success: [{ kind: 'delete', key: '/_e2d/cluster' }] });
  await node.killEtcd();
  const stateDir = join(node.dataDir, 'e2d');
  const identity = await readIdentity(stateDir);
  assert(identity?.lineage);
  const plan = { id: identity.lineage, coordinator: identity.nodeId, members: [identity] };
  const noIds = { memberId: null, clusterId: null, lineage: null };
  await writeIdentity(stateDir, { ...identity, ...noIds, plan: { stage: 'launched', plan } });

  const passwordFile = join(cluster.directory, 'password');
  node.start('--initial-auth', '--etcd-user', 'e2d', '--etcd-password-file', passwordFile);
  await node.hasLogged(/Cannot enable authentication/, 30_000);
  expect(node.etcdPids).toEqual([]);
  expect((await node.report()).etcd.awaitsAuth).toBe(true);

  await writeFile(passwordFile, 'secret');
  await node.isSettled();
  await expect(anonymous.put('/a', 'b')).rejects.toMatchObject({ code: 'unauthenticated' });
  expect(await readIdentity(stateDir)).not.toHaveProperty('awaitsAuth');
});
