import { expect, test } from 'vitest';
import { expectEqualData } from '../../../support/cluster-assertions.ts';
import {
  appPairs,
  identityOf,
  prepareRollbackHistory,
  requestRestoreWhenReady,
  rollbackRequestFor,
} from '../../../support/recovery.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { startKillFixture, waitUntilKilled } from './kills.ts';

test('after a power loss and a lost disk, the only node that has rolled back reverts to its old data', async () => {
  const { cluster, shelf, switches } = await startKillFixture();
  const history = await prepareRollbackHistory(cluster, shelf);
  // The first node coordinates. A fast node installs its data before the others stop their etcds.
  const [first, ...others] = switches;
  first?.arm(/renamed .*restoring.* to .*\/data\/member$/);
  for (const one of others) one.arm(/"id":"stopReplacedEtcd","src"/);
  await requestRestoreWhenReady(cluster.node(0), rollbackRequestFor(history));
  await Promise.all(
    cluster.nodes.map((node, at) => switches[at] && waitUntilKilled(node, switches[at])),
  );
  await Promise.all(cluster.nodes.map((node) => node.killBoth()));
  await cluster.node(1).loseDisk();
  cluster.start();
  await waitUntil(
    async () => {
      const identities = await Promise.all(cluster.nodes.map(identityOf));
      return identities.every(({ plan, lineage }) => plan === null && lineage === history.lineage);
    },
    {
      what: 'all nodes have the original lineage',
      withinMs: 60_000,
      explain: () => cluster.explain(),
    },
  );
  await cluster.isHealthy();
  for (const { endpoint } of cluster.nodes) {
    expect(await appPairs(endpoint)).toContainEqual(['/app/later', 'too late']);
  }
  await expectEqualData(cluster.nodes);
});
