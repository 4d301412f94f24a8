import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createEndpointPool } from '../../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../../src/adapters/etcd/client/load-etcd3.ts';
import { readClusterRecord } from '../../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, fill, putKey } from '../../../support/keyspace.ts';
import { identityOf } from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';
import { fillAndSnapshot, newLineage, waitForMarkers } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Removes all disks of a cluster, waits for the automatic restore, and writes one more key. */
async function restoreWithoutDisks(size = 3) {
  const { shelf, remove, directory } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const { lineage: former } = await fillAndSnapshot(cluster, shelf);
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  for (const { dataDir } of cluster.nodes) renameSync(dataDir, `${dataDir}.former`);
  cluster.start();
  await cluster.isHealthy();
  const lineage = await newLineage(cluster, former);
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await putKey(cluster.node(0).gateway, '/app/since', 'the restore');
  return { cluster, lineage, shelf, directory };
}

async function reattachOldDisk(node: TestNode): Promise<void> {
  await node.killBoth();
  await node.loseDisk();
  // A copy lets the same disk return twice.
  execFileSync('cp', ['-a', `${node.dataDir}.former`, node.dataDir]);
}

/** Returns the lineages that an operator discarded in favour of this node's cluster. */
async function discardedLineages({ endpoint }: TestNode): Promise<readonly string[]> {
  await loadEtcd3();
  const pool = createEndpointPool();
  try {
    const record = await readClusterRecord(pool.at(`http://${endpoint}`));
    return (record?.ancestors ?? []).flatMap((one) => (one.isGivenUp ? [one.lineage] : []));
  } finally {
    pool.close();
  }
}

async function waitForOperatorPrompt(node: TestNode, rule: string, pattern: RegExp): Promise<void> {
  await waitUntil(
    async () => {
      const { waitingFor } = await node.report();
      return waitingFor?.rule === rule && pattern.test(waitingFor.sentence);
    },
    {
      what: `${node.name} waits for an operator (rule ${rule})`,
      withinMs: 90_000,
      explain: () => node.explain(),
    },
  );
}

async function expectOldDisksJoinOneByOne(cluster: TestCluster, lineage: string): Promise<void> {
  for (const node of cluster.nodes.slice(0, 2)) {
    await reattachOldDisk(node);
    node.start();
    await cluster.isHealthy();
  }
  for (const { endpoint } of cluster.nodes) {
    expect(await clientPairs(endpoint)).toContainEqual(['/app/since', 'the restore']);
  }
  expect(await newLineage(cluster, null)).toBe(lineage);
  for (const node of cluster.nodes) {
    await node.isSettled();
    await node.hasRecorded('the restored lineage', ({ reach }) => reach?.lineage === lineage);
  }
}

test('S2, S15: old disks join one at a time, but two at once need "e2d recover"', async () => {
  const { cluster, lineage, shelf, directory } = await restoreWithoutDisks();
  await expectOldDisksJoinOneByOne(cluster, lineage);

  const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
  const revision = await fill(first.gateway, 5, 'since');
  await waitForMarkers(cluster, await shelf.hasSnapshot(revision, { cluster }));
  await third.killBoth();
  for (const node of [first, second]) await reattachOldDisk(node);
  // An election after the first kill can cause one more snapshot.
  const [newest] = await shelf.restorable();
  for (const node of [first, second]) node.start();
  for (const node of [first, second])
    await waitForOperatorPrompt(node, 'S2', /an old or wrong disk is mounted/);
  expect([...first.etcdPids, ...second.etcdPids]).toEqual([]);
  const targetFlags = ['--data-dir', first.dataDir, '--snapshot-backup-url', `file://${directory}`];
  const dryRun = await runE2d('recover', '--dry-run', ...targetFlags);
  expect(dryRun.stdout).toContain(`the cluster later continued as lineage ${lineage}`);
  expect(dryRun.stdout).toContain(`Recommended: ${newest?.id}`);
  const withoutStoreFlag = await runE2d(
    'recover',
    '--yes',
    '--lineage',
    lineage,
    '--data-dir',
    first.dataDir,
  );
  expect(withoutStoreFlag.code, withoutStoreFlag.stderr).toBe(0);
  expect(await clientPairs(first.endpoint)).toContainEqual(['/app/since', 'the restore']);
  expect(await discardedLineages(first)).toContain(lineage);
});

test('S2: the old disk of a single node is used only after an operator confirms it', async () => {
  const { cluster, lineage, shelf } = await restoreWithoutDisks(1);
  const node = cluster.node(0);
  await shelf.hasSnapshot(await fill(node.gateway, 5, 'since'), { cluster });
  await reattachOldDisk(node);
  node.start();
  await waitForOperatorPrompt(node, 'S2', /an old or wrong disk is mounted/);
  expect(node.etcdPids).toEqual([]);
  expect(node.log).toContain(`e2d recover --data-dir ${node.dataDir}`);
  const targetFlags = ['--data-dir', node.dataDir, '--source', 'this-node'];
  const done = await runE2d('recover', '--yes', '--lineage', lineage, ...targetFlags);
  expect(done.code, done.stderr).toBe(0);
  const keys = (await clientPairs(node.endpoint)).map(([key]) => key);
  expect(keys.length).toBeGreaterThan(0);
  expect(keys).not.toContain('/app/since');
  expect(await discardedLineages(node)).toContain(lineage);
});

test('S15: a cluster that was replaced on other machines waits for an operator when it returns', async () => {
  const { shelf, remove } = fileTestStore(presumeLost);
  onTestFinished(remove);
  const cluster = new TestCluster({ size: 3, flags: shelf.flags });
  onTestFinished(() => cluster.destroy());
  const former = cluster.nodes;
  await cluster.startHealthy();
  await fillAndSnapshot(cluster, shelf);
  await Promise.all(former.map((node) => node.isSettled()));
  await Promise.all(former.map((node) => node.killBoth()));
  // Neither cluster is given the other's addresses. The snapshot names the members that were
  // replaced.
  const fresh = new TestCluster({ size: 3, flags: shelf.flags });
  onTestFinished(() => fresh.destroy());
  for (const node of fresh.nodes) node.name = `new-${node.name}`;
  await fresh.startHealthy();
  await fill(fresh.node(0).gateway, 5, 'since');
  for (const node of former) node.start();
  for (const node of former)
    await waitForOperatorPrompt(node, 'S15', /accepts writes on other machines/);
  // A member that lost quorum before it could step down may keep running.
  await waitUntil(() => former.filter(({ etcdPids }) => etcdPids.length > 0).length < 2, {
    what: 'the former cluster has no quorum',
    withinMs: 10_000,
    explain: () => cluster.explain(),
  });
  await fresh.isHealthy();

  // All nodes lose power, and the old machines start first.
  for (const node of former) {
    const hasRecordedSuccessor = async () => (await identityOf(node)).supersededBy !== undefined;
    await waitUntil(hasRecordedSuccessor, {
      what: `${node.host} has recorded which cluster replaced its own`,
      withinMs: 20_000,
    });
  }
  await Promise.all([...former, ...fresh.nodes].map((node) => node.killBoth()));
  for (const node of former) node.start();
  for (const node of former) {
    await waitUntil(async () => (await node.report()).waitingFor?.rule === 'S15', {
      what: `${node.host} waits for the active cluster`,
      withinMs: 30_000,
      explain: () => cluster.explain(),
    });
    expect(node.etcdPids).toEqual([]);
  }
  await fresh.startHealthy();
});
