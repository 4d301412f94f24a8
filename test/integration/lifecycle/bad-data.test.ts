import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

describe('corrupt or foreign data directories, and foreign peers', () => {
  const clusters: TestCluster[] = [];

  afterEach(async () => {
    await Promise.all(clusters.splice(0).map((cluster) => cluster.destroy()));
  });

  function create(...args: ConstructorParameters<typeof TestCluster>): TestCluster {
    const cluster = new TestCluster(...args);
    clusters.push(cluster);
    return cluster;
  }

  /** Overwrites etcd's WAL and database with garbage. */
  async function corruptData(node: TestNode): Promise<void> {
    const member = join(node.dataDir, 'member');
    for (const directory of ['wal', 'snap']) {
      for (const file of await readdir(join(member, directory))) {
        await writeFile(join(member, directory, file), 'this is no etcd file\n'.repeat(1_000));
      }
    }
  }

  test('a single node with an unreadable data dir waits for an operator and touches nothing', async () => {
    const cluster = create({ size: 1 });
    const node = cluster.node(0);
    await cluster.startHealthy();
    await node.isSettled();
    await node.killBoth();
    await corruptData(node);
    node.start();
    const report = await node.isInState(/awaitingOperator/);
    expect(report.waitingFor?.sentence).toMatch(/data|unreadable/);
    expect(report.waitingFor?.command).not.toBeNull();
    await staysTrue(() => expect(node.etcdPids).toEqual([]), { forMs: 2_000 });
    expect(await node.movedAside()).toEqual([]);
    const database = await readFile(join(node.dataDir, 'member', 'snap', 'db'), 'utf8');
    expect(database).toMatch(/^this is no etcd file/);
  });

  describe('in one cluster of three', () => {
    let other: TestCluster;
    let cluster: TestCluster;
    let witnesses: ClusterMonitors;

    beforeAll(async () => {
      other = new TestCluster({ size: 1 });
      cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '5m'] });
      await other.startHealthy();
      await other.node(0).gateway.put('of the other', 'cluster');
      await other.node(0).isSettled();
      await other.node(0).stop();
      await cluster.startHealthy();
      witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    });

    afterAll(() => Promise.all([other.destroy(), cluster.destroy()]));

    test('one of three with an unreadable data dir moves it aside and is replaced', async () => {
      const before = await cluster.isHealthy();
      const node = await cluster.leader();
      await node.isSettled();
      await node.killBoth();
      await corruptData(node);
      node.start();
      const view = await expectNothingLost(cluster, witnesses);
      const kept = view.members.filter((one) => before.members.some(({ id }) => id === one.id));
      expect(kept).toHaveLength(2);
      expect(await node.movedAside()).toHaveLength(1);
    });

    test('a node with another cluster’s data leaves the cluster unchanged and keeps its data', async () => {
      await witnesses.recorder.stop();
      const before = await cluster.isHealthy();
      await Promise.all(cluster.nodes.map((one) => one.isSettled()));
      const node = await cluster.follower();
      await node.killBoth();
      await node.loseDisk();
      await cp(other.node(0).dataDir, node.dataDir, { recursive: true });
      const log = node.log.length;
      node.start();
      await node.hasLogged(/cluster/, 20_000, log);
      const rest = cluster.nodes.filter((one) => one !== node);
      // A linearizable read fails during an election.
      const listMembers = () =>
        waitUntil(() => rest[0]!.gateway.members({ linearizable: true }), {
          what: 'the other two list their members',
          withinMs: 10_000,
        });
      await staysTrue(
        async () => {
          const { clusterId } = await listMembers();
          expect(clusterId).toBe(before.clusterId);
        },
        { forMs: 6_000 },
      );
      expect(await readdir(node.dataDir)).toEqual(
        expect.arrayContaining([expect.stringMatching(/^member/)]),
      );
      const survivors = before.members.filter((member) => !member.peerUrls.includes(node.peerUrl));
      const { members } = await listMembers();
      expect(members).toEqual(expect.arrayContaining([...survivors]));
      await witnesses.writer.hasWritten(50);
      for (const one of rest) await witnesses.writer.assertAllAcknowledged(one.gateway);
    });
  });

  test('a peer from another cluster changes the membership of neither cluster', async () => {
    const ownCluster = create({ size: 3, flags: ['--health-check-timeout', '5s'] });
    const otherCluster = create({ size: 1 });
    const [before, otherBefore] = await Promise.all([
      ownCluster.startHealthy(),
      otherCluster.startHealthy(),
    ]);
    const witnesses = { writer: ownCluster.writer(), recorder: ownCluster.recorder() };
    const seeds = ownCluster.nodes.map((one) => `${one.host}:7980`).join(',');
    const foreignNode = otherCluster.node(0);
    await foreignNode.isSettled();
    const otherWitnesses = { writer: otherCluster.writer(), recorder: otherCluster.recorder() };
    await Promise.all([witnesses, otherWitnesses].map(({ recorder }) => recorder.hasLooked()));
    await foreignNode.killE2d();
    foreignNode.start('--bootstrap-addrs', seeds);
    await staysTrue(
      () => {
        expectNoMembershipChange(before, witnesses.recorder);
        expectNoMembershipChange(otherBefore, otherWitnesses.recorder);
      },
      { forMs: 10_000 },
    );
    expect((await expectNothingLost(ownCluster, witnesses)).members).toEqual(before.members);
    expect(foreignNode.etcdPids).toHaveLength(1);
  });
});
