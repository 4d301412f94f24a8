import { afterAll, beforeAll, expect, test } from 'vitest';
import { noElectionMs, stableLeader, TestCluster } from '../../support/cluster.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let writer: ContinuousWriter;

beforeAll(async () => {
  const flags = ['--health-check-timeout', '5m', '--on-exit', 'leave', stableLeader];
  cluster = new TestCluster({ size: 3, flags });
  await cluster.startHealthy();
  writer = cluster.writer();
  await writer.hasWritten(20);
});

afterAll(() => cluster.destroy());

async function memberIds(asked: TestNode): Promise<readonly string[]> {
  return (await asked.gateway.members({ linearizable: true })).members.map(({ id }) => id);
}

test('S25: a node with --on-exit leave removes its member without disrupting writes', async () => {
  const leaver = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leaver);
  const [asked = leaver] = others;
  const from = performance.now();
  expect(await leaver.stop()).toMatchObject({ code: 0 });
  expect(await memberIds(asked)).toHaveLength(2);
  await cluster.isHealthy(others);
  expect(writer.longestGapMs(from)).toBeLessThan(noElectionMs);
  // The node still has its old data. No operator removed it, so it rejoins as a new member.
  leaver.start();
  await cluster.isHealthy();
  for (const node of cluster.nodes) await writer.assertAllAcknowledged(node.gateway);
});

test('a replaced member rejoins as a new member and has all acknowledged writes', async () => {
  const [asked, replaced] = cluster.nodes as [TestNode, TestNode];
  const before = await memberIds(asked);
  const name = replaced.name;
  const words = ['node', 'replace', name ?? '', '--yes', '--data-dir', asked.dataDir];
  const order = await runE2d(...words);
  expect(order, order.stderr).toMatchObject({ code: 0 });
  await waitUntil(
    async () => {
      const now = await memberIds(asked);
      return now.length === 3 && now.some((id) => !before.includes(id));
    },
    { what: 'a new member has joined', withinMs: 60_000, explain: () => cluster.explain() },
  );
  await cluster.isHealthy();
  await writer.assertAllAcknowledged(replaced.gateway);
});
