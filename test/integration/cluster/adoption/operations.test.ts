import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { cacheDir, etcd35, etcd36 } from '../../../support/etcd-versions.ts';
import { startPlainEtcd } from '../../../support/plain-etcd.ts';
import { identityOf } from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Starts plain etcd members, and adopts the first one without restarting it. */
async function startAdoptedCluster(
  version: string,
  { size = 1, flags = [] as readonly string[] } = {},
) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  // With one thread, etcd spends less CPU time looking for work.
  vi.stubEnv('GOMAXPROCS', '1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = new TestCluster({ size, flags: ['--etcd-cache-dir', cacheDir, ...flags] });
  onTestFinished(() => cluster.destroy());
  for (const node of cluster.nodes) await startPlainEtcd(cluster, node, join(cacheDir, version));
  await cluster.isHealthy();
  const node = cluster.node(0);
  const pid = node.etcdPid;
  await node.gateway.put('/app/key', 'before adoption', 10_000);
  await expectSuccess(node, 'adopt', '--yes', '--config', `${node.dataDir}.yaml`);
  node.start();
  await node.isSettled();
  expect(node.etcdPid).toBe(pid);
  return { cluster, node, pid };
}

async function expectSuccess(node: TestNode, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await node.run(...args);
  expect(code, `${stdout}${stderr}${code === 0 ? '' : await node.explain()}`).toBe(0);
}

async function expectServes(node: TestNode, version: string): Promise<void> {
  await node.isSettled();
  expect(await node.gateway.status()).toMatchObject({ version });
  expect(await node.gateway.list('/app/')).toMatchObject([{ value: 'before adoption' }]);
}

test.for([
  ['upgraded', etcd35, etcd36],
  ['downgraded', etcd36, etcd35],
] as const)('an adopted etcd is %s', async ([, from, to]) => {
  const { shelf, remove } = fileTestStore(['--backup-delay', '1s', '--snapshot-interval', '1h']);
  onTestFinished(remove);
  const { cluster, node } = await startAdoptedCluster(from, { flags: shelf.flags });
  await shelf.hasSnapshot(1, { cluster });
  await expectSuccess(node, 'cluster', 'set', '--etcd-version', to, '--yes', '--wait');
  await expectServes(node, to);
  // The older etcd can restore only its own snapshots.
  await waitUntil(async () => [to, etcd35].includes((await shelf.snapshots())[0]?.etcdVersion), {
    what: `etcd ${to} can restore the newest snapshot`,
    withinMs: 90_000,
    explain: () => cluster.explain(),
  });
});

test('an adopted etcd is defragmented, and restarted by the next e2d', async () => {
  const { node, pid } = await startAdoptedCluster(etcd35);
  await expectSuccess(node, 'defrag', 'n1', '--yes');
  await node.killE2d();
  node.start();
  await node.isSettled();
  expect(node.etcdPid).toBe(pid);
  await expectSuccess(node, 'restart', '--all', '--yes', '--wait');
  expect(node.etcdPid).not.toBe(pid);
  await expectServes(node, etcd35);
});

test('an adopted etcd gets a second and third member, and then new settings', async () => {
  const { cluster, node, pid } = await startAdoptedCluster(etcd35);
  const flags = ['--bootstrap-addrs', `${node.host}:7980`];
  await expectSuccess(node, 'cluster', 'set', '--size', '3', '--yes');
  for (const _ of [2, 3]) cluster.addNode({ size: 3, flags }).start();
  await cluster.isHealthy(cluster.nodes, 120_000);
  for (const member of cluster.nodes) await member.isSettled();
  expect(node.etcdPid).toBe(pid);
  await expectSuccess(node, 'cluster', 'set', '--etcd', 'max-txn-ops=200', '--yes', '--wait');
  expect(await readFile(`/proc/${node.etcdPid}/cmdline`, 'utf8')).toContain('--max-txn-ops=200\0');
  await expectServes(node, etcd35);
});

test('an adopted etcd is restored from a snapshot', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const { cluster, node } = await startAdoptedCluster(etcd35, { flags: shelf.flags });
  const { id } = await shelf.hasSnapshot((await node.gateway.status()).revision, { cluster });
  await node.gateway.put('/app/key', 'a mistake', 10_000);
  const { lineage } = await identityOf(node);
  await expectSuccess(node, 'restore', id, '--yes', '--lineage', `${lineage}`, ...shelf.access);
  await expectServes(node, etcd35);
});

test('an adopted etcd that has lost quorum is recovered', async () => {
  const { cluster, node } = await startAdoptedCluster(etcd35, { size: 3 });
  const { lineage } = await identityOf(node);
  const [, ...lost] = cluster.nodes;
  for (const member of lost) await member.killEtcd();
  await node.isInState(/quorum\.lost/, 60_000);
  await expectSuccess(node, 'recover', '--source', 'this-node', '--yes', '--lineage', `${lineage}`);
  await waitUntil(async () => (await identityOf(node)).lineage !== lineage, {
    what: 'the node has a new lineage',
    withinMs: 60_000,
    explain: () => node.explain(),
  });
  await expectServes(node, etcd35);
});
