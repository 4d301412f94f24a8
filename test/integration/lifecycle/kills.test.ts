import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('three nodes survive killed processes', () => {
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;
  let before: HealthyView;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '60s', stableLeader] });
    await cluster.startHealthy();
    const writer = cluster.writer();
    witnesses = { writer, recorder: cluster.recorder() };
    await writer.hasWritten(50);
  });

  afterAll(() => cluster.destroy());

  beforeEach(async () => {
    before = await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });

  async function expectUnchanged(): Promise<HealthyView> {
    const view = await expectNothingLost(cluster, witnesses);
    expectNoMembershipChange(before, witnesses.recorder);
    expect(view.members).toEqual(before.members);
    return view;
  }

  test('kill -9 of every e2d does not interrupt clients, and the new ones adopt the running etcds', async () => {
    const etcdPids = cluster.nodes.map((node) => node.etcdPid);
    const expectNoDisruption = await watchForDisruption(cluster, witnesses.writer);
    await Promise.all(cluster.nodes.map((node) => node.killE2d()));
    await witnesses.writer.hasWritten(50);
    cluster.start();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await expectUnchanged();
    expect(cluster.nodes.map((node) => node.etcdPid)).toEqual(etcdPids);
    await expectNoDisruption({ leaderChanges: 0 });
  });

  test.each(['follower', 'leader'])(
    'after kill -9 of etcd on the %s, e2d restarts it',
    async (role) => {
      const node = await cluster[role]();
      const { etcdPid, e2dPid } = node;
      await node.killEtcd();
      await waitUntil(() => node.etcdPids.length === 1, {
        what: 'etcd runs again',
        withinMs: 20_000,
        explain: () => cluster.explain(),
      });
      await expectUnchanged();
      expect(node.etcdPid).not.toBe(etcdPid);
      expect(node.e2dPid).toBe(e2dPid);
    },
  );

  test('the leader rejoins after kill -9 of both e2d and etcd', async () => {
    const node = await cluster.leader();
    await node.killBoth();
    await witnesses.writer.hasWritten(50);
    node.start();
    await expectUnchanged();
  });

  test('a power loss on all nodes loses no acknowledged write, even if they restart without a name', async () => {
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    const written = witnesses.writer.acknowledged.length;
    for (const node of cluster.nodes) node.name = null;
    for (const node of [...cluster.nodes].reverse()) node.start();
    await expectUnchanged();
    expect(witnesses.writer.acknowledged.length).toBeGreaterThan(written);
    for (const node of cluster.nodes) expect(await node.movedAside()).toEqual([]);
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await Promise.all(cluster.nodes.map((node) => node.killE2d()));
    for (const [index, node] of cluster.nodes.entries()) node.name = `n${index + 1}`;
    cluster.start();
    await expectUnchanged();
  });

  test('a graceful stop of the leader transfers leadership, stops etcd and exits with 0', async () => {
    const leader = await cluster.leader();
    const expectNoDisruption = await watchForDisruption(cluster, witnesses.writer);
    expect(await leader.stop()).toEqual({ code: 0, signal: null });
    expect(leader.etcdPids).toEqual([]);
    await witnesses.writer.hasWritten(50);
    await expectNoDisruption({ leaderChanges: 1 });
    expect(await cluster.leader()).not.toBe(leader);
    leader.start();
    await expectUnchanged();
  });

  test('a graceful stop with --on-exit keep-etcd leaves etcd running for the next e2d', async () => {
    const leader = await cluster.leader();
    const { etcdPid } = leader;
    await leader.killE2d();
    leader.start('--on-exit', 'keep-etcd');
    await leader.isSettled();
    expect(await leader.stop()).toEqual({ code: 0, signal: null });
    expect(leader.etcdPid).toBe(etcdPid);
    leader.start();
    await leader.isSettled();
    const view = await expectUnchanged();
    expect(leader.etcdPid).toBe(etcdPid);
    expect(view.leaderId).toBe(before.leaderId);
  });

  test('without quorum, a graceful stop with a second signal exits promptly', async () => {
    const [stopped, ...others] = cluster.nodes;
    await Promise.all(others.map((node) => node.killBoth()));
    process.kill(stopped!.e2dPid!, 'SIGTERM');
    process.kill(stopped!.e2dPid!, 'SIGINT');
    const exit = await stopped!.hasExited(10_000);
    expect(exit.signal).toBeNull();
    cluster.start();
    await expectUnchanged();
  });
});
