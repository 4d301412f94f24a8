import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** Waits until the node's marker has the lineage and all voters, and returns the lineage. */
function waitForMarkerLineage(node: TestNode, voters: number): Promise<string> {
  const read = () => {
    const directory = join(node.dataDir, '../machine');
    const name = readdirSync(directory).find((one) => /^mark-\w+\.json$/.test(one)) ?? '';
    const { reach } = JSON.parse(readFileSync(join(directory, name), 'utf8'));
    return reach.voters.length === voters ? (reach.lineage as string) : null;
  };
  return waitUntil(async () => read(), { what: 'the marker is complete', withinMs: 60_000 });
}

function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => `${name} ${statSync(join(directory, name)).mtimeMs}`)
    .sort();
}

test('a reset keeps the data and the backups, and the next start restores them', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  const store = join(cluster.directory, 'store');
  mkdirSync(store);
  const backups = ['--snapshot-backup-url', `file://${store}`];
  node.start(...backups);
  await cluster.isHealthy();
  const lineage = await waitForMarkerLineage(node, 1);
  await node.gateway.put('/kept', 'yes', 30_000);
  expect((await node.run('snapshot', 'save')).code).toBe(0);
  const reset = () => node.runWithMarkers('reset', '--yes', '--lineage', lineage);
  expect((await reset()).stderr).toContain('e2d is running');
  await node.killE2d();
  expect((await reset()).stderr).toContain('etcd is running');
  await node.killEtcd();
  const stored = filesIn(store);

  const done = await reset();
  expect(done.stdout).toContain('it restores the latest one');
  expect(done.code).toBe(0);
  expect(await node.movedAside()).toEqual([expect.stringMatching(/\.reset$/)]);
  expect(filesIn(store)).toEqual(stored);
  const records = readdirSync(join(node.dataDir, 'e2d')).filter((name) => name.endsWith('.json'));
  // Any other record may influence the next start, so the reset must remove it.
  const harmless = ['moved-aside.json'];
  expect(records.filter((name) => !harmless.includes(name))).toEqual([]);

  node.start(...backups);
  await cluster.isHealthy(cluster.nodes, 120_000);
  expect(await node.gateway.list('/kept')).toHaveLength(1);
});

test('S8: a member can be reset once it has left, or once its cluster is stopped', async () => {
  const cluster = new TestCluster({ size: 3, tls: {}, defaultTimeouts: true });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const [n1, n3] = [cluster.node(0), cluster.node(2)];
  const tlsOf = ({ host }: TestNode) =>
    (cluster.tls?.flagsFor(host) ?? []).filter(
      (flag, at, all) => flag !== '--ca-key' && all[at - 1] !== '--ca-key',
    );
  const confirmFlags = ['--yes', '--lineage', await waitForMarkerLineage(n3, 3)];
  await waitForMarkerLineage(n1, 3);
  await n3.stop();

  const withoutTls = await n3.runWithMarkers('reset', ...confirmFlags);
  expect(withoutTls.stderr).toContain('their member list cannot be read');
  const asMember = await n3.runWithMarkers('reset', '--dry-run', ...tlsOf(n3));
  expect(asMember.code).toBe(1);
  expect(asMember.stderr).toContain('"e2d node leave n3 --wait"');
  expect(await n3.movedAside()).toEqual([]);

  const left = await n1.run('node', 'leave', 'n3', '--wait', '--yes', ...tlsOf(n1));
  expect(left, left.stderr).toMatchObject({ code: 0 });
  // Both remaining members must have applied the removal.
  await cluster.isHealthy([n1, cluster.node(1)]);
  const done = await n3.runWithMarkers('reset', ...confirmFlags, '--json', ...tlsOf(n3));
  expect(JSON.parse(done.stdout)).toMatchObject({ done: true, cluster: 'left', warnings: [] });

  // The test cluster is deleted, and one of its paths is reused for a cluster of one.
  for (const node of cluster.nodes) await node.killBoth();
  await n1.loseDisk();
  const next = new TestCluster({ size: 1, places: [] });
  onTestFinished(() => next.destroy());
  const singleNode = next.addNode({ directory: dirname(n1.dataDir) });
  singleNode.start();
  await waitUntil(
    async () => (await singleNode.report()).waitingFor?.command?.includes('e2d reset'),
    {
      what: 'the node waits for a reset',
      withinMs: 60_000,
      explain: () => next.explain(),
    },
  );
  await singleNode.stop();
  await singleNode.loseDisk();
  const reset = await singleNode.runWithMarkers('reset', ...confirmFlags);
  expect(reset.stdout).toContain('The cluster may still exist');
  expect(reset.code).toBe(0);
  expect(existsSync(singleNode.dataDir)).toBe(false);
  await next.startHealthy();
});
