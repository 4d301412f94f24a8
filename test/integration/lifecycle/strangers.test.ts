import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createEndpointPool } from '../../../src/adapters/etcd/client/endpoint-pool.ts';
import { readClusterRecord } from '../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import { requestResize } from '../../../src/adapters/etcd/e2d-keys/cluster-requests.ts';
import { clusterRecordKey } from '../../../src/adapters/etcd/e2d-keys/keys.ts';
import { announceNode } from '../../support/announced-node.ts';
import { TestCluster } from '../../support/cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('three nodes that share their gossip with another cluster', () => {
  const cluster = new TestCluster({ size: 3 });
  let stopForeignNode: () => Promise<void>;

  beforeAll(async () => {
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    stopForeignNode = await announceNode('127.0.0.77', {
      seeds: cluster.nodes.map(({ host }) => `${host}:7980`),
      status: 'running',
      data: 'readable',
      requiredSize: 5,
      clusterId: 'c9',
      lineage: 'of-another-cluster',
    });
  });

  afterAll(async () => {
    await stopForeignNode();
    await cluster.destroy();
  });

  test('S22: a node that loses its disk rejoins its own cluster, despite the other cluster’s size', async () => {
    const lost = await cluster.follower();
    await lost.killBoth();
    await lost.loseDisk();
    lost.start();
    await cluster.isHealthy();
    await lost.isSettled();
    await expect
      .poll(async () => (await lost.report()).warnings.join())
      .toMatch(/nodes of other clusters in this gossip pool.*stranger \(cluster c9\)/);
    const { peers } = await lost.report();
    expect(peers.map(({ name }) => name)).not.toContain('stranger');
  });

  test.each([
    ['all keys were deleted', null],
    ['a client wrote something else there', '{"lineage":"somebody-else"}'],
    ['another cluster’s record was copied there', '{"lineage":"l9","requiredSize":3}'],
  ])('S22: the cluster record is rewritten after %s', async (_, value) => {
    const [node] = cluster.nodes;
    await node?.isSettled();
    const lineage = (await node?.report())?.cluster.lineage ?? '';
    const pool = createEndpointPool();
    try {
      const etcd = pool.at(`http://${node?.endpoint}`);
      const everything = { kind: 'delete', key: '\0', end: '\xff' } as const;
      if (value === null) await etcd.transact({ conditions: [], success: [everything] });
      else await etcd.put(clusterRecordKey, value);
      const hasOwnLineage = async () => (await readClusterRecord(etcd))?.lineage === lineage;
      await waitUntil(hasOwnLineage, {
        what: 'the cluster record has the right lineage again',
        withinMs: 15_000,
      });
      expect(await readClusterRecord(etcd)).toEqual({ lineage, requiredSize: 3 });
    } finally {
      pool.close();
    }
  });

  test('S22: an old order that a client writes back is not heeded', async () => {
    const { members } = await cluster.isHealthy();
    const pool = createEndpointPool();
    try {
      const etcd = pool.at(`http://${cluster.node(0).endpoint}`);
      const old = { ...(await readClusterRecord(etcd)), wantedSize: 1 };
      const hasNoDesiredSize = async () =>
        (await readClusterRecord(etcd))?.wantedSize === undefined;
      await requestResize(etcd, { by: 'ann@db1', size: 3, at: new Date() }, {});
      await waitUntil(hasNoDesiredSize, {
        what: 'the latest request is completed',
        withinMs: 30_000,
      });
      await etcd.put(clusterRecordKey, JSON.stringify(old));
      await waitUntil(hasNoDesiredSize, {
        what: 'the old request is overwritten',
        withinMs: 30_000,
      });
      expect((await cluster.isHealthy()).members).toEqual(members);
    } finally {
      pool.close();
    }
  });
});
