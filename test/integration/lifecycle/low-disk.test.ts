import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { createEndpointPool } from '../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../src/adapters/etcd/client/load-etcd3.ts';
import { beginPause, endPause } from '../../../src/adapters/etcd/e2d-keys/pause.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { fragment } from '../../support/fragment.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const rootTest = process.getuid?.() === 0 ? test : test.skip;
const mebibyte = 2 ** 20;

beforeAll(() => loadEtcd3());

/** Puts the node's data directory on a file system that the test can shrink and grow. */
function mountSmallDisk(node: TestNode) {
  mkdirSync(node.dataDir, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1g', 'tmpfs', node.dataDir]);
  onTestFinished(() => {
    node.destroy();
    execFileSync('umount', ['--lazy', node.dataDir]);
  });
  const resize = (bytes: number) =>
    execFileSync('mount', ['-o', `remount,size=${bytes}`, node.dataDir]);
  return {
    leaveFree(bytes: number) {
      const { blocks, bavail, bsize } = statfsSync(node.dataDir);
      resize((blocks - bavail) * bsize + bytes);
    },
  };
}

function newCluster(options: ConstructorParameters<typeof TestCluster>[0]) {
  const cluster = new TestCluster({ defaultTimeouts: true, ...options });
  const endpoints = createEndpointPool({ timeoutMs: 30_000 });
  onTestFinished(() => {
    endpoints.close();
    return cluster.destroy();
  });
  return {
    cluster,
    clientOf: ({ endpoint }: TestNode) => endpoints.at(`http://${endpoint}`),
    until: <T>(what: string, check: () => Promise<T>) =>
      waitUntil(check, { what, withinMs: 120_000, explain: () => cluster.explain() }),
  };
}

const warningsOf = async (node: TestNode) => (await node.report()).warnings.join('\n');
const databaseBytes = (node: TestNode) => statSync(join(node.dataDir, 'member/snap/db')).size;

rootTest('S27: a member is defragmented only once its own disk has enough space', async () => {
  const { cluster, clientOf, until } = newCluster({ size: 3, flags: [stableLeader] });
  const [n1, n2, n3] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const disk = mountSmallDisk(n3);
  await cluster.startHealthy();
  const etcd = clientOf(n1);
  await beginPause(etcd, { by: 'ann', why: 'a test', at: new Date(), lastsMs: 600_000 }, {});
  for (let key = 0; key < 30; key += 1) {
    await etcd.put(`/live/${key}`, 'x'.repeat(1_000_000), { timeoutMs: 30_000 });
  }
  await fragment(etcd, 120);
  await until('every member has compacted', async () => {
    // etcd counts freed pages at its next commit.
    await etcd.put('/tick', 'x');
    const statuses = await Promise.all(cluster.nodes.map((node) => clientOf(node).status()));
    return statuses.every(({ dbSizeInUseBytes = Infinity }) => dbSizeInUseBytes < 40 * mebibyte);
  });
  disk.leaveFree(25 * mebibyte);
  for (const node of cluster.nodes) {
    const low = new RegExp(`low disk space on ${node === n3 ? 'this node' : 'n3'}: 2\\d MiB`);
    await until(`${node.name} warns`, async () => low.test(await warningsOf(node)));
  }
  await endPause(etcd, {});

  await until('n1 and n2 are defragmented', async () =>
    [n1, n2].every((node) => databaseBytes(node) < 100 * mebibyte),
  );
  await until('status says why n3 is not', async () =>
    /defragmentation of n3 is postponed\. Not enough disk space/.test(
      (await Promise.all(cluster.nodes.map(warningsOf))).join(),
    ),
  );
  const dryRun = await callE2d('defrag', 'n3', '--dry-run', '--data-dir', n1.dataDir);
  expect(dryRun.exit).toBe(1);
  expect(dryRun.err).toContain('Not enough disk space in the data directory of n3');
  expect(databaseBytes(n3)).toBeGreaterThan(140 * mebibyte);
  const onN3 = ['--data-dir', n3.dataDir];
  expect((await callE2d('status', '--wait', '--timeout', '1m', ...onN3)).exit).toBe(0);
  expect((await callE2d('metrics', ...onN3)).out).toMatch(/^e2d_disk_free_bytes\S* 2\d{7}$/m);

  const leftover = join(n3.dataDir, 'member/snap/db.tmp.123');
  writeFileSync(leftover, 'an incomplete copy');
  await until('the leftover is removed', async () => !existsSync(leftover));

  disk.leaveFree(512 * mebibyte);
  await until('n3 is defragmented', async () => databaseBytes(n3) < 100 * mebibyte);
  await until('the warnings are gone', async () => !/disk space/.test(await warningsOf(n3)));
});

rootTest('S28: a full database on a low disk waits for disk space, and says so', async () => {
  const flags = [`--etcd-extra-args=--quota-backend-bytes=${16 * mebibyte}`];
  const { cluster, clientOf, until } = newCluster({ size: 1, flags });
  const node = cluster.node(0);
  const disk = mountSmallDisk(node);
  await cluster.startHealthy();
  await node.isSettled();
  const etcd = clientOf(node);
  const write = () => etcd.put('/again', 'x'.repeat(100_000), { timeoutMs: 30_000 });
  while ((await etcd.status()).dbSizeBytes < 12 * mebibyte) await write();
  // This is enough to reach the quota, but less than the reserve of a defragmentation.
  disk.leaveFree(15 * mebibyte);
  await until('the node has measured its disk', async () =>
    /low disk space on this node: 1\d MiB/.test(await warningsOf(node)),
  );
  const file = join(node.dataDir, 'member.db');
  disk.leaveFree(10 * mebibyte);
  const saved = await callE2d('snapshot', 'save', '--output', file, '--data-dir', node.dataDir);
  expect(saved.err).toContain('Not enough disk space');
  disk.leaveFree(15 * mebibyte);
  const writeAll = async () => {
    for (;;) await write();
  };
  await expect(writeAll()).rejects.toMatchObject({ code: 'no-space' });

  const waiting = await until('the node waits for disk space', async () => {
    const { waitingFor } = await node.report();
    return waitingFor?.rule === 'S27' ? waitingFor : null;
  });
  expect(waiting).toMatchObject({ remedies: [{ action: 'repair-disk', on: ['n1'] }] });
  disk.leaveFree(512 * mebibyte);
  await until('etcd accepts writes again', () => etcd.put('/after', 'x'));
});
