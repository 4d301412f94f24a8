import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

const timeoutMs = 5_000;

describe('three nodes, one of which is down for longer than the timeout', () => {
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;
  let before: HealthyView;
  let replacedInPlace: TestNode;

  /** The tests run in order on one cluster. The first four removals use up the hourly limit. */
  beforeAll(() => {
    const flags = ['--health-check-timeout', `${timeoutMs}ms`, '--max-removals-per-hour', '4'];
    cluster = new TestCluster({ size: 3, flags });
    cluster.start();
  });

  afterAll(() => cluster.destroy());

  beforeEach(async () => {
    before = await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    witnesses = { writer: witnesses?.writer ?? cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(50);
    await witnesses.recorder.hasLooked();
  });

  afterEach(() => witnesses.recorder.stop());

  /** Drops a killed node that will not return. */
  const forget = (node: TestNode) => cluster.nodes.splice(cluster.nodes.indexOf(node), 1);

  const memberOf = (view: HealthyView, node: TestNode) =>
    view.members.find((member) => member.peerUrls.includes(node.peerUrl));

  async function waitUntilRemoved(downNode: TestNode): Promise<void> {
    const rest = cluster.nodes.filter((node) => node !== downNode);
    await waitUntil(
      async () => {
        const { members } = await rest[0]!.gateway.members({ linearizable: true });
        return memberOf({ ...before, members }, downNode) === undefined;
      },
      { what: 'the lost member is removed', withinMs: 45_000, explain: () => cluster.explain() },
    );
  }

  /** Asks until the node answers, because a stall or an election can fail a single request. */
  const membersAt = ({ gateway }: TestNode, linearizable = false) =>
    waitUntil(() => gateway.members({ linearizable }), {
      what: `${gateway.endpoint} lists its members`,
      withinMs: 10_000,
    });

  /** Checks for longer than the timeout that no member is removed. */
  const expectNoRemoval = () =>
    staysTrue(() => expectNoMembershipChange(before, witnesses.recorder), {
      forMs: 3 * timeoutMs,
    });

  test('it is frozen, and is the same member after it resumes', async () => {
    const downNode = await cluster.leader();
    downNode.freeze();
    await expectNoRemoval();
    downNode.thaw();
    const view = await expectNothingLost(cluster, witnesses);
    expect(view.members).toEqual(before.members);
  });

  test('it stays a member, and later forms a quorum with the last survivor', async () => {
    const downNode = await cluster.follower();
    const lost = cluster.nodes.find((node) => node !== downNode)!;
    await downNode.killBoth();
    await expectNoRemoval();
    await lost.killBoth();
    await lost.loseDisk();
    downNode.start();
    await witnesses.writer.hasWritten(50);
    lost.start();
    replacedInPlace = lost;
    const view = await expectNothingLost(cluster, witnesses);
    expect(memberOf(view, downNode)).toEqual(memberOf(before, downNode));
    expect(await downNode.movedAside()).toEqual([]);
  });

  test('a spare node replaces it after the timeout, and it later replaces the spare', async () => {
    const downNode = await cluster.follower();
    const successor = cluster.addNode();
    successor.start();
    await downNode.killE2d();
    // The timeout runs from the kill, and this process may notice the exit much later.
    const killedAt = performance.now();
    await downNode.killEtcd();
    await waitUntilRemoved(downNode);
    expect(performance.now() - killedAt).toBeGreaterThan(timeoutMs - 500);
    await cluster.isHealthy(cluster.nodes.filter((node) => node !== downNode));
    downNode.start();
    await successor.killBoth();
    forget(successor);
    const view = await expectNothingLost(cluster, witnesses);
    expect(memberOf(view, downNode)?.id).not.toBe(memberOf(before, downNode)?.id);
    expect(await downNode.movedAside()).toHaveLength(1);
  });

  test('it never returns, and a node at a new address replaces it', async () => {
    const downNode = await cluster.leader();
    const rest = cluster.nodes.filter((node) => node !== downNode);
    await downNode.killBoth();
    await downNode.loseDisk();
    const successor = cluster.addNode();
    successor.start();
    forget(downNode);
    const view = await expectNothingLost(cluster, witnesses);
    expect(memberOf(view, downNode)).toBeUndefined();
    for (const node of rest) expect(memberOf(view, node)).toEqual(memberOf(before, node));
  });

  test('no member is removed beyond the hourly limit', async () => {
    await witnesses.recorder.stop();
    const leader = await cluster.leader();
    // A machine that loses its disk again counts only once.
    const lost = cluster.nodes.find((node) => node !== leader && node !== replacedInPlace)!;
    await lost.killBoth();
    await lost.loseDisk();
    lost.start();
    await lost.isInState(/replacingSelf\.capped/, 45_000);
    const rest = cluster.nodes.filter((node) => node !== lost);
    await staysTrue(
      async () => {
        const { members } = await membersAt(rest[0]!, true);
        expect(members.map((member) => member.id)).toEqual(
          expect.arrayContaining(before.members.map((member) => member.id)),
        );
      },
      { forMs: 2 * timeoutMs },
    );
    await witnesses.writer.hasWritten(50);
  });
});
