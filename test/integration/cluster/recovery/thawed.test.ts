import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import { allPairs } from '../../../support/keyspace.ts';
import {
  expectIdentity,
  identityOf,
  requestRestoreOn,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('S15: a frozen majority that resumes after a rebuild steps down and joins the new cluster', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const [survivor, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
  const lineage = (await identityOf(survivor)).lineage ?? '';
  await survivor.gateway.put('/app/before', 'kept', 5_000);

  for (const node of others) node.freeze();
  await waitUntil(
    () =>
      requestRestoreOn(survivor, { kind: 'rebuild', snapshotId: null, lineage }).then(
        () => true,
        () => null,
      ),
    { what: 'the rebuild request is accepted', withinMs: 20_000, everyMs: 300 },
  );
  await waitForNewLineage(cluster, lineage, { nodes: [survivor] });
  await survivor.gateway.put('/app/after', 'recovered', 10_000);

  for (const node of others) node.thaw();
  await Promise.all(
    cluster.nodes.map((node) => node.hasLogged(/another cluster of the same origin/i, 10_000)),
  );
  const successor = await waitForNewLineage(cluster, lineage);
  await cluster.isHealthy();
  for (const node of cluster.nodes) await expectIdentity(node, successor);
  for (const node of others) expect((await node.movedAside()).join()).toContain('superseded');
  const pairs = Object.fromEntries(await allPairs(survivor.endpoint));
  expect(pairs).toMatchObject({ '/app/before': 'kept', '/app/after': 'recovered' });
  await expectEqualData(cluster.nodes);
});
