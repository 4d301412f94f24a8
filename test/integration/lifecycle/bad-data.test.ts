import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

describe('corrupt or foreign data directories, and foreign peers', () => {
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
    const cluster = new TestCluster({ size: 1 });
    onTestFinished(() => cluster.destroy());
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

  /** The tests run in order. */
  describe('a cluster of three next to another cluster', () => {
    let other: TestCluster;
    let cluster: TestCluster;
    let witnesses: ClusterMonitors;

    beforeAll(async () => {
      other = new TestCluster({ size: 1 });
      cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '5s'] });
      await Promise.all([other.startHealthy(), cluster.startHealthy()]);
      await other.node(0).gateway.put('of the other', 'cluster');
      await other.node(0).isSettled();
      witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    });

    afterAll(() => Promise.all([other.destroy(), cluster.destroy()]));

    test('a peer from the other cluster changes the membership of neither cluster', async () => {
      const [before, otherBefore] = await Promise.all([cluster.isHealthy(), other.isHealthy()]);
      const seeds = cluster.nodes.map((one) => `${one.host}:7980`).join(',');
      const foreignNode = other.node(0);
      const otherWitnesses = { writer: other.writer(), recorder: other.recorder() };
      onTestFinished(() => otherWitnesses.writer.stop());
      onTestFinished(() => otherWitnesses.recorder.stop());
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
      expect((await expectNothingLost(cluster, witnesses)).members).toEqual(before.members);
      expect(foreignNode.etcdPids).toHaveLength(1);
    });

    test('a node with another cluster’s data leaves the cluster unchanged and keeps its data', async () => {
      await witnesses.recorder.stop();
      await other.node(0).isSettled();
      await other.node(0).stop();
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
});
