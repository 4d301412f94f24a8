import { expect, onTestFinished, test } from 'vitest';
import { signal } from '../../../../src/tools/playground/processes.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';

test('S15: after a power loss and two lost disks, "e2d recover" rebuilds from the survivor', async () => {
  const cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '60s'] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const [first, survivor, third] = cluster.nodes as [TestNode, TestNode, TestNode];
  const { lineage } = await identityOf(survivor);

  // With two members left, both must have every acknowledged write. So each write is in the
  // survivor's log, even if the survivor never learned that it was committed.
  await third.killBoth();
  const writer = cluster.writer([first]);
  await Promise.all([first, survivor].map((node) => node.killE2d()));
  await writer.hasWritten(200);
  // Kill both at once, so that the last log entries are not in any database yet.
  for (const pid of [survivor.etcdPid, first.etcdPid]) signal(pid, 'SIGKILL');
  await Promise.all([first, survivor].map((node) => node.killBoth()));
  await writer.stop();
  await Promise.all([first.loseDisk(), third.loseDisk()]);

  survivor.start();
  await survivor.isInState(/etcd\.up\.starting.*quorum\.lost/);
  const { etcdPid } = survivor;
  const dryRun = await runE2d('recover', '--dry-run', '--data-dir', survivor.dataDir);
  const last = writer.acknowledged.at(-1)?.revision ?? 0;
  const [, shown] = /data of n2 \(this node\) +\d+ +\d+ +(\d+) /.exec(dryRun.stdout) ?? [];
  expect(Number(shown), dryRun.stdout).toBeGreaterThanOrEqual(last);
  expect(survivor.etcdPid).toBe(etcdPid);

  const confirmFlags = ['--yes', '--lineage', lineage ?? ''];
  const done = await runE2d('recover', ...confirmFlags, '--data-dir', survivor.dataDir);
  expect(done.code, done.stderr).toBe(0);
  expect((await survivor.movedAside()).join()).toContain('restored');
  first.start();
  third.start();
  await waitForNewLineage(cluster, lineage ?? '');
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
  await expectEqualData(cluster.nodes);
});
