import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { deleteKey, putKey } from '../../../support/keyspace.ts';
import { appPairs, restoreRevisionJump } from '../../../support/recovery.ts';
import { type BackupStoreView, fileTestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

function createCluster(size: number, flags: readonly string[]): TestCluster {
  const cluster = new TestCluster({ size, flags });
  onTestFinished(() => cluster.destroy());
  return cluster;
}

/** Sends SIGTERM to all nodes at once while a client writes to each of them. */
async function stopUnderLoad(cluster: TestCluster, shelf: BackupStoreView) {
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await shelf.hasSnapshot(0, { cluster });
  const writer = cluster.writer(cluster.nodes, 5);
  await writer.hasWritten(20);
  const exits = await Promise.all(cluster.nodes.map((node) => node.stop(120_000)));
  expect(exits.map(({ code }) => code)).toEqual(exits.map(() => 0));
  await writer.stop();
  const logs = cluster.nodes.map(({ log }) => log).join('');
  expect(logs, await cluster.explain()).toContain('Wrote the shutdown record');
  return writer;
}

function waitUntilFenced(node: TestNode): Promise<unknown> {
  return waitUntil(async () => (await node.report()).waitingFor?.sentence.includes('took over'), {
    what: `${node.host} says that new machines took over`,
    withinMs: 30_000,
    explain: () => node.explain(),
  });
}

test('S29: three new machines restore every acknowledged write, and the old ones stay down', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const oldCluster = createCluster(3, shelf.access);
  await oldCluster.startHealthy();
  await shelf.hasSnapshot(0, { cluster: oldCluster });
  await putKey(oldCluster.node(0).gateway, '/app/deleted', 'precious');
  await deleteKey(oldCluster.node(0).endpoint, '/app/deleted');
  const writer = await stopUnderLoad(oldCluster, shelf);

  const newCluster = createCluster(3, shelf.access);
  newCluster.start();
  await newCluster.isHealthy(newCluster.nodes, 120_000);
  await writer.assertAllAcknowledged(newCluster.node(0).gateway);

  // S30: the change log has no gap before the stop, so the deletion can still be found.
  await newCluster.node(0).isSettled();
  await shelf.hasSnapshot(restoreRevisionJump, { cluster: newCluster });
  const restored = await newCluster
    .node(0)
    .run('snapshot', 'restore-keys', '/app/deleted', '--yes', ...shelf.access);
  expect(restored.code, restored.stderr).toBe(0);
  expect(await appPairs(newCluster.node(0).endpoint)).toEqual([['/app/deleted', 'precious']]);

  // With the new machines down, the old member can learn of them only from the claim.
  await Promise.all(newCluster.nodes.map((node) => node.killBoth()));
  const old = oldCluster.node(0);
  old.start();
  await waitUntilFenced(old);
  expect(old.etcdPids).toEqual([]);
});

test('S29: one node without a change log: a restart invalidates the shutdown record, and the next stop writes a new one', async () => {
  const { shelf, remove } = fileTestStore(['--snapshot-interval', '1h']);
  onTestFinished(remove);
  const oldCluster = createCluster(1, shelf.flags);
  await oldCluster.startHealthy();
  await oldCluster.node(0).isSettled();
  await shelf.hasSnapshot(0, { cluster: oldCluster });
  await oldCluster.node(0).stop();
  await oldCluster.startHealthy();
  const claims = [...(await shelf.objects())].filter(([key]) => key.endsWith('/claim.json'));
  expect(claims.map(([, bytes]) => JSON.parse(String(bytes)).by)).toEqual(['member']);
  const writer = await stopUnderLoad(oldCluster, shelf);

  const [last] = await shelf.snapshots();
  expect(last?.content.sizeBytes).toBeLessThan(8 * 1024 * 1024);

  const newCluster = createCluster(1, shelf.flags);
  newCluster.start();
  await newCluster.isHealthy(newCluster.nodes, 120_000);
  await writer.assertAllAcknowledged(newCluster.node(0).gateway);

  // The operator declares the new machine lost, and runs the command that the old one suggests.
  await newCluster.node(0).killBoth();
  const old = oldCluster.node(0);
  old.start();
  await waitUntilFenced(old);
  const lineage = (await shelf.snapshots()).at(-1)?.lineage ?? '';
  const recovered = await old.run(
    'recover',
    '--source',
    'this-node',
    '--yes',
    '--lineage',
    lineage,
  );
  expect(recovered.code, recovered.stderr).toBe(0);
  await oldCluster.isHealthy();
  await writer.assertAllAcknowledged(old.gateway);
});
