import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { fill } from '../../../support/keyspace.ts';
import type { Fault } from '../../../support/s3-server/s3-server.ts';
import { fillBucket, s3TestStore } from '../../../support/shelf.ts';
import {
  makeSnapshotLibrary,
  presumeLost,
  type SnapshotLibrary,
} from '../../../support/snapshot-library.ts';
import type { TestNode } from '../../../support/test-node.ts';
import {
  expectNewLineageSnapshot,
  expectSameKeys,
  newLineage,
} from '../../../support/total-loss.ts';
import { staysTrue, waitUntil } from '../../../support/wait-until.ts';

const snapshotDownload = { operation: 'GetObject', key: /etcd\.backup\.gz$/ } as const;

describe('a restore from S3 onto empty disks succeeds when', () => {
  let library: SnapshotLibrary;

  beforeAll(async () => {
    // A compressed snapshot would end before the faults in its download begin.
    library = await makeSnapshotLibrary(['--snapshot-compression=false']);
  });

  afterAll(() => library.remove());

  async function prepare(size: number) {
    const source = library.copy();
    const { server, shelf } = await s3TestStore(presumeLost);
    onTestFinished(() => server.close());
    await fillBucket(server, source.shelf);
    source.remove();
    const cluster = new TestCluster({ size, flags: shelf.flags });
    onTestFinished(() => cluster.destroy());
    const fingerprints = await shelf.fingerprints();
    const comesBack = async () => {
      await cluster.isHealthy();
      const lineage = await newLineage(cluster, library.lineage);
      await expectSameKeys(cluster, library.newer);
      await expectNewLineageSnapshot(shelf, lineage, { fingerprints });
      return lineage;
    };
    return { server, shelf, cluster, comesBack };
  }

  function expectEmpty(cluster: TestCluster): void {
    for (const node of cluster.nodes) {
      expect(node.etcdPids).toEqual([]);
      expect(readdirSync(node.dataDir)).not.toContain('member');
      expect(node.e2dPid, node.log).not.toBeNull();
    }
  }

  async function expectWaitingForStore(node: TestNode): Promise<void> {
    const waitingFor = async () => (await node.report()).waitingFor;
    await expect.poll(waitingFor).toMatchObject({ rule: 'S1' });
  }

  /** Starts a node while every request has this fault, checks that it waits, and ends the fault. */
  async function startDuring(fault: Fault, downloadFault?: Fault) {
    const prepared = await prepare(1);
    const { server, cluster } = prepared;
    // Only the first matching fault applies, so the second one begins when the first one ends.
    const removeFault = server.faults.add(fault);
    if (downloadFault) server.faults.add({ ...snapshotDownload, ...downloadFault });
    cluster.start();
    const node = cluster.node(0);
    await node.isInState(/deciding/);
    await staysTrue(() => expectEmpty(cluster), { forMs: 3_000 });
    await expectWaitingForStore(node);
    removeFault();
    return prepared;
  }

  test('the backup store hangs at startup and then recovers', async () => {
    const { comesBack } = await startDuring({ delayMs: 120_000 });
    await comesBack();
  });

  // The AWS SDK has one retry budget for all requests, so only one fault of each pair may use it.
  test.each<[string, string, Fault, Fault]>([
    ['refuses (403)', 'fails in mid-download', { status: 403 }, { times: 8, status: 500 }],
    [
      'has no such bucket (404)',
      'resets the connection',
      { status: 404, code: 'NoSuchBucket' },
      { times: 12, cutDownloadAfterBytes: 5_000 },
    ],
    ['is busy (503)', 'gives too little', { status: 503 }, { times: 2, truncateToBytes: 5_000 }],
  ])(
    'the backup store %s at startup, and then %s a few times',
    async (_first, _then, fault, downloadFault) => {
      const { server, cluster, comesBack } = await startDuring(fault, downloadFault);
      const dataKey = `${library.newer.snapshot.id}/etcd.backup.gz`;
      const downloads = () =>
        server.requests.filter(
          ({ key, operation }) => operation === 'GetObject' && key.endsWith(dataKey),
        );
      await waitUntil(() => downloads().length > 0, {
        what: 'the node downloads',
        withinMs: 45_000,
        explain: () => cluster.explain(),
      });
      await comesBack();
      expect(downloads().length, 'it was asked again').toBeGreaterThan(1);
    },
  );

  test('the oldest snapshot’s record is unreadable, and the node keeps taking snapshots', async () => {
    const { server, shelf, cluster, comesBack } = await prepare(1);
    const { id } = library.older.snapshot;
    server.faults.add({
      operation: 'GetObject',
      key: new RegExp(`${id}/e2d\\.json$`),
      status: 403,
    });
    cluster.start();
    const lineage = await comesBack();
    const revision = await fill(cluster.node(0).gateway, 10);
    const latest = await shelf.hasSnapshot(revision, { lineage, cluster });

    const listed = await callE2d('snapshot', 'list', ...shelf.access);
    expect(listed).toMatchObject({
      exit: 0,
      err: expect.stringContaining(`Ignoring snapshot ${id}: `),
    });
    expect(listed.out).toContain(latest.id);
    expect(listed.out).toContain(library.newer.snapshot.id);
  });

  test('the backup store of three nodes is down at startup and during the download, and then truncates it', async () => {
    const { server, cluster, comesBack } = await prepare(3);
    const unthrottle = server.faults.add({ ...snapshotDownload, bytesPerSecond: 10_000 });
    await server.goDown();
    cluster.start();
    await Promise.all(cluster.nodes.map((node) => node.isInState(/deciding/)));
    await staysTrue(() => expectEmpty(cluster), { forMs: 3_000 });
    for (const node of cluster.nodes) await expectWaitingForStore(node);
    await server.comeUp();
    await waitUntil(
      () => cluster.nodes.some(({ log }) => log.includes('restoringFromSnapshot.choosing')),
      { what: 'a node downloads', withinMs: 45_000, explain: () => cluster.explain() },
    );
    await server.goDown();
    await staysTrue(() => expectEmpty(cluster), { forMs: 3_000 });
    unthrottle();
    server.faults.add({ ...snapshotDownload, times: 5, truncateToBytes: 5_000 });
    await server.comeUp();
    await comesBack();
  });

  const rootTest = process.getuid?.() === 0 ? test : test.skip;

  rootTest(
    'the disk is full while it is restored: e2d waits, reports it, and continues once there is space',
    async () => {
      const { cluster, comesBack } = await prepare(1);
      const node = cluster.node(0);
      mkdirSync(node.dataDir, { recursive: true });
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'tmpfs', node.dataDir]);
      onTestFinished(() => {
        node.destroy();
        execFileSync('umount', ['--lazy', node.dataDir]);
      });
      mkdirSync(join(node.dataDir, 'e2d'));
      const ballast = join(node.dataDir, 'e2d', 'ballast');
      writeFileSync(ballast, Buffer.alloc(380 * 2 ** 20));
      node.start();
      await node.hasLogged(/restoringFromSnapshot\.faltering/, 20_000);
      await staysTrue(() => expectEmpty(cluster), { forMs: 2_000 });
      const { waitingFor, warnings } = await node.report();
      expect(JSON.stringify([waitingFor, warnings])).toMatch(/disk|space/i);
      rmSync(ballast);
      await comesBack();
    },
  );
});
