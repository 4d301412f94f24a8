import { expect, test } from 'vitest';
import { underLoad } from '../../../support/deadline-under-load.ts';
import {
  appPairs,
  identityOf,
  prepareRollbackHistory,
  requestRestoreOn,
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
