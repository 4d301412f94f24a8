import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readReceipt } from '../../../src/backup/restore/receipt.ts';
import { TestCluster } from '../../support/cluster.ts';
import { fill } from '../../support/keyspace.ts';
import {
  appPairs,
  expectDiscardedStateBackedUp,
  expectIdentity,
  expectNoOverlappingWrites,
  expectRolledBack,
  identityOf,
  prepareRollbackHistory,
  requestRestoreWhenReady,
  restoreRevisionJump,
  revisionOfMovedAsideData,
  rollbackRequestFor,
  waitForNewLineage,
} from '../../support/recovery.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { runE2d } from '../../support/test-node.ts';

async function healthyCluster(size: number) {
  const { shelf, directory, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  return { shelf, directory, cluster };
}

test.each([3, 1])(
  'a cluster of %i rolls back, and clients never see two clusters at once',
  async (size) => {
    const { cluster, shelf } = await healthyCluster(size);
    const history = await prepareRollbackHistory(cluster, shelf);
    const writers = cluster.nodes.map((node) => cluster.writer([node]));
    await Promise.all(writers.map((writer) => writer.hasWritten(20)));
    await requestRestoreWhenReady(cluster.node(size - 1), rollbackRequestFor(history));
    const lineage = await waitForNewLineage(cluster, history.lineage);
    await cluster.isHealthy();
    await Promise.all(writers.map((writer) => writer.hasWritten(10)));
    await Promise.all(writers.map((writer) => writer.stop()));
    await expectRolledBack(cluster, history, lineage);
    const safetySnapshot = await expectDiscardedStateBackedUp(shelf, history);
    const { lastRevisionBefore } = expectNoOverlappingWrites(writers);
    expect(lastRevisionBefore).toBeGreaterThanOrEqual(safetySnapshot.revision);
    const aside = await Promise.all(
      cluster.nodes.map(async (node) => {
        const [directory] = await node.movedAside();
        return revisionOfMovedAsideData(node, directory ?? '');
      }),
    );
    expect(
      Math.max(...aside),
      'what was acknowledged is in the data that was moved aside',
    ).toBeGreaterThanOrEqual(lastRevisionBefore);
    const newSnapshot = await shelf.hasSnapshot(restoreRevisionJump, { lineage });
    expect(newSnapshot.parent?.lineage).toBe(history.lineage);
  },
);

test('a rollback stays in effect if the disk is lost before the new lineage has a snapshot', async () => {
  const { cluster, shelf, directory } = await healthyCluster(1);
  const node = cluster.node(0);
  const history = await prepareRollbackHistory(cluster, shelf);
  await shelf.hasSnapshot(await fill(node.gateway, 20, 'bad'), { cluster });
  await requestRestoreWhenReady(node, rollbackRequestFor(history));
  await node.hasLogged(/"effect":"installSnapshot"/, 20_000);
  renameSync(directory, `${directory}.away`);
  await waitForNewLineage(cluster, history.lineage);
  await cluster.isHealthy();
  await node.killBoth();
  await node.loseDisk();
  renameSync(`${directory}.away`, directory);
  cluster.start();
  await cluster.isHealthy();
  expect(await appPairs(node.endpoint)).toEqual(history.pairs);
});

test('"e2d restore" rolls back and undoes the rollback, and a lost disk is then replaced', async () => {
  const { cluster, shelf, directory } = await healthyCluster(3);
  const first = await prepareRollbackHistory(cluster, shelf);
  const restored = await restore(first.snapshot.id, first.lineage);
  expect(restored.code, restored.stderr).toBe(0);
  const lineage = await waitForNewLineage(cluster, first.lineage);
  await expectRolledBack(cluster, first, lineage);
  const fresh = await expectDiscardedStateBackedUp(shelf, first);
  expect(restored.stdout).toContain(fresh.id);
  // Each node has written its own receipt, regardless of which one received the request.
  for (const [at, freshSnapshot] of [null, fresh.id, null].entries()) {
    const { dataDir } = cluster.node(at);
    expect(await readReceipt(join(dataDir, 'e2d'), lineage)).toMatchObject({
      kind: 'goBack',
      freshSnapshot,
      movedAside: [expect.stringContaining(dataDir)],
      before: { lineage: first.lineage },
      after: { clusterId: expect.any(String) },
    });
  }

  const undone = await restore(fresh.id, lineage);
  expect(undone.code, undone.stderr).toBe(0);
  const nextLineage = await waitForNewLineage(cluster, lineage);
  await cluster.isHealthy();
  const pairs = new Map(await appPairs(cluster.node(0).endpoint));
  expect(pairs.get('/app/later')).toBe('too late');
  expect(pairs.get('/app/key-0001')).toBe('written over');

  const node = cluster.node(2);
  const { memberId } = await identityOf(node);
  await node.killBoth();
  await node.loseDisk();
  node.start();
  await cluster.isHealthy();
  await node.isSettled();
  await expectIdentity(node, nextLineage);
  expect((await identityOf(node)).memberId).not.toBe(memberId);
  expect(await appPairs(node.endpoint)).toEqual(await appPairs(cluster.node(0).endpoint));

  function restore(id: string, fromLineage: string) {
    const { dataDir } = cluster.node(1);
    const targetFlags = ['--data-dir', dataDir, '--snapshot-backup-url', `file://${directory}`];
    return runE2d('restore', id, '--yes', '--lineage', fromLineage, ...targetFlags);
  }
});
