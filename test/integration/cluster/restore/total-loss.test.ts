import { randomBytes } from 'node:crypto';
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { type BackupStoreView, fileTestStore, s3TestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import {
  expectRestored,
  fillAndSnapshot,
  loseAll,
  waitForMarkers,
} from '../../../support/total-loss.ts';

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
