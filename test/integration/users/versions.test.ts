import { expect, onTestFinished, test, vi } from 'vitest';
import { askE2d } from '../../support/call-e2d.ts';
import { cacheDir } from '../../support/etcd-versions.ts';
import { runE2d } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { GuardedCluster } from './guarded-cluster.ts';

test('S23: a cluster with authentication and TLS is downgraded and upgraded again', async () => {
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  const guarded = new GuardedCluster(['--etcd-version', '3.6.14', '--etcd-cache-dir', cacheDir]);
  onTestFinished(() => guarded.destroy());
  guarded.cluster.start();
  await guarded.isWhole();
  await guarded.isRegistered();
  const { nodes } = guarded.cluster;
  const first = guarded.cluster.node(0);
  const flags = guarded.ownFlags(first);
  const ofCommand = flags.toSpliced(flags.indexOf('--ca-key'), 2);
  await askE2d('etcd', 'auth', 'enable', ...flags);
  const root = await guarded.as('root', first);
  await root.put('/mine', 'kept');
  for (const version of ['3.5.30', '3.6.14']) {
    const words = ['--etcd-version', version, '--yes', '--data-dir', first.dataDir, ...ofCommand];
    const ordered = await runE2d('cluster', 'set', ...words);
    expect(ordered, ordered.stderr).toMatchObject({ code: 0 });
    const haveIt = async () => {
      const asked = nodes.map(async (node) => (await guarded.as('root', node)).status());
      return (await Promise.all(asked)).every((status) => status.version === version);
    };
    await waitUntil(haveIt, {
      what: `all members run etcd ${version}`,
      withinMs: 150_000,
      explain: () => guarded.cluster.explain(),
    });
    await guarded.isWhole();
  }
  expect(await root.get('/mine')).toMatchObject({ value: 'kept' });
});
