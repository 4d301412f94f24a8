import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { identityPath } from '../../../src/adapters/etcd/data-dir/identity-file.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { expectEqualData } from '../../support/cluster-assertions.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { buildRelease, firstReleaseCommit, hasCommit, laterE2d } from '../../support/other-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { type TestNode, testedE2d } from '../../support/test-node.ts';

type Program = TestNode['program'];

/** Starts a cluster of three that runs another version of e2d. */
async function startClusterWith(other: Program): Promise<TestCluster> {
  const flags = ['--health-check-timeout', '20s', stableLeader];
  const cluster = new TestCluster({ size: 3, flags });
  onTestFinished(() => cluster.destroy());
  for (const node of cluster.nodes) node.program = other;
  await cluster.startHealthy();
  for (const node of cluster.nodes) await node.isSettled();
  return cluster;
}

/** Replaces e2d as the packages do: the old process is killed, and the new one adopts etcd. */
async function replaceE2d(node: TestNode, program: Program): Promise<void> {
  const etcd = node.etcdPid;
  await node.killE2d();
  node.program = program;
  node.start();
  await node.isSettled();
  expect(node.etcdPid).toBe(etcd);
}

/**
 * Requests a size. That changes the cluster record, but no member because there is no spare node.
 */
async function requestSize(node: TestNode, size: number): Promise<void> {
  const result = await node.run('cluster', 'set', '--size', String(size), '--yes');
  expect(result, result.stderr).toMatchObject({ code: 0 });
}

/** Replaces e2d on one node at a time, while etcd keeps running and a client writes. */
async function replaceAll(cluster: TestCluster, program: Program): Promise<void> {
  const writer = cluster.writer();
  await writer.hasWritten(20);
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  for (const node of cluster.nodes) {
    await replaceE2d(node, program);
    await cluster.isHealthy();
  }
  await expectNoDisruption({ leaderChanges: 0 });
  await writer.stop();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
  await expectEqualData(cluster.nodes);
}

test('S16: e2d can be downgraded and upgraded again, and keeps the later version’s fields', async () => {
  const cluster = await startClusterWith(laterE2d);
  await requestSize(cluster.node(0), 5);
  await replaceAll(cluster, testedE2d);
  await requestSize(cluster.node(0), 3);
  const kept = await cluster.node(0).gateway.list('/_e2d/');
  for (const key of ['/_e2d/cluster', '/_e2d/orders']) {
    expect(kept.find((one) => one.key === key)?.value).toContain('ofLater');
  }
  for (const { dataDir } of cluster.nodes) {
    expect(readFileSync(identityPath(join(dataDir, 'e2d')), 'utf8')).toContain('ofLater');
  }
  await replaceAll(cluster, laterE2d);
});

test('S12, S16: e2d can be swapped with an earlier version, and a mixed cluster replaces lost disks', async ({
  skip,
}) => {
  skip(!hasCommit(firstReleaseCommit), 'the history is not here');
  const directory = temporaryDirectory('earlier');
  const earlier = await buildRelease(firstReleaseCommit, directory);
  const cluster = await startClusterWith(earlier);
  await replaceAll(cluster, testedE2d);
  await replaceAll(cluster, earlier);
  // A cluster that runs two versions of e2d must recover like any other.
  await replaceE2d(cluster.node(0), testedE2d);
  for (const node of [cluster.node(1), cluster.node(0)]) {
    await node.killBoth();
    await node.loseDisk();
    node.start();
    await cluster.isHealthy();
  }
});
