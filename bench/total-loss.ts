/**
 * Measures recovery of 3 nodes that lost every disk, from their start until 3 voters are healthy
 * with the data of a snapshot. Compares e2d's automatic restore with `gunzip`, `etcdutl snapshot
 * restore` and a static start. `--megabytes N` measures one size instead of 2 and 1,000.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { metaKey } from '../src/cluster/backup/listing/layout.ts';
import { readMachineMarker } from '../src/cluster/disk/machine-marker.ts';
import { TestCluster } from '../test/support/cluster.ts';
import { healthyView } from '../test/support/healthy-view.ts';
import { presumeLost } from '../test/support/snapshot-library.ts';
import type { TestNode } from '../test/support/test-node.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { measureAlternately, parseMegabytes, parseRuns, printTable, type Row } from './compare.ts';
import { syncDisk } from './disk.ts';
import { withDatabase } from './filled-etcd.ts';
import { PlainCluster } from './plain-cluster.ts';
import { e2dTuningFlags } from './tuning.ts';

const run = promisify(execFile);
const flags = await e2dTuningFlags();
const largeQuota = '--quota-backend-bytes=4294967296';

async function compare(megabytes: number, runs: number): Promise<Row> {
  const store = await mkdtemp(join(tmpdir(), 'e2d-bench-loss-'));
  const cluster = new TestCluster({
    size: 3,
    defaultTimeouts: true,
    flags: [
      // Use snapshots only, like the manual restore. `replay.ts` measures the change log.
      ...['--snapshot-backup-url', `file://${store}`, '--snapshot-interval', '1h'],
      ...['--etcd-extra-args', largeQuota],
    ],
  });
  try {
    await withDatabase(megabytes, async (url) => {
      const saver = ['--import', 'tsx', 'bench/snapshot-saver.ts', url, `file://${store}`];
      await run(process.execPath, saver);
    });
    const [id = ''] = await snapshotsIn(store);
    // The first restore is not measured. It waits, because another machine took the snapshot.
    await restoreByE2d(cluster, store, presumeLost);
    const measurements = await measureAlternately(runs, {
      e2d: () => restoreByE2d(cluster, store),
      reference: () => restoreManually(join(store, id, 'etcd.backup.gz')),
      before: syncDisk,
    });
    return {
      measure: `total loss of 3 nodes, ${megabytes} MB, until 3 healthy voters`,
      unit: 's',
      ...measurements,
      goal: 'at most 1.2 times plus 2 s',
      met: (e2d, reference) => e2d <= 1.2 * reference + 2,
    };
  } finally {
    await cluster.destroy();
    await rm(store, { recursive: true, force: true });
  }
}

/** Afterwards the cluster saves a new snapshot and loses its disks, ready for the next run. */
async function restoreByE2d(
  cluster: TestCluster,
  store: string,
  extraFlags: readonly string[] = [],
): Promise<number> {
  const { length } = await snapshotsIn(store);
  const startedAt = performance.now();
  for (const node of cluster.nodes) node.start(...extraFlags);
  await waitUntilHealthy(cluster);
  const tookMs = performance.now() - startedAt;
  await waitUntil(async () => (await snapshotsIn(store)).length > length, {
    what: 'the restored cluster has stored a snapshot',
    withinMs: 300_000,
    explain: () => cluster.explain(),
  });
  await Promise.all(cluster.nodes.map(waitForRecordedLineage));
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
  return tookMs / 1_000;
}

async function restoreManually(stored: string): Promise<number> {
  const cluster = new PlainCluster(3, [...flags, largeQuota]);
  try {
    const startedAt = performance.now();
    await Promise.all(
      cluster.nodes.map(async (node, number) => {
        const file = `${stored}.${number}.db`;
        await run('sh', ['-c', 'gunzip -c "$0" > "$1"', stored, file]);
        await node.restore(file, cluster.initialCluster);
        await rm(file);
      }),
    );
    cluster.start();
    await waitUntilHealthy(cluster);
    return (performance.now() - startedAt) / 1_000;
  } finally {
    await cluster.destroy();
  }
}

function waitUntilHealthy({ nodes }: Pick<PlainCluster, 'nodes'> | Pick<TestCluster, 'nodes'>) {
  const what = 'three voters are healthy again';
  return waitUntil(() => healthyView(nodes), { what, withinMs: 300_000, everyMs: 20 });
}

/**
 * If the machines are lost before they record their lineage, they ask an operator what to restore.
 */
function waitForRecordedLineage({ dataDir, host }: TestNode) {
  const location = { dataDir, env: { STATE_DIRECTORY: join(dataDir, '../machine') } };
  return waitUntil(
    async () => {
      const { reach, store } = (await readMachineMarker(location)) ?? {};
      return reach?.lineage !== undefined && reach.lineage === store?.newest?.lineage;
    },
    {
      what: `the machine of ${host} has recorded its lineage`,
      withinMs: 120_000,
    },
  );
}

async function snapshotsIn(store: string): Promise<string[]> {
  return (await readdir(store)).filter((id) => existsSync(join(store, metaKey(id))));
}

const runs = parseRuns(process.argv, 5);
const size = parseMegabytes(process.argv, null);
const rows: Row[] = [];
for (const megabytes of size === null ? [2, 1_000] : [size])
  rows.push(await compare(megabytes, runs));
printTable(rows);
