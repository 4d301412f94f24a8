import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { callE2d, callE2dJson } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { etcdToolPath } from '../../support/keyspace.ts';
import type { TestNode } from '../../support/test-node.ts';

let cluster: TestCluster;
/** The flags that select the backup store. */
let storeFlags: readonly string[];

/** A suite's tests run in order on one cluster. Each leaves it running, and gets an empty store. */
function useCluster(size: number): void {
  beforeAll(() => {
    cluster = new TestCluster({ size });
    cluster.start();
  });
  afterAll(() => cluster.destroy());
  beforeEach(async () => {
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    const directory = await mkdtemp(join(cluster.directory, 'store-'));
    storeFlags = ['--snapshot-backup-url', `file://${directory}`];
  });
}

function etcdctl(node: TestNode, ...args: readonly string[]): string {
  const tool = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');
  const all = ['--endpoints', node.endpoint, ...args];
  const { stdout, stderr, status } = spawnSync(tool, all, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
  return stdout.trim();
}

const readValue = (node: TestNode, key: string) =>
  etcdctl(node, 'get', key, '--print-value-only').trim();

/** The same flags that the test cluster passes to `run`. */
function flagsOf(node: TestNode, size: number): readonly string[] {
  return [
    ...['--host', node.host, '--name', node.name ?? '', '-n', String(size)],
    ...['--data-dir', node.dataDir],
  ];
}

async function save(node: TestNode): Promise<{ readonly id: string; readonly lineage: string }> {
  const nodeFlags = ['--host', node.host, '-n', String(cluster.nodes.length)];
  const { record } = await callE2dJson('snapshot', 'save', ...nodeFlags, ...storeFlags);
  return record as { id: string; lineage: string };
}

const restore = (...args: readonly string[]) => callE2d('snapshot', 'restore', ...args);

describe('a manual restore of one node', () => {
  let node: TestNode;
  let flags: readonly string[];
  let saved: Awaited<ReturnType<typeof save>>;

  useCluster(1);
  beforeEach(async () => {
    node = cluster.node(0);
    for (const name of await node.movedAside())
      await rm(join(node.dataDir, name), { recursive: true });
    flags = flagsOf(node, 1);
    etcdctl(node, 'put', '/app', 'saved');
    saved = await save(node);
    etcdctl(node, 'put', '/app', 'later');
  });

  test('rolls back to the snapshot as a new lineage whose parent is the old one', async () => {
    await node.stop();
    const before = JSON.parse(await readFile(join(node.dataDir, 'e2d/identity.json'), 'utf8'));
    const { exit, out, err } = await restore('latest', ...flags, ...storeFlags, '--yes');
    expect(exit).toBe(0);
    expect(err).toMatch(/^lineage +\S+\nwill keep +revision \d+, \d+ rows,/m);
    expect(err).toMatch(/^existing data +an etcd member; will be moved aside \(S3\)$/m);
    expect(err).toContain('is deleted after seven days');
    expect(err).toMatch(new RegExp(`^old identity +n1, member ${before.memberId} of lineage`, 'm'));
    const [asideDir = ''] = await node.movedAside();
    expect(out).toMatch(new RegExp(`^old data +${join(node.dataDir, asideDir)}$`, 'm'));
    const receipts = join(node.dataDir, 'e2d', 'receipts');
    const [name = ''] = await readdir(receipts);
    expect((await stat(join(receipts, name))).mode & 0o777).toBe(0o600);
    expect(JSON.parse(await readFile(join(receipts, name), 'utf8'))).toMatchObject({
      snapshot: { id: saved.id, lineage: saved.lineage },
      movedTo: join(node.dataDir, asideDir),
      replacedIdentity: before,
      installedAt: expect.any(String),
    });
    node.start();
    await cluster.isHealthy();
    await node.isSettled();
    expect(readValue(node, '/app')).toBe('saved');
    expect(JSON.parse(readValue(node, '/_e2d/cluster'))).toEqual({
      lineage: name.replace('.json', ''),
      requiredSize: 1,
      parent: expect.objectContaining({ lineage: saved.lineage, snapshotId: saved.id }),
    });
    expect(JSON.parse(readValue(node, '/_e2d/snapshot'))).toMatchObject({ snapshotId: saved.id });
    expect(existsSync(join(node.dataDir, 'restoring'))).toBe(false);
  });

  test('is refused while e2d or etcd runs, or without confirmation, and changes nothing', async () => {
    const refused = await restore('latest', ...flags, ...storeFlags, '--yes');
    expect(refused).toMatchObject({ exit: 1, out: '' });
    expect(refused.err).toMatch(/is in use by another e2d: process \d+\./);
    await node.killE2d();
    const again = await restore('latest', ...flags, ...storeFlags, '--yes');
    expect(again).toMatchObject({ exit: 1, out: '' });
    expect(again.err).toContain(
      `Cannot restore: etcd is running on ${node.dataDir} (process ${node.etcdPid}).`,
    );
    await node.killEtcd();
    const unconfirmed = await restore('latest', ...flags, ...storeFlags);
    expect(unconfirmed).toMatchObject({ exit: 2, out: '' });
    expect(await node.movedAside()).toEqual([]);
    expect(existsSync(join(node.dataDir, 'restoring'))).toBe(false);
    node.start();
    await cluster.isHealthy();
    expect(readValue(node, '/app')).toBe('later');
  });

  test('accepts a snapshot in an archive, a moved-aside directory and a new data directory', async () => {
    const file = join(cluster.directory, 'plain.db');
    const nodeFlags = ['--host', node.host, '--output', file];
    expect((await callE2d('snapshot', 'save', ...nodeFlags)).exit).toBe(0);
    await node.stop();
    await node.loseDisk();
    const archive = `${file}.tar.gz`;
    expect(spawnSync('tar', ['-czf', archive, '-C', cluster.directory, 'plain.db']).status).toBe(0);
    const receipt = await callE2dJson('snapshot', 'restore', archive, ...flags, '--yes');
    expect(receipt).toMatchObject({ from: archive, movedTo: null, replacedIdentity: null });
    node.start();
    await cluster.isHealthy();
    await node.isSettled();
    expect(readValue(node, '/app')).toBe('later');

    etcdctl(node, 'put', '/app', 'moved aside');
    await node.killBoth();
    const { movedTo } = await callE2dJson('snapshot', 'restore', file, ...flags, '--yes');
    // A directory that is moved aside is named after the second, and S3 refuses a name twice.
    await pause(1_000);
    await callE2dJson('snapshot', 'restore', String(movedTo), ...flags, '--yes');
    node.start();
    await cluster.isHealthy();
    expect(readValue(node, '/app')).toBe('moved aside');
  });

  test('is completed by the next start if it was interrupted after its plan was pinned', async () => {
    await node.stop();
    const { plan } = (await callE2dJson(
      'snapshot',
      'restore',
      'latest',
      ...flags,
      ...storeFlags,
      '--yes',
    )) as {
      plan: { id: string };
    };
    // Recreate the state before the swap: the restored data is staged and the old data is in place.
    const [asideDir = ''] = await node.movedAside();
    const staged = join(node.dataDir, 'restoring', plan.id);
    await mkdir(staged, { recursive: true });
    spawnSync('mv', [join(node.dataDir, 'member'), join(staged, 'member')]);
    spawnSync('mv', [join(node.dataDir, asideDir), join(node.dataDir, 'member')]);
    node.start();
    await cluster.isHealthy();
    await node.isSettled();
    expect(readValue(node, '/app')).toBe('saved');
    expect(await node.movedAside()).toHaveLength(1);
  });
});

describe('a manual restore of three nodes', () => {
  const members = () => cluster.nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');

  useCluster(3);

  async function saveAndLoseAll() {
    etcdctl(cluster.node(0), 'put', '/app', 'saved');
    const saved = await save(cluster.node(0));
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    return saved;
  }

  test('does not create a second cluster alongside the serving one', async () => {
    const [first, ...others] = [cluster.node(0), cluster.node(1), cluster.node(2)];
    const { id, lineage } = await save(first);
    etcdctl(first, 'put', '/app', 'later');
    await first.stop();
    const refused = await restore(id, ...flagsOf(first, 3), ...storeFlags, '--yes');
    expect(refused).toMatchObject({ exit: 1, out: '' });
    expect(refused.err).toMatch(/n2 and n3 still serve this node's cluster/);
    expect(await first.movedAside()).toEqual([]);
    const drill = ['--data-dir', join(cluster.directory, 'drill'), ...storeFlags, '--yes'];
    expect(await restore(id, ...drill)).toMatchObject({ exit: 0 });
    // S2: stopped members may have newer data. Discarding it requires `--lineage`.
    await Promise.all(others.map((node) => node.killBoth()));
    const again = [id, ...flagsOf(first, 3), ...storeFlags, '--yes'];
    const withoutLineage = await restore(...again);
    expect(withoutLineage).toMatchObject({ exit: 2, out: '' });
    expect(withoutLineage.err).toMatch(
      /^left out +n[23] at \S+ and n[23] at \S+: they are not serving now/m,
    );
    expect(withoutLineage.err).toMatch(/^will discard +revisions? \d+/m);
    expect(withoutLineage.err).toContain(`--yes --lineage ${lineage}`);
    expect(await restore(...again, '--lineage', 'another')).toMatchObject({ exit: 1 });
    expect(await first.movedAside()).toEqual([]);
    expect(await restore(...again, '--lineage', lineage)).toMatchObject({ exit: 0 });
    // The stopped members come back anyway.
    for (const node of others) node.start();
    await Promise.all(others.map((node) => node.isSettled()));
    first.start();
    await first.hasLogged(/Refusing to start a second cluster/, 30_000);
    expect(first.etcdPids).toEqual([]);
    await first.stop();
    await rename(join(first.dataDir, 'member'), join(cluster.directory, 'unwanted'));
    first.start();
    await cluster.isHealthy();
  });

  test('restores all nodes as one cluster', async () => {
    const { id } = await saveAndLoseAll();
    const clusterFlags = ['--initial-cluster', members(), '--initial-cluster-token', 'again-1'];
    for (const node of cluster.nodes) {
      const { err, exit } = await restore(
        id,
        ...flagsOf(node, 3),
        ...storeFlags,
        ...clusterFlags,
        '--yes',
      );
      expect({ exit, err: exit === 0 ? '' : err }).toEqual({ exit: 0, err: '' });
    }
    cluster.start();
    await cluster.isHealthy();
    for (const node of cluster.nodes) {
      await node.isSettled();
      expect(readValue(node, '/app')).toBe('saved');
    }
    const records = cluster.nodes.map((node) => readValue(node, '/_e2d/cluster'));
    expect(new Set(records).size).toBe(1);
    expect(records[0]).toMatch(/"lineage":"again-1-[0-9a-f]{12}"/);
  });

  test('can restore a single node, which the empty nodes then join', async () => {
    const { id, lineage } = await saveAndLoseAll();
    const first = cluster.node(0);
    const confirmFlags = ['--yes', '--lineage', lineage];
    expect((await restore(id, ...flagsOf(first, 3), ...storeFlags, ...confirmFlags)).exit).toBe(0);
    cluster.start();
    await cluster.isHealthy();
    expect(readValue(cluster.node(2), '/app')).toBe('saved');
  });

  test('S28: is the way out after each node was restored with etcdutl', async () => {
    const first = cluster.node(0);
    const file = join(cluster.directory, 'own.db');
    etcdctl(first, 'put', '/app', 'in the file');
    etcdctl(first, 'snapshot', 'save', file);
    const { id } = (await first.report()).cluster;
    await cluster.node(2).hasRecorded('its cluster', ({ reach }) => reach?.clusterId === id);
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    for (const node of cluster.nodes) {
      const { dataDir, peerUrl } = node;
      await rename(dataDir, `${dataDir}.old`);
      // Without a list, the only member is at localhost:2380, which this test does not own.
      const alone = [
        `--initial-cluster=default=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      const args = ['snapshot', 'restore', file, '--data-dir', dataDir, ...alone];
      expect(spawnSync(etcdToolPath('etcdutl'), args).status).toBe(0);
      // The state directory may be kept or lost, which are different waits.
      if (node !== cluster.node(2)) await rename(`${dataDir}.old/e2d`, `${dataDir}/e2d`);
    }
    cluster.start();
    for (const node of cluster.nodes)
      await node.hasLogged(/with etcdutl: .*e2d reset.*e2d snapshot restore FILE/, 30_000);

    await Promise.all(cluster.nodes.map((node) => node.stop()));
    const confirmed = async (node: TestNode, ...args: readonly string[]) => {
      const { stderr } = await node.runWithMarkers(...args);
      const flags = /--yes(?: --lineage [\w-]+)?/.exec(stderr)?.[0].split(' ') ?? [];
      const done = await node.runWithMarkers(...args, ...flags);
      expect(done.code, stderr + done.stderr).toBe(0);
    };
    for (const node of cluster.nodes) await confirmed(node, 'reset');
    await confirmed(first, 'snapshot', 'restore', file, ...flagsOf(first, 3).slice(0, -2));
    cluster.start();
    await cluster.isHealthy();
    expect(readValue(cluster.node(2), '/app')).toBe('in the file');
  });

  test('requires a token, an explicit snapshot ID and a matching member list', async () => {
    const [first] = [cluster.node(0)];
    const wanted = ['--initial-cluster', members(), ...storeFlags, '--yes'];
    const { exit, err } = await restore('latest', ...flagsOf(first, 3), ...wanted);
    expect(exit).toBe(2);
    expect(err).toMatch(/requires an --initial-cluster-token .* such as restored-[0-9a-f]{10}\./);
    expect(err).toContain('"latest" or a time may select a different restore point on each node');
    const other = ['--initial-cluster', 'x=http://10.1.1.1:2380', ...storeFlags, '--yes'];
    const mismatch = await restore('latest', ...flagsOf(first, 3), ...other);
    expect(mismatch.err).toContain('lists 1 member, but -n is 3.');
    expect(mismatch.err).toContain("does not include this node's peer URL http://");
  });
});
