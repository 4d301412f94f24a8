import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, fill } from '../../../support/keyspace.ts';
import { identityOf } from '../../../support/recovery.ts';
import { s3TestStore } from '../../../support/shelf.ts';
import { makeSnapshotLibrary } from '../../../support/snapshot-library.ts';
import { expectSameKeys, expectUntouched, fillAndSnapshot } from '../../../support/total-loss.ts';

describe('a power loss with intact disks and an older snapshot in the backup store', () => {
  test('three nodes restart from their disks without using the backup store', async () => {
    const { server, shelf } = await s3TestStore();
    onTestFinished(() => server.close());
    const cluster = new TestCluster({ size: 3, flags: shelf.flags });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    const { lineage } = await fillAndSnapshot(cluster, shelf);
    server.faults.add({ method: 'PUT', status: 403 });
    const writer = cluster.writer();
    await writer.hasWritten(50);
    const before = await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    const settled = await shelf.fingerprints();
    await server.goDown();
    cluster.start();
    const after = await cluster.isHealthy();
    expect(after.members).toEqual(before.members);
    expect(after.clusterId).toBe(before.clusterId);
    await writer.hasWritten(5);
    await writer.stop();
    for (const { gateway } of cluster.nodes) await writer.assertAllAcknowledged(gateway);
    for (const node of cluster.nodes) {
      const states = node.log.match(/"to":"[^"]*/g) ?? [];
      expect(states.filter((state) => state.includes('restoringFromSnapshot'))).toEqual([]);
      expect(await node.movedAside()).toEqual([]);
    }
    const [requestCount] = [server.requests.length];
    server.faults.clear();
    await server.comeUp();
    const { revision } = await cluster.node(0).gateway.status();
    expect((await shelf.hasSnapshot(revision)).lineage).toBe(lineage);
    const later = server.requests.slice(requestCount);
    const isOldSnapshotData = (key: string) => settled.has(key) && key.endsWith('etcd.backup.gz');
    expect(later.filter(({ key }) => isOldSnapshotData(key.replace('prod/etcd/', '')))).toEqual([]);
    await expectUntouched(shelf, settled);
  });
});

describe('a new cluster with its own data that uses the backup store of an old cluster', () => {
  /** The retention is minimal, so pruning removes everything that it may. */
  const minimalRetention = [
    ...['--snapshot-keep-all', '1s', '--snapshot-keep-hourly', '1s'],
    ...['--snapshot-keep-daily', '1s', '--snapshot-keep-count', '2'],
  ];

  test('writes and prunes only its own lineage', async () => {
    const library = await makeSnapshotLibrary();
    onTestFinished(library.remove);
    // An empty directory is a valid backup store, so the old cluster bootstrapped.
    expect(library.older.snapshot).toMatchObject({ parent: null, requiredSize: 1 });
    const { shelf, remove } = library.copy(undefined, minimalRetention);
    onTestFinished(remove);
    const old = await shelf.fingerprints();
    const cluster = new TestCluster({ size: 1 });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    const node = cluster.node(0);
    await node.isSettled();
    const { lineage } = await identityOf(node);
    const seen = new Set<string>();
    for (let round = 0; round < 4; round++) {
      await node.killE2d();
      node.start(...shelf.flags);
      for (let time = 0; time < 3; time++) {
        const revision = await fill(node.gateway, 10, `round ${round} ${time}`);
        seen.add((await shelf.hasSnapshot(revision, { lineage })).id);
        await expectUntouched(shelf, old);
      }
    }
    const snapshots = await shelf.snapshots();
    const own = snapshots.filter((one) => one.lineage !== library.lineage);
    expect(new Set(own.map((one) => one.lineage)).size).toBe(1);
    expect(own[0]?.parent).toBeNull();
    expect(seen.size).toBeGreaterThan(6);
    expect([...seen].filter((id) => !own.some((one) => one.id === id)).length).toBeGreaterThan(0);
    const pairs = await clientPairs(node.endpoint);
    await expectSameKeys(cluster, { pairs });
    await expectUntouched(shelf, old);

    // S8: the machine remembers its lineage, so it restores its own keys and not the old cluster's.
    await node.killBoth();
    await node.loseDisk();
    node.start(...shelf.flags);
    await cluster.isHealthy();
    await expectSameKeys(cluster, { pairs });

    // S6: a new machine cannot know which lineage is wanted.
    await node.killBoth();
    await node.loseDisk();
    rmSync(join(node.dataDir, '../machine'), { recursive: true });
    node.start(...shelf.flags);
    await node.hasLogged(/several lineages/, 20_000);
    const { waitingFor } = await node.report();
    expect(waitingFor).toMatchObject({ rule: 'S6', command: expect.stringContaining('restore') });
    expect(node.etcdPids).toEqual([]);
  });
});
