import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../../support/cluster-assertions.ts';
import { cacheDir, etcd34, etcd35, etcd36 } from '../../../support/etcd-versions.ts';
import type { HealthyView } from '../../../support/healthy-view.ts';
import { startPlainEtcd } from '../../../support/plain-etcd.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const versions = [etcd34, etcd35, etcd36].map((version) => join(cacheDir, version));
const binDirs = [`${process.env['E2D_ETCD_BIN_DIR']}`, ...versions];

/** The tests run in order on one cluster of three unmanaged etcd members. */
describe.each(binDirs)('the etcd of %s', (binDir) => {
  const cluster = new TestCluster({ size: 3, flags: ['--etcd-bin-dir', binDir] });
  let before: HealthyView;
  let witnesses: ClusterMonitors;

  const adopt = async (node: TestNode) => {
    const file = `${node.dataDir}.yaml`;
    const result = await runE2d('adopt', '--yes', '--data-dir', node.dataDir, '--config', file);
    expect(result.code, result.stderr).toBe(0);
    node.start();
    await node.isSettled();
    return result.stdout;
  };

  beforeAll(async () => {
    // With one thread, etcd spends less CPU time looking for work.
    vi.stubEnv('GOMAXPROCS', '1');
    for (const node of cluster.nodes) await startPlainEtcd(cluster, node, binDir);
    before = await cluster.isHealthy();
    witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(20);
  });

  afterAll(() => cluster.destroy());

  test('S16: keeps running without a restart when e2d adopts it', async () => {
    const [first, second] = cluster.nodes as [TestNode, TestNode, TestNode];
    const pids = [first.etcdPid, second.etcdPid];
    const pathFlags = ['--data-dir', first.dataDir, '--config', `${first.dataDir}.yaml`];
    const dryRun = await runE2d('adopt', '--dry-run', ...pathFlags, '--etcd-cache-dir', 'cache');
    expect(dryRun.stdout).toContain(`etcd-cache-dir: ${resolve('cache')}\n`);
    expect(await adopt(first)).toContain('etcd keeps running without a restart');
    expect(await adopt(second)).toContain('etcd keeps running without a restart');
    expect([first.etcdPid, second.etcdPid]).toEqual(pids);
    expect(witnesses.writer.failedAttempts).toEqual([]);
    for (const { gateway } of cluster.nodes) await witnesses.writer.assertAllAcknowledged(gateway);
  });

  test('S11: stays a member if it dies before adoption, and is adopted later', async () => {
    const [first, , third] = cluster.nodes as [TestNode, TestNode, TestNode];
    await third.killEtcd();
    await waitUntil(async () => /n3 .*stays a member/.test(JSON.stringify(await first.report())), {
      what: 'a node reports that the lost member is kept',
      withinMs: 40_000,
      explain: () => cluster.explain(),
    });
    expect(await adopt(third)).toContain('etcd n3 is not running');
    await expectNothingLost(cluster, witnesses);
    expectNoMembershipChange(before, witnesses.recorder);
  });

  test('is restarted by e2d with its data', async () => {
    await cluster.node(0).killEtcd();
    await expectNothingLost(cluster, witnesses);
  });
});
