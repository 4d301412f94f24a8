import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  prepareRollbackHistory,
  type RollbackHistory,
  requestRestoreWhenReady,
  rollbackRequestFor,
  waitForNewLineage,
} from '../../support/recovery.ts';
import { type FileTestStore, fileTestStore } from '../../support/shelf.ts';
import { waitUntil } from '../../support/wait-until.ts';

const quotaBytes = 16 * 1024 * 1024;
const quota = (bytes: number) => `--etcd-extra-args=--quota-backend-bytes=${bytes}`;
/** Each snapshot copies and hashes the full database, and only one test waits for such a copy. */
const fewerSnapshots = ['--snapshot-interval', '6s'];

/** The tests run in order on one cluster. */
describe('three nodes whose database is full of live data', () => {
  let store: FileTestStore;
  let cluster: TestCluster;
  let history: RollbackHistory;

  beforeAll(async () => {
    store = fileTestStore();
    const flags = [...store.shelf.flags, ...fewerSnapshots, quota(quotaBytes)];
    cluster = new TestCluster({ size: 3, flags });
    await cluster.startHealthy();
    history = await prepareRollbackHistory(cluster, store.shelf);
  });

  afterAll(async () => {
    await cluster.destroy();
    store.remove();
  });

  /** Writes new keys until e2d cannot free any more space. Returns the last revision. */
  async function flood(): Promise<number> {
    const value = 'x'.repeat(60_000);
    let written = 0;
    return waitUntil(
      async () => {
        const leader = await cluster.leader();
        const { gateway } = leader;
        for (;;) {
          const wrote = await gateway.put(`/flood/${written}`, value, 10_000).catch(() => null);
          if (wrote === null) break;
          written += 1;
        }
        const { state } = (await leader.report()).node;
        return state.includes('space.full') && (await gateway.status()).revision;
      },
      { what: 'the database is full', withinMs: 180_000, explain: () => cluster.explain() },
    );
  }

  const waitUntilWritable = () =>
    waitUntil(async () => (await cluster.node(0).gateway.put('/after', 'x', 5_000)) > 0, {
      what: 'etcd accepts writes again',
      withinMs: 30_000,
      explain: () => cluster.explain(),
    });

  test('S11: freeing space waits for a dead member only until the timeout', async () => {
    // Each e2d checks for the alarm every 2 seconds. To be seen by all, it must be raised while the
    // timeout still runs, so most of the quota is filled before the kill.
    const first = cluster.node(0).gateway;
    const isMostlyFull = async () => {
      await first.put('/again', 'x'.repeat(200_000), 10_000);
      return (await first.status()).dbSizeBytes > 0.7 * quotaBytes;
    };
    await waitUntil(isMostlyFull, {
      what: 'the database is mostly full',
      withinMs: 60_000,
      everyMs: 20,
    });
    const deadNode = await cluster.follower();
    const rest = cluster.nodes.filter((node) => node !== deadNode);
    await deadNode.killBoth();
    const { gateway } = await cluster.leader();
    const writeAll = async () => {
      for (;;) await gateway.put('/again', 'x'.repeat(200_000), 10_000);
    };
    await expect(writeAll()).rejects.toThrow(/space exceeded/);
    await waitUntil(async () => (await gateway.put('/after', 'x', 5_000)) > 0, {
      what: 'etcd accepts writes again',
      withinMs: 40_000,
      explain: () => cluster.explain(),
    });
    for (const node of rest) await node.hasLogged(/database\.full.*database\.back/s, 10_000);
    await expect.poll(() => rest.map(({ log }) => log).join()).toContain('database.freed');
    deadNode.start();
    await cluster.isHealthy();
  });

  test('S12: a member that loses its disk is still replaced', async () => {
    await flood();
    const advice = async () => (await (await cluster.leader()).report()).waitingFor?.command ?? '';
    await expect.poll(advice).toContain(`--quota-backend-bytes=${2 * quotaBytes}`);
    const lost = await cluster.follower();
    await lost.killBoth();
    await lost.loseDisk();
    lost.start();
    await cluster.isHealthy();
    await lost.isSettled();
    await expect(lost.gateway.put('/after', 'x', 10_000)).rejects.toThrow(/space exceeded/);
  });

  test('S2: the cluster can be rolled back to before the flood', async () => {
    await flood();
    await requestRestoreWhenReady(cluster.node(0), rollbackRequestFor(history));
    await waitForNewLineage(cluster, history.lineage);
    await waitUntilWritable();
  });

  test('S5: a snapshot taken during the alarm is restored and accepts writes', async () => {
    await store.shelf.hasSnapshot(await flood());
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    for (const node of cluster.nodes) node.start(quota(4 * quotaBytes));
    await cluster.isHealthy();
    await waitUntilWritable();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });
});
