import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { underLoad } from '../../../support/deadline-under-load.ts';
import {
  appPairs,
  identityOf,
  prepareRollbackHistory,
  requestRestoreOn,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { startKillFixture, waitUntilKilled } from './kills.ts';

const rebuild = (lineage: string) => ({ kind: 'rebuild', snapshotId: null, lineage }) as const;

async function requestRebuild(node: TestNode, lineage: string): Promise<void> {
  const isAccepted = () =>
    requestRestoreOn(node, rebuild(lineage)).then(
      () => true,
      () => false,
    );
  await waitUntil(isAccepted, {
    what: 'the request is accepted',
    withinMs: 30_000,
    explain: () => node.explain(),
  });
}

test('S15: an interrupted rebuild is abandoned if the lost machines return first', async () => {
  const { cluster, shelf, switches } = await startKillFixture();
  const history = await prepareRollbackHistory(cluster, shelf);
  const [survivor, ...lost] = cluster.nodes as [TestNode, ...TestNode[]];
  await Promise.all(lost.map((node) => node.killBoth()));
  const [killSwitch] = switches;
  killSwitch?.arm(/renamed .* to .*\.restored$/);
  await requestRebuild(survivor, history.lineage);
  if (killSwitch !== undefined) await waitUntilKilled(survivor, killSwitch);
  await survivor.killBoth();
  for (const node of lost) node.start();
  // No spare node can replace the survivor, so it stays a member while it is down.
  await waitUntil(
    () => lost[0]?.gateway.put('/app/since', 'they are back', underLoad(1_500)).then(() => true),
    {
      what: 'the lost machines accept writes again',
      withinMs: 45_000,
      explain: () => cluster.explain(),
    },
  );
  survivor.start();
  await cluster.isHealthy();
  for (const node of cluster.nodes) {
    expect(await appPairs(node.endpoint)).toContainEqual(['/app/since', 'they are back']);
  }
  expect((await identityOf(survivor)).lineage).toBe(history.lineage);
});

test('S15: of two clusters rebuilt from the same lineage, the one that starts later waits for an operator', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const [first, , third] = cluster.nodes as [TestNode, TestNode, TestNode];
  const lineage = (await identityOf(first)).lineage ?? '';
  await Promise.all(cluster.nodes.slice(1).map((node) => node.killBoth()));
  await requestRebuild(first, lineage);
  await waitForNewLineage(cluster, lineage, { nodes: [first] });
  await first.killBoth();
  third.start();
  await third.isInState(/quorum\.lost/);
  await requestRebuild(third, lineage);
  await waitForNewLineage(cluster, lineage, { nodes: [third] });
  first.start();
  await waitUntil(
    async () => {
      const { waitingFor } = await first.report();
      return waitingFor?.rule === 'S15' && first.etcdPids.length === 0;
    },
    { what: 'the node waits for an operator', withinMs: 40_000, explain: () => cluster.explain() },
  );
  await waitUntil(async () => (await identityOf(first)).supersededBy !== undefined, {
    what: 'the node has recorded which cluster replaced its own',
    withinMs: 30_000,
    explain: () => cluster.explain(),
  });
  await third.gateway.put('/app/since', 'in use', 30_000);

  // All nodes lose power, and the unused cluster starts first.
  await Promise.all([first, third].map((node) => node.killBoth()));
  first.start();
  await waitUntil(async () => (await first.report()).waitingFor?.rule === 'S15', {
    what: 'the node waits for the active cluster',
    withinMs: 30_000,
    explain: () => cluster.explain(),
  });
  expect(first.etcdPids).toEqual([]);
  third.start();
  await third.isInState(/quorum\.held/);
  expect(await appPairs(third.endpoint)).toContainEqual(['/app/since', 'in use']);
});
