import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import type { ContinuousWriter } from '../../../support/continuous-writer.ts';
import {
  appPairs,
  expectIdentity,
  expectRolledBack,
  identityOf,
  prepareRollbackHistory,
  type RollbackHistory,
  requestRestoreOn,
  requestRestoreWhenReady,
  rollbackRequestFor,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { type S3TestStore, s3TestStore } from '../../../support/shelf.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../../support/wait-until.ts';

describe('a rollback request that cannot be carried out changes nothing', () => {
  let store: S3TestStore;
  let cluster: TestCluster;
  let history: RollbackHistory;
  let writer: ContinuousWriter;
  let etcdPids: readonly number[];
  const emptyStores: string[] = [];

  beforeAll(async () => {
    // A client writes all the time, and only the setup waits for a scheduled snapshot.
    store = await s3TestStore(['--snapshot-interval', '10s']);
    cluster = new TestCluster({
      size: 3,
      flags: [...store.shelf.flags, '--health-check-timeout', '120s'],
    });
    await cluster.startHealthy();
    history = await prepareRollbackHistory(cluster, store.shelf);
    writer = cluster.writer();
  });

  afterAll(async () => {
    await cluster.destroy();
    await store.server.close();
    for (const directory of emptyStores) rmSync(directory, { recursive: true });
  });

  beforeEach(async () => {
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await waitForRunningPeers(cluster.node(0));
    etcdPids = cluster.nodes.map((node) => node.etcdPid);
  });

  async function expectUnchanged(unchanged: readonly number[] = etcdPids): Promise<void> {
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    // A participant keeps voting while it is bound, and releases the plan once gossip reaches it.
    for (const node of cluster.nodes) {
      await expect.poll(async () => (await identityOf(node)).plan).toBeNull();
    }
    for (const [index, pid] of unchanged.entries()) expect(cluster.node(index).etcdPid).toBe(pid);
    await writer.hasWritten(10);
    for (const node of cluster.nodes) {
      await writer.assertAllAcknowledged(node.gateway);
      expect(await appPairs(node.endpoint)).toContainEqual(['/app/later', 'too late']);
      expect(await node.movedAside()).toEqual([]);
      await expectIdentity(node, history.lineage);
    }
    await expectEqualData(cluster.nodes);
  }

  /** Sends a request that fails and is dropped. Returns the log of the attempt. */
  async function sendFailingRequest(
    node: TestNode,
    request: Parameters<typeof requestRestoreOn>[1],
  ) {
    const from = node.log.length;
    await requestRestoreWhenReady(node, request);
    await node.hasLogged(/restoringFromSnapshot\.faltering","event"/, 30_000, from);
    await node.hasLogged(/"to":"active\.running/, 30_000, from);
    await node.isSettled();
    return node.log.slice(from);
  }

  test('if it names another lineage', async () => {
    const request = { ...rollbackRequestFor(history), lineage: 'another.0-0123456789abcdef' };
    await expect(requestRestoreOn(cluster.node(0), request)).rejects.toThrow(
      `but this cluster has lineage ${history.lineage}`,
    );
    await expectUnchanged();
  });

  test('if it names a snapshot that does not exist', async () => {
    const snapshotId = '2020-01-01T00:00:00Z-000000000001-abcdef';
    const log = await sendFailingRequest(cluster.node(0), {
      ...rollbackRequestFor(history),
      snapshotId,
    });
    expect(log).toContain(snapshotId);
    expect(log).toContain('E2D_SNAPSHOT_UNKNOWN');
    const report = await cluster.node(0).report();
    expect(report.warnings.join('\n')).toContain(snapshotId);
    await expectUnchanged();
  });

  test('if the backup store is down, so that the current data cannot be saved first', async () => {
    await store.server.goDown();
    const log = await sendFailingRequest(cluster.node(1), rollbackRequestFor(history));
    expect(log).toMatch(/secureBeforeRestore.*E2D_STORE_UNREACHABLE/);
    expect(log).not.toContain('restoringFromSnapshot.choosing');
    await store.server.comeUp();
    await expectUnchanged();
  });

  test('if one of three nodes is down', async () => {
    const [first, , third] = cluster.nodes as [TestNode, TestNode, TestNode];
    await third.killBoth();
    await waitUntil(
      async () => (await first.report()).peers.some(({ liveness }) => liveness === 'failed'),
      { what: 'the node is known to be dead', withinMs: 30_000 },
    );
    await expect(requestRestoreOn(first, rollbackRequestFor(history))).rejects.toThrow(
      /2 of 3 nodes are running/,
    );
    third.start();
    await expectUnchanged(etcdPids.slice(0, 2));
  });

  test.each(['killed', 'stopped in order'])(
    'if a participant cannot fetch the snapshot and the coordinator is %s',
    async (how) => {
      const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
      await restartWithEmptyStore(third, first);
      const from = third.log.length;
      await requestRestoreWhenReady(first, rollbackRequestFor(history));
      await third.hasLogged(/stageSnapshot.*E2D_SNAPSHOT_UNKNOWN/, 30_000, from);
      await waitUntil(async () => (await identityOf(second)).plan?.stage === 'acknowledged', {
        what: 'the other participant has acknowledged the plan',
        withinMs: 30_000,
      });
      await writer.hasWritten(20);
      expect(cluster.nodes.map((node) => node.etcdPid)).toEqual(etcdPids);
      if (how === 'killed') await first.killE2d();
      else await first.stop();
      await staysTrue(() => expectNotRestored(second), { forMs: 1_500 });
      if (how === 'killed') await expectStillSupervised(second);
      first.start();
      await expectUnchanged(how === 'killed' ? etcdPids.slice(0, 1) : []);
      // The third node keeps its empty store, because the next test restarts it anyway.
    },
  );

  test.each(['waits for it', 'calls the order off at once'])(
    'if a participant cannot fetch the snapshot and the operator %s',
    async (how) => {
      const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
      await restartWithEmptyStore(third, first);
      const from = first.log.length;
      await requestRestoreWhenReady(first, rollbackRequestFor(history));
      if (how !== 'waits for it') {
        await waitUntil(async () => (await identityOf(second)).plan !== null, {
          what: 'the other participant has acknowledged the plan',
          withinMs: 30_000,
        });
        await requestRestoreOn(first, {
          kind: 'callOff',
          snapshotId: null,
          lineage: history.lineage,
        });
      }
      if (how === 'waits for it') {
        await first.hasLogged(/restoringFromSnapshot\.faltering","event"/, 60_000, from);
      }
      await first.isSettled();
      if (how === 'waits for it') {
        const { warnings } = await first.report();
        expect(warnings.join()).toContain('cannot prepare the snapshot');
      }
      await third.killE2d();
      third.start();
      await expectUnchanged();
      for (const { dataDir } of [first, second]) {
        await waitUntil(async () => !existsSync(join(dataDir, 'restoring')), {
          what: 'the staged data is removed',
          withinMs: 10_000,
        });
      }
    },
  );

  async function restartWithEmptyStore(node: TestNode, other: TestNode): Promise<void> {
    const empty = temporaryDirectory('empty-store');
    emptyStores.push(empty);
    await node.killE2d();
    node.start('--snapshot-backup-url', `file://${empty}`);
    await node.isSettled();
    await waitForRunningPeers(other);
  }

  /** Waits for gossip to catch up: a node refuses a restore while a peer appears to be down. */
  async function waitForRunningPeers(node: TestNode): Promise<void> {
    await waitUntil(
      async () => {
        const { peers } = await node.report();
        const alive = peers.filter(({ liveness }) => liveness === 'alive');
        return alive.length === 2 && alive.every(({ status }) => status === 'running');
      },
      { what: `${node.host} sees its peers running`, withinMs: 30_000 },
    );
  }

  /**
   * Checks that a node bound to a dead coordinator's plan still restarts etcd, and that its next
   * e2d drops the plan.
   */
  async function expectStillSupervised(node: TestNode): Promise<void> {
    await node.killEtcd();
    await node.isInState(/etcd\.up\.healthy.*standing\.voting/);
    await node.killBoth();
    node.start();
    await node.isInState(/etcd\.up\.healthy.*standing\.voting/);
    expect((await identityOf(node)).plan).toBeNull();
    await node.gateway.put('/app/bound', 'and served', 5_000);
  }

  async function expectNotRestored(node: TestNode): Promise<void> {
    expect((await node.gateway.status()).revision).toBeLessThan(1_000_000_000);
  }

  test('and succeeds once nothing blocks it', async () => {
    await requestRestoreWhenReady(cluster.node(0), rollbackRequestFor(history));
    const lineage = await waitForNewLineage(cluster, history.lineage);
    await expectRolledBack(cluster, history, lineage);
  });
});
