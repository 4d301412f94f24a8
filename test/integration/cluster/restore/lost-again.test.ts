import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { KillSwitch } from '../../../support/kill-switch.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import { makeSnapshotLibrary } from '../../../support/snapshot-library.ts';
import { expectSameKeys, newLineage } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('S2: a restored cluster that loses two of three disks before it serves is restored again', async () => {
  const library = await makeSnapshotLibrary();
  onTestFinished(() => library.remove());
  const { shelf, remove } = library.copy();
  onTestFinished(remove);
  const block = new LoopbackBlock();
  const switches = [0, 1, 2].map(() => new KillSwitch());
  const places = switches.map(({ commandPrefix }) => ({ host: block.next(), commandPrefix }));
  const cluster = new TestCluster({ size: 3, flags: shelf.flags, places });
  onTestFinished(async () => {
    await cluster.destroy();
    for (const one of switches) one.remove();
  });
  // The coordinator lives on: the others hear from it that the plan is launched.
  const participantInstall =
    /"output":\{"nodeId":"(\w+)".*"coordinator":"(?!\1").*"id":"installSnapshot"/;
  for (const one of switches) one.arm(participantInstall);
  cluster.start();
  const killedNodes = () => cluster.nodes.filter((node) => node.e2dPid === null);
  await waitUntil(() => killedNodes().length === 2, {
    what: 'two nodes are killed while they install the restored data',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  for (const one of switches) one.disarm();
  const others = killedNodes();
  const survivor = cluster.nodes.find((node) => !others.includes(node));
  await survivor?.isInState(/quorum\.lost/);
  for (const node of others) await node.killBoth();
  for (const node of others) {
    await node.loseDisk();
    node.start();
  }
  await cluster.isHealthy();
  await newLineage(cluster, library.lineage);
  await expectSameKeys(cluster, library.newer);
  expect((await survivor?.movedAside())?.join()).toContain('unfollowed');
});
