import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { identityOf, requestRestoreOn } from '../../../support/recovery.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('S15: members of a replaced cluster wait for the new cluster while it has no quorum', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const [survivor, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
  const lineage = (await identityOf(survivor)).lineage ?? '';
  await Promise.all(others.map((node) => node.killBoth()));
  await waitUntil(
    () =>
      requestRestoreOn(survivor, { kind: 'rebuild', snapshotId: null, lineage }).then(
        () => true,
        () => null,
      ),
    { what: 'the rebuild request is accepted', withinMs: 30_000, everyMs: 300 },
  );
  const late = cluster.addNode();
  late.start();
  await cluster.isHealthy([survivor, late], 60_000);
  await Promise.all([survivor, late].map((node) => node.isSettled()));
  const successor = (await identityOf(late)).lineage;

  await survivor.killBoth();
  for (const node of others) node.start();
  for (const node of others) {
    await waitUntil(async () => (await node.report()).waitingFor?.rule === 'S15', {
      what: `${node.host} waits for the new cluster`,
      withinMs: 30_000,
      explain: () => cluster.explain(),
    });
    const supersededBy = async () => (await identityOf(node)).supersededBy?.lineage;
    await expect.poll(supersededBy).toBe(successor);
    expect(node.etcdPids).toEqual([]);
  }

  survivor.start();
  // The new cluster has room for one of the two.
  await waitUntil(
    async () => {
      const identities = await Promise.all(others.map(identityOf));
      return identities.some((one) => one.lineage === successor && one.memberId !== null);
    },
    {
      what: 'an old member joins the new cluster',
      withinMs: 45_000,
      explain: () => cluster.explain(),
    },
  );
});
