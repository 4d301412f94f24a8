import { cpSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { expectEqualData } from '../../support/cluster-assertions.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

describe('bootstrap', () => {
  let cluster: TestCluster;

  afterEach(() => cluster.destroy());

  async function expectOneCluster(): Promise<void> {
    const view = await cluster.isHealthy();
    const names = view.members.map((member) => member.name).sort();
    expect(names).toEqual(cluster.nodes.map((node) => node.name).sort());
    const revision = await cluster.node(0).gateway.put('first', 'write');
    expect(revision).toBeGreaterThan(1);
    for (const node of cluster.nodes) {
      expect(await node.gateway.list('first')).toMatchObject([{ value: 'write' }]);
    }
    await expectEqualData(cluster.nodes);
  }

  test('two clones of a machine on which e2d already ran wait for the third, then form one cluster', async () => {
    cluster = new TestCluster({ size: 3 });
    const [first, ...copies] = cluster.nodes as [TestNode, ...TestNode[]];
    first.start();
    await first.isInState(/deciding/);
    await first.stop();
    const directoryOf = ({ dataDir }: TestNode) => dirname(dataDir);
    for (const copy of copies) cpSync(directoryOf(first), directoryOf(copy), { recursive: true });
    const recorder = cluster.recorder();
    for (const node of [cluster.node(2), cluster.node(0)]) {
      node.start();
      await waitUntil(() => node.report(), {
        what: `${node.host} reports its status`,
        withinMs: 20_000,
        explain: () => cluster.explain(),
      });
    }
    await staysTrue(() => expect(cluster.nodes.flatMap((node) => node.etcdPids)).toEqual([]), {
      forMs: 3_000,
    });
    cluster.node(1).start();
    await expectOneCluster();
    await recorder.hasLooked();
    expect(recorder.clusterIds.size).toBe(1);
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    const { dataDir } = cluster.node(0);
    const waited = await runE2d('status', '--wait', '--timeout', '20s', '--data-dir', dataDir);
    expect(waited).toMatchObject({ code: 0, stdout: expect.stringContaining('healthy (3 of 3') });
    const compared = await runE2d('status', '--cluster', '--data-dir', dataDir);
    expect(compared).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('3 members agree'),
    });
  });

  test('a node that dies during bootstrap takes part after its restart', async () => {
    cluster = new TestCluster({ size: 3 });
    const recorder = cluster.recorder();
    cluster.start();
    await waitUntil(() => cluster.nodes.some((node) => node.etcdPids.length > 0), {
      what: 'the first etcd runs',
      withinMs: 20_000,
      everyMs: 5,
      explain: () => cluster.explain(),
    });
    await cluster.node(1).killBoth();
    cluster.node(1).start();
    await expectOneCluster();
    await recorder.hasLooked();
    expect(recorder.clusterIds.size).toBe(1);
  });
});
