import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs, putKey } from '../../../support/keyspace.ts';
import { identityOf } from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { presumeLost } from '../../../support/snapshot-library.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { longTimeoutFlags } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const hook = resolve(import.meta.dirname, '../../../support/slow-snapshot-hook.mjs');

/** A cluster whose reads of the digest do not end between `holdReads` and `loseDisks`. */
async function startCluster(size: number) {
  const store = fileTestStore();
  const backupFlags = ['--backup-delay', '1s', '--snapshot-verify-interval', 'off'];
  const flags = [...store.shelf.access, ...backupFlags, ...presumeLost];
  const cluster = new TestCluster({ size, flags, defaultTimeouts: true });
  onTestFinished(() => cluster.destroy().then(store.remove));
  const file = join(cluster.directory, 'slow');
  const variables = [`NODE_OPTIONS=--import=${hook}`, `SLOW_SNAPSHOT_FILE=${file}`];
  for (const node of cluster.nodes) node.program = ['env', ...variables, ...node.program];
  await cluster.startHealthy();
  const loseDisks = async () => {
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    rmSync(file, { force: true });
  };
  return { cluster, store, loseDisks, holdReads: () => writeFileSync(file, '') };
}

/** Writes a key, and waits until the node that writes the backup has stored it in this state. */
async function putAndStore(cluster: TestCluster, key: string, state: 'verified' | 'uncompared') {
  const revision = await putKey(cluster.node(0).gateway, key, 'on');
  const isStored = async () => {
    const health = (await (await cluster.backupWriter()).report()).snapshots?.health;
    const isVerified = (health?.verifiedRevision ?? 0) >= revision;
    const isInState = state === 'verified' ? isVerified : health?.isUncompared && !isVerified;
    return isInState && (health?.restorableRevision ?? 0) >= revision;
  };
  const explain = () => cluster.explain();
  await waitUntil(isStored, { what: `${key} is stored, ${state}`, withinMs: 30_000, explain });
}

async function keysOf({ endpoint }: TestNode): Promise<string[]> {
  return (await clientPairs(endpoint)).map(([key]) => key);
}

/** Counts the peers that have announced quorum with both other etcd processes. */
function witnessesOf({ eventsDir }: TestNode): number {
  const events = readdirSync(eventsDir).map((name) => readFileSync(join(eventsDir, name), 'utf8'));
  return new Set(events.join().match(/(?<="runs":\[")\w+(?=","\w+","\w+"\])/g)).size;
}

test('S35: after a change of writer, changes that are not verified yet are restored automatically', async () => {
  const { cluster, holdReads, loseDisks } = await startCluster(3);
  await putAndStore(cluster, 'a', 'verified');
  await expect.poll(() => cluster.nodes.map(witnessesOf)).toEqual([2, 2, 2]);
  holdReads();
  const former = await cluster.backupWriter();
  const { dataDir } = await cluster.leader();
  const switched = await callE2d('switchover', '--data-dir', dataDir);
  expect(switched.exit, switched.err).toBe(0);
  // A new writer could not verify this change.
  await putAndStore(cluster, 'b', 'verified');
  expect((await cluster.backupWriter()).name).toBe(former.name);
  await former.killE2d();
  await cluster.backupWriter();
  await putAndStore(cluster, 'c', 'uncompared');
  await loseDisks();
  await cluster.startHealthy();
  expect(await keysOf(cluster.node(0))).toEqual(['a', 'b', 'c']);
});

test('S30, S35: after a restart, a stop stores every write, and a loss needs an operator', async () => {
  const { cluster, store, holdReads, loseDisks } = await startCluster(1);
  const node = cluster.node(0);
  const restartAndWrite = async (verified: string, uncompared: string) => {
    await node.isSettled();
    await putAndStore(cluster, verified, 'verified');
    await node.stop();
    holdReads();
    await cluster.startHealthy();
    await putAndStore(cluster, uncompared, 'uncompared');
  };
  await restartAndWrite('a', 'b');
  const status = await callE2d('status', '--data-dir', node.dataDir);
  expect(status.out).toMatch(/^Backup: +not compared with etcd yet/m);
  await putKey(node.gateway, 'c', 'on');
  expect(await node.stop()).toMatchObject({ code: 0 });
  await loseDisks();
  await cluster.startHealthy();
  expect(await keysOf(node)).toEqual(['a', 'b', 'c']);

  await restartAndWrite('d', 'e');
  const { lineage } = await identityOf(node);
  await loseDisks();
  // Each offered point is restored from the same backup store and marker files.
  const kept = [store.directory, join(node.dataDir, '..')];
  const copyOf = (at: number) => join(cluster.directory, `copy-${at}`);
  for (const [at, path] of kept.entries()) cpSync(path, copyOf(at), { recursive: true });
  const restored: string[] = [];
  for (const choice of [0, 1]) {
    node.start();
    const hasDecided = async () => (await node.report()).needsOperator || node.etcdPids.length > 0;
    const explain = () => node.explain();
    await waitUntil(hasDecided, { what: 'the node asks or restores', withinMs: 20_000, explain });
    expect(node.etcdPids).toEqual([]);
    const { out } = await callE2d('status', '--data-dir', node.dataDir);
    const points = [...new Set(out.match(/(?<=e2d restore --data-dir \S+ )\d[\w:@-]+/g))];
    expect(points, out).toHaveLength(2);
    const flags = ['--yes', '--lineage', `${lineage}`, '--data-dir', node.dataDir];
    const { exit, err } = await callE2d(
      'restore',
      `${points[choice]}`,
      ...flags,
      ...longTimeoutFlags,
    );
    expect(exit, err).toBe(0);
    await cluster.isHealthy();
    restored.push((await keysOf(node)).join(''));
    await loseDisks();
    for (const [at, path] of kept.entries()) {
      rmSync(path, { recursive: true });
      cpSync(copyOf(at), path, { recursive: true });
    }
  }
  expect(restored.sort()).toEqual(['abcd', 'abcde']);
});
