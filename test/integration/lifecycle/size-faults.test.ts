import { rmSync } from 'node:fs';
import { afterEach, describe, expect, test } from 'vitest';
import { type NodeLocation, TestCluster } from '../../support/cluster.ts';
import { type ClusterMonitors, expectNothingLost } from '../../support/cluster-assertions.ts';
import { IsolatedNetwork } from '../../support/isolated-network.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const tenMinutesMs = 600_000;

describe('S25: the cluster grows from one member to five and back without losing writes, while', () => {
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;

  afterEach(() => cluster.destroy());

  /** Starts one serving node and four spare nodes. */
  async function start([place, ...places]: readonly NodeLocation[] = []): Promise<void> {
    cluster = new TestCluster({ size: 1, ...(place && { places: [place] }) });
    const first = cluster.node(0);
    await cluster.startHealthy();
    await first.isSettled();
    const flags = ['--bootstrap-addrs', `${first.host}:7980`];
    for (const at of [0, 1, 2, 3]) {
      cluster.addNode({ size: 3, flags, ...(places[at] && { place: places[at] }) });
    }
    witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(20);
    for (const node of cluster.nodes.slice(1)) node.start();
  }

  /** No member answers during an election, so this asks until one does. */
  async function members() {
    const listMembers = () =>
      Promise.any(cluster.nodes.map((node) => node.gateway.members({ linearizable: true })));
    const explain = () => cluster.explain();
    return (await waitUntil(listMembers, { what: 'a member answers', withinMs: 30_000, explain }))
      .members;
  }

  async function nodesInCluster(): Promise<readonly TestNode[]> {
    const urls = (await members()).flatMap(({ peerUrls }) => peerUrls);
    return cluster.nodes.filter(({ peerUrl }) => urls.includes(peerUrl));
  }

  async function requestSize(size: number): Promise<void> {
    const [target = cluster.node(0)] = await nodesInCluster();
    await target.isInState(/running/);
    const result = await target.run('cluster', 'set', '--size', String(size), '--yes');
    expect(result, result.stderr).toMatchObject({ code: 0 });
  }

  async function waitForMembers(size: number, withinMs = 120_000): Promise<void> {
    await waitUntil(
      async () => {
        const now = await members();
        return now.length === size && now.every(({ learner }) => !learner);
      },
      { what: `there are ${size} members`, withinMs, explain: () => cluster.explain() },
    );
  }

  /** The cluster has four voters only briefly, so any later step counts too. */
  async function waitUntilHalfwayTo(size: 3 | 5): Promise<void> {
    await waitUntil(
      async () => [4, size].includes((await members()).filter(({ learner }) => !learner).length),
      {
        what: `there are 4 or ${size} voters`,
        withinMs: 120_000,
        explain: () => cluster.explain(),
      },
    );
  }

  async function resizeTo(size: number): Promise<void> {
    await requestSize(size);
    await waitForMembers(size);
    await expectNothingLost(cluster, witnesses, await nodesInCluster());
  }

  /** Loses a machine permanently on the way from three members to five, and starts another. */
  async function growWhileMachineIsLost(): Promise<void> {
    await requestSize(5);
    await waitUntilHalfwayTo(5);
    const leader = await cluster.leader();
    // A learner would be removed only after --learner-timeout.
    const urls = (await members()).flatMap(({ learner, peerUrls }) => (learner ? [] : peerUrls));
    const lost =
      cluster.nodes.find((node) => node !== leader && urls.includes(node.peerUrl)) ?? leader;
    await lost.killBoth();
    await lost.loseDisk();
    cluster.addNode({ size: 5, flags: ['--bootstrap-addrs', `${leader.host}:7980`] }).start();
    await waitUntil(async () => !(await nodesInCluster()).includes(lost), {
      what: 'the lost member is removed',
      withinMs: 120_000,
      explain: () => cluster.explain(),
    });
    await waitForMembers(5);
    await expectNothingLost(cluster, witnesses, await nodesInCluster());
  }

  test(
    'the leader’s e2d is killed at every third step, and a lost machine is replaced',
    async () => {
      await start();
      let [steps, kills, before] = [0, 0, 2];
      const resizeWithKills = async (size: number) => {
        await requestSize(size);
        const isReached = async () => {
          const now = await members();
          // A poll can miss a step, so count from the list: joining takes two steps, leaving one.
          const weight = now.reduce((sum, { learner }) => sum + (learner ? 1 : 2), 0);
          steps += weight > before ? weight - before : (before - weight) / 2;
          before = weight;
          for (; kills < Math.floor((steps + 1) / 3); kills += 1) {
            const leaderNode = await cluster.leader();
            await leaderNode.killE2d();
            leaderNode.start();
          }
          return now.length === size && now.every(({ learner }) => !learner);
        };
        const what = `there are ${size} members`;
        await waitUntil(isReached, { what, withinMs: 120_000, explain: () => cluster.explain() });
        await expectNothingLost(cluster, witnesses, await nodesInCluster());
      };
      for (const size of [3, 5, 3]) await resizeWithKills(size);
      await growWhileMachineIsLost();
      await resizeTo(3);
      await resizeWithKills(1);
      expect(kills).toBeGreaterThanOrEqual(4);
    },
    2 * tenMinutesMs,
  );

  test(
    'the leader is temporarily cut off',
    async () => {
      const directory = temporaryDirectory('network');
      const network = await IsolatedNetwork.create({ size: 5, directory });
      try {
        await start(network.places);
        await resizeTo(3);
        await requestSize(5);
        await waitUntilHalfwayTo(5);
        const isolated = await cluster.leader();
        network.cut(isolated.host);
        await witnesses.writer.hasWritten(100, 60_000);
        network.heal(isolated.host);
        await waitForMembers(5);
        await expectNothingLost(cluster, witnesses, await nodesInCluster());
        await requestSize(3);
        await waitUntilHalfwayTo(3);
        const next = await cluster.leader();
        network.cut(next.host);
        await witnesses.writer.hasWritten(100, 60_000);
        network.heal(next.host);
        await waitForMembers(3);
        await expectNothingLost(cluster, witnesses, await nodesInCluster());
        await resizeTo(1);
      } finally {
        await cluster.destroy();
        network.destroy();
        rmSync(directory, { recursive: true, force: true });
      }
    },
    tenMinutesMs,
  );
});
