import { expect, onTestFinished, test, vi } from 'vitest';
import { callE2dJson } from '../../../../support/call-e2d.ts';
import { cacheDir, etcd35, etcd36 } from '../../../../support/etcd-versions.ts';
import { runE2d } from '../../../../support/test-node.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { AuthCluster } from './guarded-cluster.ts';

test('S23: a cluster with authentication and TLS is downgraded and upgraded again', async () => {
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  const authCluster = new AuthCluster(['--etcd-version', etcd36, '--etcd-cache-dir', cacheDir]);
  onTestFinished(() => authCluster.destroy());
  authCluster.cluster.start();
  await authCluster.isWhole();
  await authCluster.isRegistered();
  const { nodes } = authCluster.cluster;
  const first = authCluster.cluster.node(0);
  const flags = authCluster.ownFlags(first);
  const commandFlags = flags.toSpliced(flags.indexOf('--ca-key'), 2);
  await callE2dJson('etcd', 'auth', 'enable', ...flags);
  const root = await authCluster.as('root', first);
  await root.put('/mine', 'kept');
  for (const version of [etcd35, etcd36]) {
    const args = ['--etcd-version', version, '--yes', '--data-dir', first.dataDir, ...commandFlags];
    const result = await runE2d('cluster', 'set', ...args);
    expect(result, result.stderr).toMatchObject({ code: 0 });
    const allRunVersion = async () => {
      const statuses = nodes.map(async (node) => (await authCluster.forPolling(node)).status());
      return (await Promise.all(statuses)).every((status) => status.version === version);
    };
    await waitUntil(allRunVersion, {
      what: `all members run etcd ${version}`,
      withinMs: 150_000,
      explain: () => authCluster.cluster.explain(),
    });
    await authCluster.isWhole();
  }
  expect(await root.get('/mine')).toMatchObject({ value: 'kept' });
});
