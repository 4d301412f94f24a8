import { cp, realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { readDatabaseEnd } from '../../../../src/adapters/etcd/data-dir/database-end.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { flipWalByte, zeroLeafPages, zeroWalPage, zeroWalValue } from '../../../support/damage.ts';
import type { Pair } from '../../../support/keyspace.ts';
import { appPairs } from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

type Damage = (member: string, text: string) => Promise<void>;

const withinMs = 120_000;
const memberDirOf = (node: TestNode) => join(node.dataDir, 'member');
const walDirOf = (node: TestNode) => `${node.dataDir}-wal`;
const loseWalDisk = (node: TestNode) => rm(walDirOf(node), { recursive: true });

/** A cluster whose backup holds only what the test saves, so that it is known what may be lost. */
class Scenario {
  readonly cluster: TestCluster;
  readonly #store = fileTestStore();
  #round = 0;

  constructor(size: number, { hasWalDisk = false } = {}) {
    const manual = ['--snapshot-interval', '1h', '--backup-delay', 'off'];
    const flags = [...this.#store.shelf.flags, ...manual, '--health-check-timeout', '5m'];
    this.cluster = new TestCluster({ size, flags });
    if (!hasWalDisk) this.cluster.start();
    else for (const node of this.cluster.nodes) node.start('--wal-dir', walDirOf(node));
  }

  async destroy(): Promise<void> {
    await this.cluster.destroy();
    this.#store.remove();
  }

  /** Writes keys, and returns all keys once every member has them in its database file. */
  async write(): Promise<Pair[]> {
    await this.expectHealthy();
    this.#round += 1;
    const { gateway, endpoint } = this.cluster.node(0);
    let revision = 0;
    for (let n = 10; n < 70; n += 1) {
      const value = 'x'.repeat(n === 20 ? 20_000 : 900);
      revision = await gateway.put(`/app/${this.#round}-${n}`, value, 30_000);
    }
    for (const node of this.cluster.nodes) {
      const stored = async () =>
        (await readDatabaseEnd(join(memberDirOf(node), 'snap/db'))).revision;
      await waitUntil(async () => (await stored()) >= revision, {
        what: `${node.name} has committed revision ${revision}`,
        withinMs,
      });
    }
    return appPairs(endpoint);
  }

  /** Waits for the snapshot that a new lineage gets automatically. */
  async awaitFirstSnapshot(): Promise<void> {
    const { lineage } = await waitUntil(
      async () => {
        const { cluster } = await this.cluster.node(0).report();
        return cluster.lineage === null ? null : cluster;
      },
      { what: 'the cluster has a lineage', withinMs },
    );
    await this.#store.shelf.hasSnapshot(0, { lineage, cluster: this.cluster });
  }

  async backUp(): Promise<void> {
    const { code, stderr } = await this.cluster.node(0).run('snapshot', 'save');
    expect(code, stderr).toBe(0);
  }

  /** Crashes the victims, damages an older write on each, and starts them again. */
  async damage(corrupt: Damage, victims: readonly TestNode[]): Promise<void> {
    await Promise.all(victims.map((node) => node.killBoth()));
    for (const node of victims) await corrupt(memberDirOf(node), `/app/${this.#round}-20`);
    for (const node of victims) node.start();
  }

  /** Crashes nodes, calls `change` for each, and starts them again with a WAL directory. */
  async restartWithWalDir(
    nodes: readonly TestNode[],
    change: (node: TestNode) => Promise<unknown>,
  ): Promise<void> {
    await Promise.all(nodes.map((node) => node.killBoth()));
    for (const node of nodes) await change(node);
    for (const node of nodes) node.start('--wal-dir', walDirOf(node));
  }

  /** Waits until every node knows of all victims and names a command. Returns the reports. */
  diagnosis(victims: readonly TestNode[]): Promise<StatusReport[]> {
    const isComplete = ({ etcd, peers, waitingFor }: StatusReport) => {
      const alive = peers.filter(({ liveness }) => liveness === 'alive');
      const damaged = [etcd, ...alive].filter(({ data }) => data === 'unreadable');
      const isKnown = alive.length === this.cluster.nodes.length - 1;
      return isKnown && damaged.length === victims.length && waitingFor?.command;
    };
    return waitUntil(
      async () => {
        const reports = await Promise.all(this.cluster.nodes.map((node) => node.report()));
        return reports.every(isComplete) ? reports : null;
      },
      { what: 'status names a command', withinMs, explain: () => this.cluster.explain() },
    );
  }

  /** Runs the command that the status of the first victim prints. Returns its output. */
  async followStatus(victims: readonly TestNode[]): Promise<string> {
    await this.diagnosis(victims);
    const [victim = this.cluster.node(0)] = victims;
    const { stdout } = await victim.run('status');
    const [, command, name] = /What to do:\s+(?:Run ")?e2d (\w+)(?:" on (\w+))?/.exec(stdout) ?? [];
    expect(command, stdout).toBeDefined();
    return confirm(this.cluster.nodes.find((node) => node.name === name) ?? victim, command ?? '');
  }

  async expectHealthy(pairs?: readonly Pair[]): Promise<void> {
    const { nodes } = this.cluster;
    await this.cluster.isHealthy(nodes, withinMs);
    await Promise.all(nodes.map((node) => node.isSettled()));
    if (pairs === undefined) return;
    for (const node of nodes) expect(await appPairs(node.endpoint)).toEqual(pairs);
  }
}

/** Runs a command, and then again with the confirmation that it asks for. */
async function confirm(node: TestNode, ...args: readonly string[]): Promise<string> {
  const unconfirmed = await node.run(...args);
  const [, lineage = ''] = /--yes --lineage (\S+)/.exec(unconfirmed.stderr) ?? [];
  expect(unconfirmed.code, unconfirmed.stdout + unconfirmed.stderr).toBe(2);
  const { code, stdout, stderr } = await node.run(...args, '--yes', '--lineage', lineage);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

describe('one cluster of three', () => {
  let scenario: Scenario;

  beforeAll(() => {
    scenario = new Scenario(3);
  });

  afterAll(() => scenario.destroy());

  test('a damaged database on one and on two of three members', async () => {
    const { nodes } = scenario.cluster;
    let pairs = await scenario.write();
    await scenario.damage(zeroLeafPages, nodes.slice(0, 1));
    await scenario.expectHealthy(pairs);
    expect(await scenario.cluster.node(0).movedAside()).toHaveLength(1);

    pairs = await scenario.write();
    await scenario.damage(zeroLeafPages, nodes.slice(0, 2));
    const fromPeer = await scenario.followStatus(nodes.slice(0, 2));
    expect(fromPeer).toContain('Recommended: data of n3 (this node)');
    expect(fromPeer).toContain('The data on n1 and n2 is damaged.');
    await scenario.expectHealthy(pairs);
  });

  test('a damaged WAL on one or on all of three members loses nothing', async () => {
    const { nodes } = scenario.cluster;
    let pairs = await scenario.write();
    await scenario.damage(flipWalByte, nodes.slice(0, 1));
    await scenario.expectHealthy(pairs);

    await scenario.backUp();
    pairs = await scenario.write();
    await scenario.damage(zeroWalPage, nodes);
    expect(await scenario.followStatus(nodes)).toMatch(/Recommended: data of n\d \(this node\)/);
    await scenario.expectHealthy(pairs);
    for (const node of nodes)
      expect((await node.movedAside()).join()).toMatch(/restored|superseded/);
  });
});

test('a member that lost one of its two disks is replaced, or waits without quorum', async () => {
  const scenario = new Scenario(3, { hasWalDisk: true });
  onTestFinished(() => scenario.destroy());
  const before = await scenario.write();
  const { cluster } = scenario;
  const [n1, n2, n3] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  await cp(walDirOf(n3), `${walDirOf(n3)}-copy`, { recursive: true });
  const { memberId } = (await n1.report()).etcd;
  await scenario.restartWithWalDir([n1], loseWalDisk);
  await scenario.expectHealthy(before);
  expect((await n1.report()).etcd.memberId).not.toBe(memberId);
  expect(await realpath(join(memberDirOf(n1), 'wal'))).toContain(walDirOf(n1));
  expect((await n1.movedAside()).join()).toContain('unreadable');

  // No member is whole: one has only its database, one only its WAL, and one an older WAL.
  const pairs = await scenario.write();
  await scenario.restartWithWalDir(cluster.nodes, async (node) => {
    await (node === n2 ? node.loseDisk() : loseWalDisk(node));
    if (node === n3) await cp(`${walDirOf(n3)}-copy`, walDirOf(n3), { recursive: true });
  });
  const reports = await scenario.diagnosis(cluster.nodes);
  expect(reports.map(({ waitingFor }) => waitingFor?.sentence)).toEqual([
    expect.stringMatching(/the WAL \S+ is missing, and only the database/),
    expect.stringMatching(/is missing, and only its WAL \S+ is left/),
    expect.stringContaining('is older than the database'),
  ]);
  expect(cluster.nodes.flatMap((node) => node.etcdPids)).toEqual([]);
  expect(await scenario.followStatus(cluster.nodes)).toMatch(/Recommended: data of n[13]/);
  await scenario.expectHealthy(pairs);
});

test('a damaged database in a cluster of one is replaced by the backup', async () => {
  const scenario = new Scenario(1);
  onTestFinished(() => scenario.destroy());
  const { nodes } = scenario.cluster;
  const node = scenario.cluster.node(0);
  const pairs = await scenario.write();
  await scenario.backUp();
  await scenario.write();
  await scenario.damage(zeroLeafPages, nodes);
  const [report] = await scenario.diagnosis(nodes);
  expect(report?.waitingFor?.sentence).toContain('the database (member/snap/db) is damaged');
  expect((await node.run('recover', '--source', 'this-node', '--dry-run')).code).toBe(1);
  expect((await node.run('recover', '--dry-run')).code).toBe(0);
  expect(await scenario.followStatus(nodes)).toMatch(
    /Will be discarded: revisions .* \(6\d in total\)/,
  );
  await scenario.expectHealthy(pairs);
  expect(await node.movedAside()).toHaveLength(1);

  await scenario.backUp();
  await scenario.write();
  await scenario.damage(zeroLeafPages, nodes);
  await scenario.diagnosis(nodes);
  expect(await confirm(node, 'restore', 'latest')).toMatch(/Will be discarded: revisions/);
  await scenario.expectHealthy(pairs);
});

test('a damaged WAL in a cluster of one is recovered from its database', async () => {
  const scenario = new Scenario(1);
  onTestFinished(() => scenario.destroy());
  const { nodes } = scenario.cluster;
  for (const damage of [flipWalByte, zeroWalValue]) {
    // A snapshot that has all the writes would be preferred to the damaged disk.
    await scenario.expectHealthy();
    await scenario.awaitFirstSnapshot();
    const pairs = await scenario.write();
    await scenario.damage(damage, nodes);
    const [report] = await scenario.diagnosis(nodes);
    expect(report?.waitingFor?.sentence).toContain('the WAL (member/wal) is damaged');
    await scenario.followStatus(nodes);
    await scenario.expectHealthy(pairs);
  }
  const node = scenario.cluster.node(0);
  expect((await node.report()).node.path).toBe('restore-from-snapshot');
  for (const command of ['status', 'inspect']) {
    const { stdout } = await node.run(command);
    expect(stdout).not.toContain('restore-from-snapshot');
  }
});
