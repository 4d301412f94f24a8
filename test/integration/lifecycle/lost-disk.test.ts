import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import type { TestNode } from '../../support/test-node.ts';
import { runsEtcd34 } from '../../support/tested-etcd.ts';
import { writeFakeEtcd } from '../adapters/etcd/binaries/fake-etcd.ts';

/** These flags rule out the health check timeout and the hourly removal limit as causes. */
const flags = ['--health-check-timeout', '5m', '--max-removals-per-hour', '100'];

describe('three nodes, one of which loses its disk and comes back at the same address', () => {
  let cluster: TestCluster;
  let witnesses: ClusterMonitors;
  let before: HealthyView;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 3, flags });
    await cluster.startHealthy();
    witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
    await witnesses.writer.hasWritten(50);
  });

  afterAll(() => cluster.destroy());

  beforeEach(async () => {
    before = await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });

  /**
   * Checks that a new member has the lost member's peer URL, and that the other two are unchanged.
   */
  async function expectReplaced(lost: TestNode): Promise<void> {
    const view = await expectNothingLost(cluster, witnesses);
    const others = (healthyView: HealthyView) =>
      healthyView.members.filter((member) => !member.peerUrls.includes(lost.peerUrl));
    expect(others(view)).toEqual(others(before));
    const ids = (healthyView: HealthyView) => healthyView.members.map((member) => member.id);
    expect(ids(view)).not.toEqual(ids(before));
    const everSeen = new Set([...ids(before), ...ids(view)]);
    const unexpected = [...witnesses.recorder.memberIds].filter((id) => !everSeen.has(id));
    expect(
      unexpected.filter((id) => !earlierIds.has(id)),
      'one addition is enough',
    ).toEqual([]);
    for (const id of everSeen) earlierIds.add(id);
  }
  const earlierIds = new Set<string>();

  test('the leader is replaced, even if it returns without a name', async () => {
    const lost = await cluster.leader();
    await lost.killBoth();
    await lost.loseDisk();
    lost.name = null;
    lost.start();
    await expectReplaced(lost);
    lost.name = (await lost.report()).node.name;
  });

  // e2d refuses anything older than 3.4 at its start, so no etcd is too old for such a cluster.
  if (!runsEtcd34) {
    test('S23: does not change the membership if its etcd is too old to join', async () => {
      const recorder = cluster.recorder();
      const lost = await cluster.follower();
      await lost.killBoth();
      await lost.loseDisk();
      const older = await writeFakeEtcd(join(cluster.directory, 'older'), { version: '3.4.23' });
      lost.start('--etcd-bin-dir', older);
      await lost.hasLogged(/etcd 3\.4\.23 is too old to join/, 20_000);
      await recorder.hasLooked();
      expectNoMembershipChange(before, recorder);
      await recorder.stop();
      await lost.stop();
      lost.start();
      await expectReplaced(lost);
    });
  }

  test('a follower that lost its disk while all nodes were down waits for the others', async () => {
    const lost = await cluster.follower();
    await Promise.all(cluster.nodes.map((node) => node.killBoth()));
    await lost.loseDisk();
    lost.start();
    await lost.isInState(/surveying/);
    for (const node of cluster.nodes) if (node !== lost) node.start();
    await expectReplaced(lost);
  });
});
