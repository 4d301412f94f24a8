import { afterAll, beforeAll, expect, test } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let writer: ContinuousWriter;

beforeAll(async () => {
  const flags = ['--health-check-timeout', '5m', '--on-exit', 'leave', stableLeader];
  cluster = new TestCluster({ size: 3, flags });
  await cluster.startHealthy();
  for (const node of cluster.nodes) await node.isSettled();
  writer = cluster.writer();
  await writer.hasWritten(20);
});

afterAll(() => cluster.destroy());

async function memberIds(peer: TestNode): Promise<readonly string[]> {
  return (await peer.gateway.members({ linearizable: true })).members.map(({ id }) => id);
}

test('S25: a node with --on-exit leave removes its member without disrupting writes', async () => {
  const leavingNode = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leavingNode);
  const [peer = leavingNode] = others;
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  expect(await leavingNode.stop()).toMatchObject({ code: 0 });
  expect(await memberIds(peer)).toHaveLength(2);
  await cluster.isHealthy(others);
  await expectNoDisruption({ leaderChanges: 1 });
  // The node still has its old data. No operator removed it, so it rejoins as a new member.
  leavingNode.start();
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
});

test('a replaced member rejoins as a new member and has all acknowledged writes', async () => {
  const [peer, replaced] = cluster.nodes as [TestNode, TestNode];
  const before = await memberIds(peer);
  const name = replaced.name;
  const args = ['node', 'replace', name ?? '', '--yes', '--data-dir', peer.dataDir];
  const result = await runE2d(...args);
  expect(result, result.stderr).toMatchObject({ code: 0 });
  await waitUntil(
    async () => {
      const now = await memberIds(peer);
      return now.length === 3 && now.some((id) => !before.includes(id));
    },
    { what: 'a new member has joined', withinMs: 60_000, explain: () => cluster.explain() },
  );
  await cluster.isHealthy();
  await writer.assertAllAcknowledged(replaced.gateway);
});
