import { randomBytes } from 'node:crypto';
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../src/adapters/etcd/client/create-endpoint.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs } from '../../../support/keyspace.ts';
import { type BackupStoreView, fileTestStore, s3TestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import {
  expectRestored,
  expectSameKeys,
  fillAndSnapshot,
  loseAll,
  newLineage,
  waitForMarkers,
} from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

function createCluster(shelf: BackupStoreView, size: number): TestCluster {
  const cluster = new TestCluster({ size, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  return cluster;
}

async function encryptedBucket(...flags: string[]) {
  const { directory, remove } = fileTestStore();
  onTestFinished(remove);
  const keyFile = join(directory, 'key');
  writeFileSync(keyFile, randomBytes(32).toString('base64'), { mode: 0o600 });
  const encrypted = ['--snapshot-encryption', '--snapshot-encryption-key-file', keyFile];
  const { server, shelf } = await s3TestStore([...encrypted, ...flags]);
  onTestFinished(() => server.close());
  return { server, shelf };
}

describe('a cluster that loses every process and disk is restored from encrypted S3', () => {
  test('twice, with unnamed nodes as docs/install.md starts them', async () => {
    const { shelf } = await encryptedBucket('--snapshot-compression=false');
    const cluster = createCluster(shelf, 3);
    for (const node of cluster.nodes) node.name = null;
    await cluster.startHealthy();
    const filled = await fillAndSnapshot(cluster, shelf);
    await Promise.all(
      cluster.nodes.map((node) => node.hasRecorded('its member', ({ reach }) => reach !== null)),
    );
    const lost = await loseAll(cluster, shelf, filled);
    expect(lost.snapshot).toMatchObject({ version: 1, compression: 'none' });
    const machines = cluster.nodes.map(({ dataDir }) => join(dataDir, '../machine'));
    for (const machine of machines) cpSync(machine, `${machine}.old`, { recursive: true });
    cluster.start();
    const lineage = await expectRestored(cluster, shelf, lost);
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    // Simulates reverting the root disk to an older image while the data disk stays current.
    for (const machine of machines) {
      rmSync(machine, { recursive: true });
      renameSync(`${machine}.old`, machine);
    }
    cluster.start();
    await cluster.isHealthy();

    const more = await fillAndSnapshot(cluster, shelf, 60);
    expect(more.snapshot.lineage).toBe(lineage);
    await waitForMarkers(cluster, more.snapshot);
    const lostAgain = await loseAll(cluster, shelf, more);
    cluster.start();
    await expectRestored(cluster, shelf, lostAgain);
  });

  test('with compression, from one node into three and back', async () => {
    const { server, shelf } = await encryptedBucket(...presumeLost);
    let cluster = createCluster(shelf, 1);
    await cluster.startHealthy();
    for (const size of [3, 1]) {
      const lost = await loseAll(cluster, shelf, await fillAndSnapshot(cluster, shelf));
      expect(lost.snapshot).toMatchObject({ version: 2, compression: 'brotli' });
      expect(lost.snapshot.encryptionKeyId).not.toBeNull();
      const requestCount = server.requests.length;
      cluster = createCluster(shelf, size);
      cluster.start();
      await expectRestored(cluster, shelf, lost);
      const fetches = server.requests
        .slice(requestCount)
        .filter(({ key }) => key.endsWith(`${lost.snapshot.id}/etcd.backup.gz`));
      expect(fetches, 'each node fetched it once').toHaveLength(size);
    }
  });
});

test('S4: a restore fits the quota, and leaves out the alarm of a former member', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const quota = `--etcd-extra-args=--quota-backend-bytes=${4 * 2 ** 20}`;
  const cluster = new TestCluster({
    size: 1,
    flags: [...shelf.access, '--backup-delay=1s', quota],
  });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  const { gateway, endpoint } = node;
  const etcd = createEtcdEndpoint(`http://${endpoint}`, {});
  onTestFinished(() => etcd.close());
  const isStored = (revision: number) =>
    waitUntil(
      async () => ((await node.report()).snapshots?.health?.restorableRevision ?? 0) >= revision,
      { what: `revision ${revision} is stored`, withinMs: 30_000, explain: () => node.explain() },
    );
  const loseAndRestore = async () => {
    const { lineage } = (await node.report()).cluster;
    const pairs = await clientPairs(endpoint);
    await node.killBoth();
    await node.loseDisk();
    node.start();
    await cluster.isHealthy();
    await newLineage(cluster, lineage);
    await expectSameKeys(cluster, { pairs });
    await node.isSettled();
  };

  await isStored(1);
  for (let round = 0; round < 16; round += 1) {
    let revision = 0;
    for (const key of 'abcd') revision = await gateway.put(key, String(round).padEnd(100_000));
    await isStored(revision);
    await etcd.compact(revision);
  }
  await loseAndRestore();
  expect(node.log).not.toContain('database.full');
  expect((await gateway.status()).dbSizeBytes).toBeLessThan(2 ** 20);

  await isStored(await gateway.put('last', 'write'));
  await etcd.raise({ kind: 'corrupt', memberId: (await etcd.status()).memberId });
  expect(await node.run('snapshot', 'save')).toMatchObject({ code: 0 });
  await loseAndRestore();
  expect(await gateway.put('after', 'the restore')).toBeGreaterThan(0);
});
