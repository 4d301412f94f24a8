import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { EtcdEndpoint } from '../../../src/adapters/etcd/client/endpoint.ts';
import { createEndpointPool } from '../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../src/adapters/etcd/client/load-etcd3.ts';
import { beginPause, endPause } from '../../../src/adapters/etcd/e2d-keys/pause.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { fragment } from '../../support/fragment.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const endpoints = createEndpointPool({ timeoutMs: 30_000 });

beforeAll(() => loadEtcd3());
afterAll(() => endpoints.close());

function clientOf({ endpoint }: { readonly endpoint: string }): EtcdEndpoint {
  return endpoints.at(`http://${endpoint}`);
}

test('S14: members are defragmented one at a time, the leader last, while a client writes', async () => {
  const cluster = new TestCluster({ size: 3, flags: [stableLeader] });
  try {
    await cluster.startHealthy();
    const writer = cluster.writer();
    await writer.hasWritten(20);
    const leader = await cluster.leader();
    const etcd = clientOf(leader);
    // The pause keeps defragmentation from starting before all members are equally fragmented.
    const pauseRequest = { by: 'ann', why: 'a test', at: new Date(), lastsMs: 600_000 };
    await beginPause(etcd, pauseRequest, {});
    await fragment(etcd, 160);
    const isCompacted = async (node: TestNode) =>
      ((await clientOf(node).status()).dbSizeInUseBytes ?? 0) < 20_000_000;
    const areAllCompacted = async () =>
      (await Promise.all(cluster.nodes.map(isCompacted))).every(Boolean);
    await waitUntil(areAllCompacted, { what: 'every member has compacted', withinMs: 30_000 });
    const { raftTerm } = await leader.gateway.status();
    await endPause(etcd, {});
    await leader.hasLogged(/database\.defragmented/, 60_000);
    const logLines = leader.log.split('\n').filter((line) => line.includes('"news":"database.'));
    expect(logLines[0]).toMatch(
      /"news":"database.fragmented".*Each is expected to be unavailable for/,
    );
    const done = [...(logLines[1] ?? '').matchAll(/(n\d) from (\d+)\S* MiB to (\d+)\S* MiB in /g)];
    expect(done).toHaveLength(3);
    expect(done[2]?.[1]).toBe(leader.name);
    for (const [, , before, after] of done) {
      expect(Number(before)).toBeGreaterThan(150);
      expect(Number(after)).toBeLessThan(20);
    }
    for (const node of cluster.nodes) await node.hasLogged(/Synced the directory/, 5_000);
    expect(await cluster.leader()).not.toBe(leader);
    expect((await leader.gateway.status()).raftTerm, 'one leader change').toBe(raftTerm + 1);
    await writer.hasWritten(20);
    for (const { gateway } of cluster.nodes) await writer.assertAllAcknowledged(gateway);
  } finally {
    await cluster.destroy();
  }
});

describe('a database of 16 MiB', () => {
  let cluster: TestCluster;
  let etcd: EtcdEndpoint;

  beforeAll(async () => {
    const flags = ['--etcd-extra-args=--quota-backend-bytes=16777216'];
    cluster = new TestCluster({ size: 1, flags });
    await cluster.startHealthy();
    await cluster.node(0).isSettled();
    etcd = clientOf(cluster.node(0));
  });
  afterAll(() => cluster.destroy());

  /** Writes until etcd runs out of space. `keyOf` decides whether keys repeat. */
  async function fill(keyOf: (written: number) => string): Promise<void> {
    const writeAll = async () => {
      for (let at = 0; ; at += 1) await etcd.put(keyOf(at), 'x'.repeat(100_000));
    };
    await expect(writeAll()).rejects.toMatchObject({ code: 'no-space' });
  }

  const waitUntilWritable = () =>
    waitUntil(() => etcd.put('/after', 'x').catch(() => null), {
      what: 'etcd accepts writes again',
      withinMs: 30_000,
      explain: () => cluster.explain(),
    });

  test('accepts writes again automatically when it is full of old revisions', async () => {
    await fill((written) => `/again/${written % 3}`);
    await waitUntilWritable();
    await cluster.node(0).hasLogged(/database\.freed/, 10_000);
  });

  test('names the largest prefix when it is full of live data, and accepts writes after deletion', async () => {
    const isFull = async () => {
      await fill((written) => `/tenants/blue/${written}-${performance.now()}`);
      const { waitingFor } = await cluster.node(0).isInState(/space\.(full|pausing)/);
      return waitingFor;
    };
    const waiting = await waitUntil(isFull, {
      what: 'the database is full of live data',
      withinMs: 60_000,
    });
    expect(waiting.sentence).toMatch(
      /rejects writes, because its database is full: .* 1\d\.\d MiB in \/tenants\/blue\/ \(\d+ keys\)/,
    );
    const all = { kind: 'delete', key: '/tenants/', end: '/tenants0' } as const;
    await etcd.transact({ conditions: [], success: [all] });
    await waitUntilWritable();
  });
});
