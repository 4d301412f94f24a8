/**
 * Measures `e2d restore --to-time` on a small running cluster of 3, until all voters are healthy.
 * The reference is a script that backs up the current data, kills etcd, restores an earlier
 * snapshot and starts etcd. It has no change log to replay.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { TestCluster } from '../test/support/cluster.ts';
import type { EtcdGateway } from '../test/support/etcd-gateway.ts';
import { identityOf } from '../test/support/recovery.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { runOrThrow } from './command.ts';
import { measureAlternately, parseRuns, printTable, secondsOf } from './compare.ts';
import { PlainCluster, saveByScript } from './plain-cluster.ts';
import { e2dTuningFlags } from './tuning.ts';

const keys = 100;
/** The change log knows the time of a write to within a second. */
const quietMs = 2_000;
const flags = await e2dTuningFlags();

async function write(gateway: EtcdGateway, value: string): Promise<void> {
  for (let key = 0; key < keys; key += 1) await gateway.put(`/bench/${key}`, value);
}

async function verifyRolledBack(gateway: EtcdGateway): Promise<void> {
  const good = (await gateway.list('/bench/')).filter(({ value }) => value === 'good');
  if (good.length !== keys) throw new Error(`${good.length} of ${keys} keys were rolled back`);
}

async function rollBackByE2d(): Promise<number> {
  const { shelf, remove } = fileTestStore();
  const cluster = new TestCluster({ size: 3, defaultTimeouts: true, flags: shelf.access });
  const node = cluster.node(0);
  try {
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((one) => one.isSettled()));
    await shelf.hasSnapshot(0, { cluster });
    await write(node.gateway, 'good');
    await pause(quietMs);
    const restore = ['restore', '--to-time', new Date().toISOString(), ...shelf.access];
    await pause(quietMs);
    await write(node.gateway, 'bad');
    await waitUntil(() => runOrThrow(node, ...restore, '--dry-run').then(() => true), {
      what: 'the backup covers the point in time',
      withinMs: 60_000,
    });
    const confirmation = ['--yes', '--lineage', (await identityOf(node)).lineage ?? ''];
    const seconds = await secondsOf(async () => {
      await runOrThrow(node, ...restore, ...confirmation);
      await cluster.isHealthy();
    });
    await verifyRolledBack(node.gateway);
    return seconds;
  } finally {
    await cluster.destroy();
    remove();
  }
}

async function rollBackByScript(): Promise<number> {
  const directory = await mkdtemp(join(tmpdir(), 'e2d-bench-rollback-'));
  const cluster = new PlainCluster(3, flags);
  const { nodes, initialCluster } = cluster;
  try {
    await cluster.startHealthy();
    const gateway = nodes[0]?.gateway;
    if (gateway === undefined) throw new Error('the cluster has no members');
    await write(gateway, 'good');
    await saveByScript(cluster, join(directory, 'good.db'));
    await write(gateway, 'bad');
    const seconds = await secondsOf(async () => {
      await saveByScript(cluster, join(directory, 'bad.db'));
      await Promise.all(nodes.map((node) => node.kill()));
      for (const node of nodes) node.loseDisk();
      await Promise.all(
        nodes.map((one) => one.restore(join(directory, 'good.db'), initialCluster)),
      );
      await cluster.startHealthy();
    });
    await verifyRolledBack(gateway);
    return seconds;
  } finally {
    await cluster.destroy();
    await rm(directory, { recursive: true, force: true });
  }
}

const runs = parseRuns(process.argv, 5);
printTable([
  {
    measure: 'roll back 3 members to a point in time',
    unit: 's',
    ...(await measureAlternately(runs, { e2d: rollBackByE2d, reference: rollBackByScript })),
    goal: 'at most 5 s',
    met: (e2d) => e2d <= 5,
    requiredWaits: [
      'S2: a snapshot of the current data at the start, and another before the commit',
      'S4: the coordinator builds and checks the data, then the others do, before any etcd stops',
      'etcd: up to 1 s to stop',
      'etcd: the first election, and 1 to 2 s more if that fails (also in the reference)',
    ],
  },
]);
