import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { readHashKv } from '../../../../src/adapters/etcd/client/hash-kv.ts';
import { readKeysAt } from '../../../../src/adapters/etcd/data-dir/database-keys.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import type { StoredKey } from '../../../support/etcd-gateway.ts';
import { buildRelease, hasCommit, latestReleaseCommit } from '../../../support/other-e2d.ts';
import { identityOf, waitForNewLineage } from '../../../support/recovery.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { type TestNode, testedE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { deadlineMs, runProgram } from '../../compatibility/clients.ts';

type Program = TestNode['program'];

/** The client writes a new key with this prefix each time. */
const prefix = '/written/';
const writerFlags = ['--backup-delay', '1s', '--snapshot-verify-interval', 'off'];

/** An encrypted backup store, which either version can read. */
class Store {
  readonly flags: readonly string[];
  readonly #directory: string;

  constructor(directory: string) {
    const [store, key] = [join(directory, 'store'), join(directory, 'backup.key')];
    mkdirSync(store);
    writeFileSync(key, randomBytes(32), { mode: 0o600 });
    this.flags = [
      '--snapshot-backup-url',
      `file://${store}`,
      '--snapshot-encryption-key-file',
      key,
    ];
    this.#directory = directory;
  }

  async expectNoGap(from: number, to: number): Promise<void> {
    const { ranges, problems } = await this.#snapshot(testedE2d, 'list', '--ranges');
    const missing = Array.from({ length: to - from + 1 }, (_, index) => from + index).filter(
      (one) =>
        !ranges.some(({ fromRevision, toRevision }) => fromRevision <= one && one <= toRevision),
    );
    expect({ missing, problems }, JSON.stringify(ranges)).toEqual({ missing: [], problems: [] });
  }

  /** A writer continues the previous change log up to its own snapshot in the background. */
  async hasNoGap(from: number, to: number): Promise<void> {
    await waitUntil(() => this.expectNoGap(from, to).then(() => true), {
      what: 'the change logs are joined',
      withinMs: deadlineMs,
      everyMs: 2_000,
    });
  }

  /** `written` is what etcd held in the end. */
  async expectRestores(program: Program, revision: number, written: readonly StoredKey[]) {
    const file = join(this.#directory, 'restored.db');
    await this.#snapshot(program, 'get', '--to-revision', String(revision), '--output', file);
    const markOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();
    const restored = await readKeysAt(file, { revision: Infinity, markOf });
    const expected = written.filter(({ modRevision }) => modRevision <= revision);
    expect(expected).not.toEqual([]);
    expect(new Map([...(restored ?? [])].filter(([key]) => key.startsWith(prefix)))).toEqual(
      new Map(expected.map(({ key, value }) => [key, value])),
    );
    rmSync(file);
  }

  async #snapshot(program: Program, ...args: string[]) {
    const command = [...program, 'snapshot', ...args, ...this.flags, '--json'];
    const { code, stdout, stderr } = await runProgram(command, this.#directory);
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout);
  }
}

/** Returns the revision of a new write. */
function mark(node: TestNode): Promise<number> {
  return waitUntil(() => node.gateway.put('/mark', 'value'), {
    what: 'etcd accepts a write',
    withinMs: deadlineMs,
  });
}

async function transferLeadership(node: TestNode, cluster: TestCluster): Promise<void> {
  const local = ['--data-dir', node.dataDir, '--host', node.host, '--client-addr', node.endpoint];
  const command = [...testedE2d, 'switchover', '--to', `${node.name}`, ...local];
  await waitUntil(
    async () => {
      if ((await cluster.leader()) === node) return true;
      const { code, stderr } = await runProgram(command, cluster.directory);
      expect(code, stderr).toBe(0);
      return false;
    },
    { what: `${node.name} leads`, withinMs: deadlineMs, explain: () => cluster.explain() },
  );
}

/** Waits until the node is the only writer of the backup, and returns a revision that it stored. */
async function backedUpRevision(node: TestNode, cluster: TestCluster): Promise<number> {
  const until = (what: string, probe: () => Promise<boolean>) =>
    waitUntil(probe, { what, withinMs: deadlineMs, explain: () => cluster.explain() });
  await until(`only ${node.name} writes the change log`, async () => {
    const reports = await Promise.all(cluster.nodes.map((one) => one.report()));
    const writers = reports.filter(({ snapshots }) => snapshots?.changes !== undefined);
    return writers.length === 1 && writers[0]?.node.name === node.name;
  });
  const revision = await mark(node);
  await until(`${node.name} has stored revision ${revision}`, async () => {
    const { snapshots } = await node.report();
    return (snapshots?.health?.restorableRevision ?? 0) >= revision;
  });
  return revision;
}

