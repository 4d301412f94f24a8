import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  makeSnapshotId,
  snapshotIdSuffix,
  utcSeconds,
} from '../../../machines/backup/snapshot-id.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { expectNothingLost } from '../../support/cluster-assertions.ts';
import { etcdToolPath, fill } from '../../support/keyspace.ts';
import { type FileTestStore, fileTestStore } from '../../support/shelf.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TestNode } from '../../support/test-node.ts';
import { expectSameKeys, fillAndSnapshot, newLineage } from '../../support/total-loss.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** e2d must recheck what it has seen before. The tests run in order on one cluster. */
let store: FileTestStore;
let cluster: TestCluster;

beforeAll(async () => {
  store = fileTestStore();
  const flags = [...store.shelf.flags, '--health-check-timeout', '60s'];
  cluster = new TestCluster({ size: 3, flags });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
});

afterAll(async () => {
  await cluster.destroy();
  store.remove();
});

const preview = (id: string) =>
  callE2d('restore', id, '--dry-run', '--data-dir', cluster.node(0).dataDir);

test('the restore preview asks etcd which revisions would be discarded', async () => {
  const { gateway } = cluster.node(0);
  const { id, revision } = await store.shelf.hasSnapshot(await fill(gateway, 10), { cluster });
  const last = await fill(gateway, 41);
  const { exit, out } = await preview(id);
  expect(exit).toBe(0);
  const [, from, to] = /Will be discarded: revisions (\d+) to (\d+)/.exec(out) ?? [];
  expect(Number(from), out).toBe(revision + 1);
  expect(Number(to)).toBeGreaterThanOrEqual(last);
});

test('S6: a snapshot dated in the future does not cause others to be pruned', async () => {
  await store.shelf.hasSnapshot(await fill(cluster.node(0).gateway, 10), { cluster });
  const recent = await store.shelf.snapshots();
  const [first] = recent.slice(-1);
  if (first === undefined) throw new Error('the store has no snapshot');
  const takenAtMs = Date.parse(first.takenAt) + 400 * 24 * 3_600_000;
  const id = makeSnapshotId({ ...first, takenAtMs, suffix: snapshotIdSuffix(first.id) });
  const copy = join(cluster.directory, id);
  cpSync(join(store.directory, first.id), copy, { recursive: true });
  const record = { ...first, id, takenAt: utcSeconds(takenAtMs) };
  writeFileSync(join(copy, 'e2d.json'), JSON.stringify(record));
  renameSync(copy, join(store.directory, id));

  const prune = ['snapshot', 'prune', '--lineage', first.lineage, ...store.shelf.access];
  expect((await callE2d(...prune)).exit).toBe(0);
  const left = (await store.shelf.snapshots()).map((one) => one.id);
  expect(left).toEqual(expect.arrayContaining(recent.map((one) => one.id)));
  expect((await preview('latest')).out).not.toContain(id);
});

function until<T>(what: string, probe: () => Promise<T>) {
  return waitUntil(probe, {
    what,
    withinMs: 40_000,
    everyMs: 500,
    explain: () => cluster.explain(),
  });
}

/** Waits until the node warns that a stop is unsafe, and returns the suggested command's arguments. */
async function adviceOf(node: TestNode, cause: string): Promise<string[]> {
  const warning = await until(`${node.name} warns: ${cause}`, async () => {
    const { warnings, safeToStopOne } = await node.report();
    return !safeToStopOne.safe && warnings.find((one) => one.includes(cause));
  });
  return /"\w+ (.*?)"/.exec(String(warning))?.[1]?.split(' ') ?? [];
}

const isSafeAgain = (node: TestNode) =>
  until('a stop is safe', async () => (await node.report()).safeToStopOne.safe);

test('S14: a deleted database is reported while etcd runs, and the advice brings it back', async () => {
  const [other, , damaged] = cluster.nodes as [TestNode, TestNode, TestNode];
  const database = join(damaged.dataDir, 'member', 'snap', 'db');
  rmSync(database);
  await adviceOf(damaged, `${damaged.name} cannot start again`);
  const advice = await adviceOf(other, `${damaged.name} cannot start again`);
  // Some versions of etcd cannot send a snapshot now, and others read the file that they have open.
  const output = ['--output', join(temporaryDirectory('saved'), 'snapshot.db')];
  const saved = await damaged.run('snapshot', 'save', ...output);
  expect(saved.stdout + saved.stderr).toMatch(/Saved the snapshot|cannot read its file member/);
  await until('the database exists', async () => {
    await callE2d(...advice, '--yes', '--data-dir', other.dataDir);
    return existsSync(database);
  });
  await isSafeAgain(other);
});

test('S14: a client port as a peer URL is reported, and the advice corrects it', async () => {
  const [leader, follower] = [await cluster.leader(), await cluster.follower()];
  const { memberId } = await follower.gateway.status();
  const etcdctl = (...args: readonly string[]) =>
    until('etcd accepts the update', async () => execFileSync(etcdToolPath('etcdctl'), args));
  const wrongUrl = `http://${follower.endpoint}`;
  await etcdctl(
    '--endpoints',
    leader.endpoint,
    'member',
    'update',
    memberId,
    '--peer-urls',
    wrongUrl,
  );
  await etcdctl(...(await adviceOf(leader, `as its peer URL (${wrongUrl})`)));
  await isSafeAgain(leader);
  await cluster.isHealthy();
});

test('S8: a member whose data disappears while e2d runs does not bootstrap again', async () => {
  const [intact, wiped, lagging] = cluster.nodes as [TestNode, TestNode, TestNode];
  const witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await lagging.killBoth();
  await witnesses.writer.hasWritten(10);
  await intact.killBoth();
  await wiped.isInState(/quorum\.lost/);
  const status = await callE2d('status', '--check', '--data-dir', wiped.dataDir);
  expect(status.exit, 'the loss of quorum ends the check with 3').toBe(3);
  expect(status.out).not.toContain('3 of 3');

  await wiped.loseMemberFolder();
  await wiped.killEtcd();
  lagging.start();
  await wiped.isInState(/surveying/);
  expect(wiped.etcdPids).toEqual([]);
  intact.start();
  await expectNothingLost(cluster, witnesses);
  await Promise.all([witnesses.writer.stop(), witnesses.recorder.stop()]);
});

test('S5: if all data disappears while e2d runs, the newest snapshot is restored', async () => {
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const lost = await fillAndSnapshot(cluster, store.shelf);
  await Promise.all(cluster.nodes.map((node) => node.loseMemberFolder()));
  await Promise.all(cluster.nodes.map((node) => node.killEtcd()));
  await cluster.isHealthy();
  await newLineage(cluster, lost.lineage);
  await expectSameKeys(cluster, lost);
});
