import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { signal } from '../../../../src/tools/playground/processes.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { e2dKeys } from '../../../support/keyspace.ts';
import {
  appPairs,
  expectIdentity,
  identityOf,
  prepareRollbackHistory,
  requestRestoreOn,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { type FileTestStore, fileTestStore } from '../../../support/shelf.ts';
import { runE2d, type TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

async function healthyCluster(size: number, flags: readonly string[] = []) {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const cluster = new TestCluster({ size, flags: [...shelf.flags, ...flags] });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  return { cluster, past: await prepareRollbackHistory(cluster, shelf) };
}

/** Destroys the lost machines, and waits until the others have noticed. */
async function losePermanently(
  lost: readonly TestNode[],
  survivors: readonly TestNode[],
): Promise<void> {
  await Promise.all(lost.map((node) => node.killBoth()));
  await Promise.all(lost.map((node) => node.loseDisk()));
  for (const node of survivors) {
    await waitUntil(
      async () => {
        const { quorum, peers, members } = await node.report();
        const running = peers.filter(
          (peer) => peer.liveness === 'alive' && peer.status === 'running',
        );
        const noneIsHealthy = members.every(({ health }) => health !== 'healthy');
        return quorum.state === 'lost' && running.length === 0 && noneIsHealthy;
      },
      { what: `${node.host} knows that quorum is lost`, withinMs: 30_000, everyMs: 300 },
    );
  }
}

/** Waits until the node serves a new lineage as its only voter. */
async function waitForRebuild(node: TestNode, oldLineage: string): Promise<string> {
  const lineage = await waitUntil(
    async () => {
      const { lineage, plan, memberId } = await identityOf(node);
      const isNew = lineage !== oldLineage && plan === null && memberId !== null;
      if (isNew) await node.gateway.readLinearizably();
      return isNew ? lineage : null;
    },
    { what: 'the rebuilt cluster serves', withinMs: 30_000, explain: () => node.explain() },
  );
  expect((await node.gateway.members()).members).toHaveLength(1);
  return lineage;
}

describe('a cluster that loses its majority twice', () => {
  let store: FileTestStore;
  let cluster: TestCluster;

  beforeAll(async () => {
    store = fileTestStore();
    cluster = new TestCluster({ size: 3, flags: store.shelf.flags });
    await cluster.startHealthy();
  });

  afterAll(async () => {
    await cluster.destroy();
    store.remove();
  });

  test('two of three nodes are lost permanently: "e2d recover" rebuilds from the third', async () => {
    const past = await prepareRollbackHistory(cluster, store.shelf);
    const [first, survivor, third] = cluster.nodes as [TestNode, TestNode, TestNode];
    const rebuild = { kind: 'rebuild', snapshotId: null, lineage: past.lineage } as const;
    await expect(requestRestoreOn(survivor, rebuild)).rejects.toThrow(/the cluster has quorum/);
    const writer = cluster.writer([survivor]);
    await writer.hasWritten(100);
    await losePermanently([first, third], [survivor]);
    await writer.stop();

    const targetFlags = [
      '--data-dir',
      survivor.dataDir,
      '--snapshot-backup-url',
      `file://${store.directory}`,
    ];
    const refused = await runE2d('recover', '--yes', '--lineage', 'another', ...targetFlags);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain(past.lineage);
    const { code, stdout, stderr } = await runE2d(
      'recover',
      '--yes',
      '--lineage',
      past.lineage,
      ...targetFlags,
    );
    expect(code, stderr).toBe(0);
    const lineage = await waitForRebuild(survivor, past.lineage);
    expect(stdout).toContain(lineage);
    expect(await writer.assertAllAcknowledged(survivor.gateway)).toBeGreaterThanOrEqual(100);
    expect((await survivor.movedAside()).join()).toContain('restored');

    first.start();
    third.start();
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    for (const node of cluster.nodes) {
      await writer.assertAllAcknowledged(node.gateway);
      expect(await appPairs(node.endpoint)).toContainEqual(['/app/later', 'too late']);
      await expectIdentity(node, lineage);
    }
    expect((await e2dKeys(first.endpoint))['/_e2d/cluster']).toMatchObject({
      lineage,
      requiredSize: 3,
      parent: { lineage: past.lineage },
    });
    await expectEqualData(cluster.nodes);
  });

  test('S15: a survivor whose etcd hangs is not mistaken for one without data', async () => {
    const past = await prepareRollbackHistory(cluster, store.shelf);
    const [first, survivor, third] = cluster.nodes as [TestNode, TestNode, TestNode];
    const writer = cluster.writer([survivor]);
    await writer.hasWritten(100);
    await losePermanently([first, third], [survivor]);
    await writer.stop();
    const { etcdPid } = survivor;
    signal(etcdPid, 'SIGSTOP');
    const targetFlags = [
      '--data-dir',
      survivor.dataDir,
      '--snapshot-backup-url',
      `file://${store.directory}`,
    ];
    const from = survivor.log.length;
    const recovered = runE2d('recover', '--yes', '--lineage', past.lineage, ...targetFlags);
    await survivor.hasLogged(/Received a request from a local user: recover/, 30_000, from);
    signal(etcdPid, 'SIGCONT');
    const { code, stdout, stderr } = await recovered;
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/Recommended: data of \S+ \(this node\)/);
    await waitForRebuild(survivor, past.lineage);
    expect(await writer.assertAllAcknowledged(survivor.gateway)).toBeGreaterThanOrEqual(100);
  });
});

test('three of five nodes are lost permanently: the other survivor joins the rebuilt cluster', async () => {
  const { cluster, past } = await healthyCluster(5);
  const [survivor, other, ...lost] = cluster.nodes as [TestNode, TestNode, ...TestNode[]];
  const writer = cluster.writer([survivor]);
  await writer.hasWritten(50);
  await losePermanently(lost, [survivor, other]);
  await writer.stop();
  await requestRestoreOn(survivor, { kind: 'rebuild', snapshotId: null, lineage: past.lineage });
  await waitForRebuild(survivor, past.lineage);
  const [third, ...more] = lost;
  third?.start();
  const lineage = await waitForNewLineage(cluster, past.lineage, { nodes: [survivor, other] });
  expect((await other.movedAside()).join()).toContain('superseded');
  for (const node of more) node.start();
  await cluster.isHealthy(cluster.nodes, 90_000);
  for (const node of cluster.nodes) {
    await node.isSettled();
    await writer.assertAllAcknowledged(node.gateway);
    await expectIdentity(node, lineage);
  }
  await expectEqualData(cluster.nodes);
});

test('a rebuild from a stored snapshot works, but is refused while other nodes have quorum', async () => {
  // e2d must not restart the frozen etcd before the test has seen the refusal.
  const { cluster, past } = await healthyCluster(3, ['--health-check-timeout', '60s']);
  // If the leader froze, the others would have no quorum until they had elected another.
  const survivor = await cluster.follower();
  const others = cluster.nodes.filter((node) => node !== survivor);
  const rebuild = { kind: 'rebuild', snapshotId: past.snapshot.id, lineage: past.lineage } as const;
  signal(survivor.etcdPid, 'SIGSTOP');
  await waitUntil(async () => (await survivor.report()).quorum.state === 'unknown', {
    what: 'the frozen etcd does not answer',
    withinMs: 30_000,
  });
  await expect(requestRestoreOn(survivor, rebuild)).rejects.toThrow(
    new RegExp(
      `the cluster has quorum, according to (${others.map(({ name }) => name).join('|')})`,
    ),
  );
  signal(survivor.etcdPid, 'SIGCONT');

  await losePermanently(others, [survivor]);
  await waitUntil(() => requestRestoreOn(survivor, rebuild).then(() => true), {
    what: 'the request is accepted',
    withinMs: 10_000,
  });
  await waitForRebuild(survivor, past.lineage);
  expect(await appPairs(survivor.endpoint)).toEqual(past.pairs);
});
