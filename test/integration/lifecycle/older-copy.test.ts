import { cp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** The tests run in order on one cluster. */
describe('a disk that was reverted to an older copy', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '60s'] });
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });

  afterAll(() => cluster.destroy());

  const dataOf = ({ dataDir }: TestNode) => join(dataDir, 'member');
  const copyOf = ({ dataDir }: TestNode) => join(dirname(dataDir), 'copy');

  /** Copies one disk at a time, so that the other members keep serving. */
  async function copyDisks(nodes: readonly TestNode[]): Promise<void> {
    for (const node of nodes) {
      await rm(copyOf(node), { recursive: true, force: true });
      await node.killBoth();
      await cp(dataOf(node), copyOf(node), { recursive: true });
      node.start();
      await cluster.isHealthy();
      await node.isSettled();
    }
  }

  async function revertDisk(node: TestNode): Promise<void> {
    await rm(dataOf(node), { recursive: true });
    await cp(copyOf(node), dataOf(node), { recursive: true });
  }

  const countKeys = async ({ gateway }: TestNode) => (await gateway.list('/kept/')).length;

  /**
   * Waits until e2d has recorded the log index. It cannot detect that a copy lacks later writes.
   */
  async function waitForRecordedIndex(node: TestNode): Promise<void> {
    const { raftIndex } = await node.gateway.status();
    await node.hasRecorded('its log index', ({ reach }) => (reach?.index ?? 0) >= raftIndex);
  }

  async function write(from: number, to: number): Promise<void> {
    const { gateway } = cluster.node(1);
    const put = (at: number, timeoutMs = 2_000) => gateway.put(`/kept/${at}`, 'x', timeoutMs);
    // The killed node may have been the leader.
    await waitUntil(() => put(from), { what: 'etcd accepts writes', withinMs: 20_000 });
    for (let at = from + 1; at < to; at += 1) await put(at, 10_000);
  }

  test('S2: does not form a quorum with a member that missed the later writes', async () => {
    const [reverted, intact, lagging] = [cluster.node(0), cluster.node(1), cluster.node(2)];
    await copyDisks([reverted]);
    await lagging.killBoth();
    await write(0, 20);
    await waitForRecordedIndex(reverted);
    await Promise.all([reverted.killBoth(), intact.killBoth()]);
    await revertDisk(reverted);
    reverted.start();
    lagging.start();
    await reverted.isInState(/deciding/);
    await reverted.hasLogged(/data is an older copy: its raft log ends at/, 20_000);
    expect(reverted.etcdPids).toEqual([]);
    intact.start();
    const { members } = await cluster.isHealthy();
    expect(members).toHaveLength(3);
    for (const node of cluster.nodes) expect(await countKeys(node)).toBe(20);
    expect(await reverted.movedAside()).toHaveLength(1);
  });

  test('S9: is used if the whole cluster was reverted', async () => {
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await copyDisks(cluster.nodes);
    await write(20, 40);
    await Promise.all(cluster.nodes.map(waitForRecordedIndex));
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await Promise.all(cluster.nodes.map(revertDisk));
    cluster.start();
    await cluster.isHealthy();
    expect(await countKeys(cluster.node(0))).toBe(20);
  });
});