describe.skipIf(!hasCommit(latestReleaseCommit))('an upgrade from the latest release', () => {
  let directory: string;
  let released: Program;
  beforeAll(async () => {
    directory = temporaryDirectory('released');
    released = await buildRelease(latestReleaseCommit, directory);
  });

  test('S30: either version continues the backup of the other, and a total loss needs no operator', async () => {
    const cluster = new TestCluster({ size: 3, defaultTimeouts: true, flags: [stableLeader] });
    onTestFinished(() => cluster.destroy());
    const store = new Store(cluster.directory);
    const start = (node: TestNode, program: Program) => {
      node.program = program;
      node.start(...store.flags, ...writerFlags);
    };
    for (const node of cluster.nodes) start(node, released);
    await cluster.isHealthy(cluster.nodes, deadlineMs);
    const [old, upgraded] = [await cluster.leader(), await cluster.follower()];
    const client = cluster.writer(cluster.nodes, 100);
    await client.hasWritten(5);
    const backUpOn = async (node: TestNode) => {
      await transferLeadership(node, cluster);
      // The writer keeps its role after a change of leader, so it has to restart.
      const writer = await cluster.backupWriter();
      if (writer !== node) {
        await writer.killE2d();
        start(writer, writer.program);
        await writer.isSettled();
      }
      return backedUpRevision(node, cluster);
    };
    const first = await backUpOn(old);

    await upgraded.killE2d();
    start(upgraded, testedE2d);
    await upgraded.isSettled();
    const revisions = [first];
    for (const node of [upgraded, old, upgraded]) revisions.push(await backUpOn(node));
    await client.stop();
    const last = await backUpOn(upgraded);
    await client.assertAllAcknowledged(old.gateway);
    const written = await old.gateway.list(prefix);
    const { lineage } = await identityOf(old);
    await store.hasNoGap(first, last);
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));

    await store.expectNoGap(first, last);
    for (const revision of revisions) await store.expectRestores(testedE2d, revision, written);
    await store.expectRestores(released, last, written);

    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    for (const node of cluster.nodes) start(node, node.program);
    await waitForNewLineage(cluster, `${lineage}`, { withinMs: deadlineMs });
    await cluster.isHealthy();
    for (const { gateway } of cluster.nodes) {
      expect(await gateway.list(prefix)).toEqual(written);
      expect(await gateway.list('/mark')).toMatchObject([{ modRevision: last }]);
    }
    // S4: each version has built its own database.
    const revision = await mark(old);
    const hashes = [];
    for (const { gateway, endpoint } of cluster.nodes) {
      await gateway.list('/mark');
      hashes.push(await readHashKv(`http://${endpoint}`, undefined, { revision }));
    }
    expect(hashes).toEqual(hashes.map(() => hashes[0]));
  });

  test('S30: e2d backup leaves no gap, and the release restores what it writes', async () => {
    const cluster = new TestCluster({ size: 1 });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    const node = cluster.node(0);
    const store = new Store(cluster.directory);
    const client = cluster.writer(cluster.nodes, 100);
    const backUpWith = async (program: Program, continuesFrom?: number) => {
      await client.hasWritten(5);
      const flags = ['--etcd-endpoints', `http://${node.endpoint}`, ...store.flags, ...writerFlags];
      const backup = new BackupProcess(flags, {}, program);
      onTestFinished(() => backup.destroy());
      await backup.hasStored(await mark(node));
      // A first snapshot may be newer than the previous write, but not than this one.
      const revision = await mark(node);
      await backup.hasStored(revision);
      if (continuesFrom !== undefined) await store.hasNoGap(continuesFrom, revision);
      expect(await backup.end(), backup.log).toBe(0);
      return revision;
    };

    const first = await backUpWith(released);
    const whileStopped = await mark(node);
    const last = await backUpWith(testedE2d, first);
    await client.stop();
    const written = await node.gateway.list(prefix);

    await store.expectNoGap(first, last);
    for (const revision of [first, whileStopped, last]) {
      await store.expectRestores(testedE2d, revision, written);
    }
    await store.expectRestores(released, last, written);
  });
});
