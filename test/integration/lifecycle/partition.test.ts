import { rmSync } from 'node:fs';
import { afterEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import { underLoad } from '../../support/deadline-under-load.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import { IsolatedNetwork } from '../../support/isolated-network.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

describe('a network partition', () => {
  let directory: string;
  let network: IsolatedNetwork;
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;
  let before: HealthyView;

  afterEach(async () => {
    await cluster.destroy();
    network.destroy();
    rmSync(directory, { recursive: true, force: true });
  });

  async function startNodes(): Promise<void> {
    const size = 3;
    directory = temporaryDirectory('network');
    network = await IsolatedNetwork.create({ size, directory });
    const flags = ['--health-check-timeout', '5s'];
    cluster = new TestCluster({ size, flags, places: network.places });
    before = await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(50);
  }

  /** Checks that the nodes acknowledge no write and that their member list does not change. */
  async function expectNoProgressAt(nodes: readonly TestNode[], forMs: number): Promise<void> {
    const ids = before.members.map((member) => member.id);
    await staysTrue(
      async () => {
        for (const node of nodes) {
          await expect(node.gateway.put('minority', 'never', underLoad(1_500))).rejects.toThrow();
          const { clusterId, members } = await node.gateway.members();
          expect(clusterId).toBe(before.clusterId);
          expect(members.map((member) => member.id).sort()).toEqual(ids);
        }
      },
      { forMs },
    );
  }

  /** Cuts off the leader, and waits until the majority elects a new one. */
  async function isolateLeader(): Promise<{ minority: TestNode[]; majority: TestNode[] }> {
    const leader = await cluster.leader();
    const minority = [leader];
    const majority = cluster.nodes.filter((node) => node !== leader);
    // The leader may have changed since the cluster started.
    const leaderId = before.members.find(({ peerUrls }) => peerUrls.includes(leader.peerUrl))?.id;
    network.cut(...minority.map((node) => node.host));
    await waitUntil(
      async () => {
        const status = await majority[0]?.gateway.status();
        return status?.leaderId !== null && status?.leaderId !== leaderId;
      },
      { what: 'the majority has a leader', withinMs: 20_000, explain: () => cluster.explain() },
    );
    return { minority, majority };
  }

  test('longer than the timeout: one isolated node of three stays a member, and so do all three', async () => {
    await startNodes();
    const { minority, majority } = await isolateLeader();
    await majority[0]!.hasLogged(/member\.kept/, 45_000);
    await expectNoProgressAt(minority, 4_000);
    network.heal(...minority.map((node) => node.host));
    const view = await expectNothingLost(cluster, witnesses);
    expect(view.members).toEqual(before.members);
    expectNoMembershipChange(before, witnesses.recorder);
    expect(await cluster.node(0).gateway.list('minority')).toEqual([]);

    network.cut(...cluster.nodes.map((node) => node.host));
    await expectNoProgressAt(cluster.nodes, 15_000);
    network.heal(...cluster.nodes.map((node) => node.host));
    const after = await expectNothingLost(cluster, witnesses);
    expect(after.members).toEqual(before.members);
    expectNoMembershipChange(before, witnesses.recorder);
  });
});
