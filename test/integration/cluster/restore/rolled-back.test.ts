import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, fill } from '../../../support/keyspace.ts';
import { requestRestoreWhenReady, waitForNewLineage } from '../../../support/recovery.ts';
import { fileTestStore, testStoreAt } from '../../../support/shelf.ts';
import {
  expectSameKeys,
  longTimeoutFlags,
  newLineage,
  waitForMarkers,
} from '../../../support/total-loss.ts';
import { staysTrue, waitUntil } from '../../../support/wait-until.ts';

/** This is longer than the interval between two reads of the backup store. */
const observeMs = 3_000;

test('after a disk is reverted, written to and lost, the latest writes are restored once the share is mounted', async () => {
  const { directory, shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 1, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  await fill(node.gateway, 10, 'before');

  await node.killBoth();
  const copy = `${node.dataDir}.copy`;
  cpSync(node.dataDir, copy, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  cluster.start();
  await cluster.isHealthy();
  const markerFile = join(directory, 'e2d.store.json');
  const known = await shelf.hasSnapshot(await fill(node.gateway, 100, 'abandoned'));
  // Without the marker, only a snapshot that the node has recorded identifies the backup store.
  await waitForMarkers(cluster, known);
  const markerContent = readFileSync(markerFile, 'utf8');
  rmSync(markerFile);
  const abandoned = await shelf.hasSnapshot(await fill(node.gateway, 100, 'abandoned, too'));
  expect(readFileSync(markerFile, 'utf8')).toBe(markerContent);

  // S24: status must report a missing backup store even when there is nothing to write.
  const isMissing = async () =>
    (await node.report()).warnings.join().includes('lacks the marker file');
  const explain = () => node.explain();
  renameSync(directory, `${directory}.away`);
  mkdirSync(directory);
  await waitUntil(isMissing, {
    what: 'status warns that the backup store is missing',
    withinMs: 20_000,
    explain,
  });
  rmSync(directory, { recursive: true });
  renameSync(`${directory}.away`, directory);
  const isBack = async () => !(await isMissing());
  await waitUntil(isBack, { what: 'the backup store is back', withinMs: 20_000, explain });

  await node.killBoth();
  rmSync(node.dataDir, { recursive: true });
  renameSync(copy, node.dataDir);
  cluster.start();
  await cluster.isHealthy();
  const revision = await fill(node.gateway, 20, 'since');
  expect(revision).toBeLessThan(abandoned.revision);
  const latest = await waitUntil(
    async () =>
      (await shelf.snapshots()).find((one) => one.ordinal > 0 && one.revision >= revision),
    {
      what: 'the backup store has a snapshot of the new history',
      withinMs: 20_000,
      explain: () => cluster.explain(),
    },
  );
  const isLogged = () => node.log.includes('The cluster was reverted');
  await waitUntil(isLogged, { what: 'the log reports the rollback', withinMs: 20_000, explain });
  const isWarned = async () =>
    (await node.report()).warnings
      .join()
      .includes(`discard all writes since, run "e2d restore ${abandoned.id}@latest"`);
  await waitUntil(isWarned, { what: 'status reports the rollback', withinMs: 20_000, explain });
  const pairs = await clientPairs(node.endpoint);
  await waitForMarkers(cluster, latest);

  await node.killBoth();
  await node.loseDisk();
  renameSync(directory, `${directory}.away`);
  mkdirSync(directory);
  cluster.start();
  await node.isInState(/deciding/);
  await expect.poll(async () => (await node.report()).waitingFor?.sentence).toContain('mounted');
  await staysTrue(() => expect(node.etcdPids).toEqual([]), { forMs: observeMs });
  const { waitingFor } = await node.report();
  expect(waitingFor).toMatchObject({ rule: 'S1', sentence: expect.stringContaining('mounted') });
  expect(readdirSync(directory)).toEqual([]);

  rmSync(directory, { recursive: true });
  const [newest] = (await testStoreAt(`${directory}.away`, directory, []).restorable()).filter(
    ({ ordinal }) => ordinal > 0,
  );
  const name = String(newest?.id);
  renameSync(join(`${directory}.away`, name), `${directory}.newest`);
  renameSync(`${directory}.away`, directory);
  await node.isInState(/awaitingOperator/);
  const { waitingFor: missing } = await node.report();
  expect(missing).toMatchObject({ rule: 'S1', sentence: expect.stringContaining(name) });
  renameSync(`${directory}.newest`, join(directory, name));
  await cluster.isHealthy();
  const lineage = await newLineage(cluster, abandoned.lineage);
  await expectSameKeys(cluster, { pairs });
  await waitUntil(isWarned, {
    what: 'status reports the rollback after the restore',
    withinMs: 20_000,
    explain,
  });

  // S35: the whole machine is reverted to before an operator's restore, and later replaced.
  const point = await shelf.hasSnapshot(0, { lineage });
  await node.killBoth();
  const disks = [node.dataDir, join(dirname(node.dataDir), 'machine')];
  for (const disk of disks)
    cpSync(disk, `${disk}.copy`, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  cluster.start();
  await cluster.isHealthy();
  await requestRestoreWhenReady(node, { kind: 'goBack', snapshotId: point.id, lineage });
  const undone = await waitForNewLineage(cluster, lineage);
  await shelf.hasSnapshot(await fill(node.gateway, 20, 'undone'), { lineage: undone });
  await node.killBoth();
  for (const disk of disks) {
    rmSync(disk, { recursive: true });
    renameSync(`${disk}.copy`, disk);
  }
  cluster.start();
  await cluster.isHealthy();
  await shelf.hasSnapshot(await fill(node.gateway, 30, 'continued'), { lineage });
  const offer = RegExp(`reverted to before .* lineage ${undone};.*"e2d restore (\\S+)"`);
  const wayBack = await waitUntil(
    async () => offer.exec((await node.report()).warnings.join('\n'))?.[1],
    { what: 'status reports the undone restore', withinMs: 20_000, explain },
  );
  const preview = await node.run('restore', wayBack, '--dry-run', ...longTimeoutFlags);
  expect(preview, preview.stderr).toMatchObject({
    code: 0,
    stdout: expect.stringContaining(undone),
  });
  const continued = await clientPairs(node.endpoint);
  await node.killBoth();
  for (const disk of disks) rmSync(disk, { recursive: true });
  cluster.start();
  await cluster.isHealthy();
  await newLineage(cluster, lineage);
  await expectSameKeys(cluster, { pairs: continued });
});
