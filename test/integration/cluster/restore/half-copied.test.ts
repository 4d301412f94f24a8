import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, fill } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { runE2d } from '../../../support/test-node.ts';
import {
  expectSameKeys,
  fillAndSnapshot,
  longTimeoutFlags,
  loseAll,
  waitForMarkers,
} from '../../../support/total-loss.ts';
import { staysTrue, waitUntil } from '../../../support/wait-until.ts';

/** This is longer than the interval between two reads of the backup store. */
const observeMs = 3_000;

test('S1: if the newest snapshot is missing, three nodes restore only on request', async () => {
  const { directory, shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 3, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const older = await fillAndSnapshot(cluster, shelf, 20);
  const revision = await fill(cluster.node(0).gateway, 20, 'since');
  const newer = await shelf.hasSnapshot(revision, { cluster });
  expect(await clientPairs(cluster.node(0).endpoint)).not.toEqual(older.pairs);
  await waitForMarkers(cluster, newer);
  await loseAll(cluster, shelf, older);
  for (const { id } of await shelf.restorable()) {
    if (id > older.snapshot.id) rmSync(join(directory, id), { recursive: true });
  }

  cluster.start();
  const waitingMessages = () =>
    Promise.all(cluster.nodes.map(async (node) => (await node.report()).waitingFor?.sentence));
  await waitUntil(
    async () =>
      (await waitingMessages()).some((message) => message?.includes('is missing or truncated')),
    {
      what: 'a node reports that the newest snapshot is missing',
      withinMs: 60_000,
      explain: () => cluster.explain(),
    },
  );
  const isIdle = () => expect(cluster.nodes.flatMap(({ etcdPids }) => etcdPids)).toEqual([]);
  await staysTrue(isIdle, { forMs: observeMs });

  const { dataDir } = cluster.node(0);
  const { snapshot, lineage } = older;
  const result = await runE2d(
    ...['restore', snapshot.id, '--yes', '--lineage', lineage, '--data-dir', dataDir],
    ...shelf.flags.slice(0, 2),
    ...longTimeoutFlags,
  );
  expect(result, result.stderr).toMatchObject({ code: 0 });
  await cluster.isHealthy();
  await expectSameKeys(cluster, older);
});

test('S1: e2d waits for a newest snapshot that has its full size but not yet its content', async () => {
  const { directory, shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 1, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await fillAndSnapshot(cluster, shelf, 20);
  const filled = await fillAndSnapshot(cluster, shelf, 20);
  await waitForMarkers(cluster, filled.snapshot);
  const newest = await loseAll(cluster, shelf, filled);
  const file = join(directory, newest.snapshot.id, 'etcd.backup.gz');
  const content = readFileSync(file);
  writeFileSync(file, Buffer.alloc(content.length));

  cluster.start();
  await cluster
    .node(0)
    .hasLogged(new RegExp(`the newer snapshot ${newest.snapshot.id} cannot be used`), 30_000);
  expect(cluster.node(0).etcdPids).toEqual([]);
  writeFileSync(file, content);
  await cluster.isHealthy();
  await expectSameKeys(cluster, newest);
});
