import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('five nodes', () => {
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;
  let before: HealthyView;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 5, flags: ['--health-check-timeout', '60s'] });
    const recorder = cluster.recorder();
    for (const index of [3, 0, 4, 2, 1]) cluster.node(index).start();
    before = await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    witnesses = { writer: cluster.writer(), recorder };
    await witnesses.writer.hasWritten(50);
  });

  afterAll(() => cluster.destroy());

  test('that start in any order form one cluster', async () => {
    const names = before.members.map((member) => member.name).sort();
    expect(names).toEqual(cluster.nodes.map((node) => node.name).sort());
    await expectNothingLost(cluster, witnesses);
  });

  test('have all acknowledged writes once one of three killed nodes is back', async () => {
    const { writer } = witnesses;
    await writer.hasWritten(51);
    const leader = await cluster.leader();
    const others = cluster.nodes.filter((node) => node !== leader);
    const [survivor, returning, another] = others as [TestNode, TestNode, TestNode];
    await Promise.all([leader, returning, another].map((node) => node.killBoth()));
    await expect(survivor.gateway.readLinearizably()).rejects.toThrow();
    returning.start();
    const what = 'there is quorum';
    const read = () => survivor.gateway.readLinearizably().then(() => true);
    await waitUntil(read, { what, withinMs: 30_000, everyMs: 20 });
    expect(await writer.assertAllAcknowledged(survivor.gateway)).toBeGreaterThan(50);
    for (const node of [leader, another]) node.start();
    const view = await expectNothingLost(cluster, witnesses);
    expect(view.members).toEqual(before.members);
    expectNoMembershipChange(before, witnesses.recorder);
  });

  test('S22: a node started with -n 3 beside them does not join, and says why', async () => {
    const members = [...cluster.nodes];
    const wrongSizeNode = cluster.addNode({ size: 3, name: 'stranger' });
    onTestFinished(() => {
      wrongSizeNode.destroy();
      cluster.nodes.pop();
    });
    wrongSizeNode.start();
    const waitingFor = async () => (await wrongSizeNode.report()).waitingFor;
    await expect.poll(waitingFor, { interval: 200 }).toMatchObject({
      rule: 'S22',
      sentence: expect.stringContaining('with -n 3, but the running cluster has size 5'),
      command: expect.stringContaining('Restart this node with -n 5'),
    });
    expect(wrongSizeNode.etcdPids).toEqual([]);
    expect(await wrongSizeNode.stop()).toEqual({ code: 0, signal: null });
    const view = await expectNothingLost(cluster, witnesses, members);
    expect(view.members).toEqual(before.members);
    expectNoMembershipChange(before, witnesses.recorder);
  });

  test('replace two members that lose their disks at the same time', async () => {
    const leader = await cluster.leader();
    const lost = [leader, cluster.nodes.find((node) => node !== leader)!];
    await Promise.all(lost.map((node) => node.killBoth()));
    await Promise.all(lost.map((node) => node.loseDisk()));
    for (const node of lost) node.start();
    const view = await expectNothingLost(cluster, witnesses);
    const kept = before.members.filter((member) =>
      view.members.some((one) => one.id === member.id),
    );
    expect(kept).toHaveLength(3);
    expect(witnesses.recorder.memberIds.size).toBe(7);
  });
});
