import { cp, readFile, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { damageValue } from '../../../support/damage-value.ts';
import { followSteps, stepsAfter } from '../../../support/follow-check.ts';
import { putKey } from '../../../support/keyspace.ts';
import { startPlainEtcd } from '../../../support/plain-etcd.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
const backupFlags = ['--backup-delay', '1s', '--snapshot-verify-interval', 'off'];

function backupStore() {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  /** Resolves to the values of this file that `latest` has, or to the refusal. */
  async function latest(): Promise<readonly string[] | string> {
    const directory = temporaryDirectory('export');
    const file = join(directory, 'latest.db');
    const flags = ['--output', file, '--data-dir', directory, ...shelf.access];
    const { exit, out, err } = await callE2d('snapshot', 'get', 'latest', ...flags);
    if (exit !== 0) return out + err;
    return [...new Set((await readFile(file, 'latin1')).match(/(?<=<<)\w+(?=>>)/g))].sort();
  }
  return { flags: [...shelf.access, ...backupFlags], shelf, latest };
}

/** The brackets let `latest` find the value in a database file. */
const put = ({ gateway }: TestNode, value: string) => putKey(gateway, `/${value}`, `<<${value}>>`);

function backUp({ endpoint }: TestNode) {
  const store = backupStore();
  const backup = new BackupProcess(['--etcd-endpoints', `http://${endpoint}`, ...store.flags]);
  onTestFinished(() => backup.destroy());
  const save = () => callE2dJson('snapshot', 'save', '--state-dir', backup.stateDir);
  return { ...store, backup, save };
}

const advertisedPort = 12379;

function openAdvertisedPort({ host }: TestNode): void {
  const forwarder = createServer((client) =>
    pipeline(client, connect(2379, host), client, () => undefined),
  ).listen(advertisedPort, host);
  onTestFinished(() => void forwarder.close());
}

test('S38: e2d backup asks the members that its damaged endpoint lists, once it reaches them', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  const damaged = cluster.node(0);
  await startPlainEtcd(cluster, damaged, binDir);
  // The other members advertise client URLs at which nothing listens yet.
  for (const node of cluster.nodes.slice(1)) {
    const flags = ['--advertise-client-urls', `http://${node.host}:${advertisedPort}`];
    await startPlainEtcd(cluster, node, binDir, { flags });
  }
  await cluster.isHealthy();
  const revision = await put(damaged, '1000');
  // One notices the damage while it cannot ask anybody, and the other one afterwards.
  const [early, late] = [backUp(damaged), backUp(damaged)];
  await early.backup.hasStored(revision);
  const lineage = await late.backup.hasStored(revision);
  await damageValue(damaged.dataDir, '<<1000>>', '<<9000>>');

  await early.save();
  await early.backup.until('status reports the dispute', async () => {
    const { snapshots, verdicts } = await early.backup.report();
    return snapshots?.health?.isDisputed && verdicts?.backup?.state !== 'up-to-date';
  });
  await early.backup.hasStored(await put(damaged, 'disputed'));
  expect(await early.latest()).toContain('the backup is disputed');

  for (const node of cluster.nodes.slice(1)) openAdvertisedPort(node);
  await late.save();
  for (const { backup } of [early, late]) {
    await backup.until('status names the damaged member', async () => {
      const health = (await backup.report()).snapshots?.health;
      return health?.damagedMembers?.join() === damaged.name && !health.isDisputed;
    });
  }
  const last = await put(damaged, 'later');
  for (const { backup, latest } of [early, late]) {
    await backup.hasStored(last);
    expect(await latest(), backup.log).toEqual(['1000', 'disputed', 'later']);
    expect((await backup.report()).verdicts?.backup?.state).not.toBe('up-to-date');
  }
  expect(await late.backup.hasStored(last)).toBe(lineage);

  const check = () => runE2d('etcd', 'check', '--state-dir', late.backup.stateDir);
  const { stdout, stderr } = await check();
  expect(stdout, stderr).toMatch(/^\/1000 +value A.* value B/m);
  await followSteps(stepsAfter('To repair it', stdout), async (comment) => {
    if (comment.startsWith('# Stop')) {
      await damaged.killBoth();
      return rm(damaged.dataDir, { recursive: true });
    }
    await startPlainEtcd(cluster, damaged, binDir, { flags: ['--initial-cluster-state=existing'] });
    return cluster.isHealthy();
  });
  expect((await check()).stdout).toContain('All members have the same data');
});

