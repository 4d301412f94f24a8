import { expect, onTestFinished, test } from 'vitest';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { callE2d } from '../../../../support/call-e2d.ts';
import { TestCluster } from '../../../../support/cluster.ts';
import { type FileTestStore, fileTestStore } from '../../../../support/shelf.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { longTimeoutEndpoint } from './patient-endpoint.ts';

const { signal } = new AbortController();

/** Returns all revisions in the change logs of all snapshots in a backup store. */
async function revisionsIn({
  directory,
  shelf,
}: FileTestStore): Promise<Map<number, StoredRevision>> {
  const { objects } = openFileStore(directory);
  const found = new Map<number, StoredRevision>();
  for (const record of await shelf.snapshots()) {
    const changeLog = await listChangeLog(objects, record, { keys: [], signal });
    for await (const run of readChangeLog(objects, changeLog, { signal }))
      for (const one of run) found.set(one.revision, one);
  }
  return found;
}

test('S6: every write is backed up although the writer is killed', async () => {
  const kept = fileTestStore(['--backup-delay', '1s']);
  onTestFinished(kept.remove);
  const cluster = new TestCluster({ size: 3, flags: kept.shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const writer = cluster.writer();
  const first = await waitUntil(
    async () => {
      const stored = await revisionsIn(kept);
      const [newest] = await kept.shelf.snapshots();
      return newest !== undefined && stored.has(newest.revision + 20) && newest;
    },
    { what: 'changes are being stored', withinMs: 60_000, explain: () => cluster.explain() },
  );
  await writer.hasWritten(100);
  const backupWriter = await cluster.backupWriter();
  await backupWriter.killBoth();
  await writer.hasWritten(100);
  await writer.stop();
  const late = writer.acknowledged.filter(({ revision }) => revision > first.revision);
  const last = late.at(-1)?.revision ?? 0;
  const stored = await waitUntil(
    async () => {
      const revisions = await revisionsIn(kept);
      return revisions.has(last) && revisions;
    },
    { what: `revision ${last} is stored`, withinMs: 60_000, explain: () => cluster.explain() },
  );
  for (const { sequence, revision } of late) {
    const keys = stored.get(revision)?.events.map(({ key }) => Buffer.from(key).toString());
    expect(keys, String(revision)).toContain(`/written/${String(sequence).padStart(8, '0')}`);
  }
  const revisions = [...stored.keys()].filter((one) => one > first.revision).sort((a, b) => a - b);
  const from = revisions[0] ?? 0;
  expect(from).toBeLessThanOrEqual(first.revision + 1);
  expect(revisions, 'none is missing').toEqual(revisions.map((_, at) => from + at));
  expect((await kept.shelf.snapshots()).length, 'full snapshots are rare').toBeLessThan(8);
  const output = await Promise.all(
    cluster.nodes
      .filter((node) => node !== backupWriter)
      .map(async (node) => (await callE2d('status', '--data-dir', node.dataDir)).out),
  );
  expect(output.join('\n')).toMatch(/Backup: .*revision \d+/);
});

/** Waits until the change logs in the store have every revision from `from` to `to`. */
function waitForRevisions(
  kept: FileTestStore,
  [from, to]: readonly [number, number],
  cluster: TestCluster,
) {
  const missing = async () => {
    const stored = await revisionsIn(kept);
    return Array.from({ length: to - from + 1 }, (_, at) => from + at).filter(
      (one) => !stored.has(one),
    );
  };
  return waitUntil(async () => (await missing()).length === 0, {
    what: `revisions ${from} to ${to} are stored`,
    withinMs: 60_000,
    explain: async () => `missing: ${await missing()}\n${await cluster.explain()}`,
  });
}

/** Starts a cluster whose snapshot interval is too long for a second periodic snapshot. */
async function startCluster(size: number) {
  const kept = fileTestStore();
  onTestFinished(kept.remove);
  const flags = [...kept.shelf.access, '--backup-delay', '1s', '--snapshot-interval', '1h'];
  const cluster = new TestCluster({ size, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  return { kept, cluster, first: await kept.shelf.hasSnapshot(0, { cluster }) };
}

test('a new role triggers a snapshot immediately, and no write is missed', async () => {
  const { kept, cluster, first } = await startCluster(1);
  const node = cluster.node(0);
  const writer = cluster.writer();
  await writer.hasWritten(20);
  const endpoint = longTimeoutEndpoint(`http://${node.endpoint}`);
  onTestFinished(() => endpoint.close());
  await endpoint.addRole('reader');
  const second = await kept.shelf.hasSnapshot(first.revision + 1, { cluster });
  expect(second.usersMark).not.toBe(first.usersMark);
  await writer.hasWritten(20);
  await writer.stop();
  const { revision } = await endpoint.status();
  await waitForRevisions(kept, [first.revision + 1, revision], cluster);
  // e2d writes keys of its own after a snapshot, so the revision can still grow.
  const metrics = await waitUntil(
    async () => {
      const restorable = (await node.report()).snapshots?.health?.restorableRevision;
      const output = await callE2d('metrics', '--data-dir', node.dataDir);
      return restorable === (await endpoint.status()).revision && output;
    },
    { what: 'the status shows that everything is restorable', withinMs: 30_000, everyMs: 250 },
  );
  expect(metrics.out).toMatch(/^e2d_changes_behind_seconds\S* 0$/m);
  expect(metrics.out).toMatch(/^e2d_changes_behind_limit_seconds\S* 32$/m);
});

test('no revision is left out when all nodes stop while none writes the change log', async () => {
  const { kept, cluster, first } = await startCluster(3);
  const backupWriter = await cluster.backupWriter();
  const others = cluster.nodes.filter((node) => node !== backupWriter);
  const writer = cluster.writer(others);
  await writer.hasWritten(10);
  await waitForRevisions(kept, [first.revision + 1, first.revision + 10], cluster);
  // As in the middle of a rolling restart, the writer of the log is gone and has no successor yet.
  await backupWriter.killE2d();
  await writer.hasWritten(15);
  await writer.stop();
  await Promise.all(others.map((node) => node.stop(90_000)));
  await waitForRevisions(
    kept,
    [first.revision + 1, writer.acknowledged.at(-1)?.revision ?? 0],
    cluster,
  );
  await backupWriter.killBoth();
  cluster.start();
  await cluster.isHealthy();
  await backupWriter.gateway.put('/after', 'the restart', 30_000);
  const { revision } = await waitUntil(() => backupWriter.gateway.status(), {
    what: 'etcd reports its revision',
    withinMs: 30_000,
  });
  await waitForRevisions(kept, [first.revision + 1, revision], cluster);
});
