import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { fill } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';
import {
  expectSameKeys,
  fillAndSnapshot,
  longTimeoutFlags,
  newLineage,
  waitForMarkers,
} from '../../../support/total-loss.ts';

test('S6: a drill that wrote to the backup store is not mistaken for the lost idle cluster', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const clusterWith = (...flags: string[]) => {
    const cluster = new TestCluster({ size: 1, flags: [...shelf.flags, ...flags] });
    onTestFinished(() => cluster.destroy());
    return cluster;
  };
  const liveCluster = clusterWith();
  await liveCluster.startHealthy();
  const { snapshot, pairs, lineage } = await fillAndSnapshot(liveCluster, shelf);
  await waitForMarkers(liveCluster, snapshot);
  const restore = async ({ dataDir }: TestNode) => {
    const confirmFlags = ['--yes', '--lineage', lineage, '--data-dir', dataDir];
    const approved = await runE2d('restore', snapshot.id, ...confirmFlags, ...longTimeoutFlags);
    expect(approved, approved.stderr).toMatchObject({ code: 0 });
  };

  // An original that answers would refuse the drill, and one that runs would notice it (S33).
  const node = liveCluster.node(0);
  await node.killBoth();
  const drill = clusterWith('--restore-policy', 'manual');
  drill.start();
  // `e2d restore` can be refused while the node is still gathering facts.
  await drill.node(0).isInState(/deciding\.(awaitingOperator|presuming)/);
  await restore(drill.node(0));
  await drill.isHealthy();
  const copied = await newLineage(drill, lineage);
  await shelf.hasSnapshot(await fill(drill.node(0).gateway, 9, 'of the drill'), {
    lineage: copied,
  });
  await drill.destroy();

  await node.loseDisk();
  liveCluster.start();
  await node.isInState(/awaitingOperator/);
  expect((await node.report()).waitingFor).toMatchObject({
    rule: 'S6',
    sentence: expect.stringContaining('several lineages'),
  });
  await restore(node);
  await liveCluster.isHealthy();
  await expectSameKeys(liveCluster, { pairs });
});

test('S1: a node that lost its data and has no backup URL waits instead of starting an empty cluster', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  node.start(...shelf.flags);
  await cluster.isHealthy();
  const { pairs, snapshot } = await fillAndSnapshot(cluster, shelf);
  await waitForMarkers(cluster, snapshot);
  await node.killE2d();
  node.start();
  await node.isSettled();
  expect((await node.report()).warningKinds).toContain('backup-dropped');
  await node.killBoth();
  await node.loseDisk();
  node.start('--without-backups');
  await node.isInState(/awaitingOperator/);
  const { waitingFor, warningKinds } = await node.report();
  expect(warningKinds).not.toContain('backup-dropped');
  expect(waitingFor?.command).toContain(`--snapshot-backup-url ${shelf.flags[1]}`);
  expect(node.etcdPids).toEqual([]);
  await node.killE2d();
  node.start(...shelf.flags);
  await cluster.isHealthy();
  await expectSameKeys(cluster, { pairs });
});