test('S38: e2d backup notices damage after a restart with another endpoint', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  await startPlainEtcd(cluster, node, binDir);
  await cluster.isHealthy();
  const revision = await put(node, '1000');
  const { backup, flags, latest } = backUp(node);
  const lineage = await backup.hasStored(revision);
  await backup.end();
  await damageValue(node.dataDir, '<<1000>>', '<<9000>>');

  openAdvertisedPort(node);
  const endpoint = `http://${node.host}:${advertisedPort}`;
  const restarted = new BackupProcess(['--etcd-endpoints', endpoint, ...flags]);
  onTestFinished(() => restarted.destroy());
  await restarted.hasStored(revision, { notIn: lineage });
  expect(await latest(), restarted.log).toContain('the backup is disputed');

  const { stdout } = await runE2d('etcd', 'check', '--state-dir', restarted.stateDir);
  await followSteps(stepsAfter('If the earlier backup is correct', stdout));
  expect((await restarted.report()).snapshots?.health?.isDisputed).toBeUndefined();
  await restarted.hasStored(await put(node, 'later'));
  expect((await node.gateway.list('/1000'))[0]?.value).toBe('<<1000>>');
  expect(await latest()).toContain('later');
});

/** Copies the data and e2d's marker files, as a snapshot of a virtual machine does. */
async function copyMachine({ dataDir }: TestNode, from: string, to: string): Promise<void> {
  for (const path of [dataDir, join(dirname(dataDir), 'machine')]) {
    await rm(path + to, { recursive: true, force: true });
    await cp(path + from, path + to, { recursive: true, filter: (one) => !one.endsWith('.sock') });
  }
}

test.each([
  { third: 'is off', isAsked: false },
  { third: 'has the old history', isAsked: true },
])('S38: two reverted machines start a new history if the third $third', async ({ isAsked }) => {
  const { flags, shelf, latest } = backupStore();
  const cluster = new TestCluster({ size: 3, flags: [...flags, '--health-check-timeout', '10m'] });
  onTestFinished(() => cluster.destroy());
  const [first, third] = [cluster.node(0), cluster.node(2)];
  const reverted = cluster.nodes.slice(0, 2);
  const until = <T>(what: string, probe: () => Promise<T | false | undefined>) =>
    waitUntil(probe, { what, withinMs: 60_000, explain: () => cluster.explain() });
  const backUpValue = async (value: string, nodes: readonly TestNode[]) => {
    const revision = await until('etcd accepts writes', () => put(first, value));
    await until(`revision ${revision} is verified`, async () =>
      (await Promise.all(nodes.map((node) => node.report()))).some(
        ({ snapshots }) => (snapshots?.health?.verifiedRevision ?? 0) >= revision,
      ),
    );
  };
  const killAll = () => Promise.all(cluster.nodes.map((node) => node.killBoth()));
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  for (const node of reverted) await node.hasRecorded('its log', ({ reach }) => Boolean(reach));
  await backUpValue('common', cluster.nodes);
  await killAll();
  for (const node of reverted) await copyMachine(node, '', '.copy');
  await cluster.startHealthy();
  await backUpValue('undone', cluster.nodes);
  // Writes that are only in its log could be dropped by `--force-new-cluster`.
  await until('the third database has the write', async () =>
    (await readFile(join(third.dataDir, 'member/snap/db'))).includes('<<undone>>'),
  );
  await killAll();
  for (const node of reverted) await copyMachine(node, '.copy', '');
  if (isAsked) {
    // This member keeps its IDs and serves its data, but Raft's messages do not reach it.
    const apart = ['--force-new-cluster', '--listen-peer-urls', `http://${third.host}:2390`];
    await startPlainEtcd(cluster, third, binDir, { flags: apart });
    await until('the third member serves', () => third.gateway.list('/undone'));
  }

  for (const node of reverted) node.start();
  await until('the backup has a new history', async () =>
    (await shelf.snapshots()).some(({ ordinal }) => ordinal > 0),
  );
  // Until this write, status may still show the higher revision of the old history.
  await until('etcd accepts writes', () => put(first, 'later'));
  await backUpValue('later', reverted);
  if (isAsked) expect(await latest()).toContain('the backup is disputed');
  else expect(await latest()).toEqual(['common', 'later']);
  for (const node of reverted) {
    const { snapshots, warnings } = await node.report();
    expect(snapshots?.health?.damagedMembers ?? []).toEqual([]);
    expect(warnings.join()).not.toContain('node replace');
  }
});
