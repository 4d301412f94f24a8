import { afterAll, beforeAll, expect, test } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { expectEqualData, expectNothingLost } from '../../support/cluster-assertions.ts';
import type { ContinuousWriter } from '../../support/continuous-writer.ts';
import { watchForDisruption } from '../../support/disruption.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let first: TestNode;
let writer: ContinuousWriter;

beforeAll(async () => {
  cluster = new TestCluster({ size: 1, flags: ['--health-check-timeout', '5m', stableLeader] });
  first = cluster.node(0);
  await cluster.startHealthy();
  await first.isSettled();
  const flags = ['--bootstrap-addrs', `${first.host}:7980`];
  const others = [1, 2, 3, 4].map(() => cluster.addNode({ size: 3, flags }));
  writer = cluster.writer();
  await writer.hasWritten(20);
  for (const node of others) node.start();
});

afterAll(() => cluster.destroy());

function runClusterCommand(...args: readonly string[]) {
  return runE2d('cluster', ...args, '--data-dir', first.dataDir);
}

/** Returns the nodes that are members according to a linearizable read. */
async function memberNodes(): Promise<readonly TestNode[]> {
  const listMembers = () =>
    Promise.any(cluster.nodes.map((node) => node.gateway.members({ linearizable: true })));
  // No member answers during an election.
  const { members } = await waitUntil(listMembers, { what: 'a member answers', withinMs: 30_000 });
  return cluster.nodes.filter((node) =>
    members.some(({ peerUrls }) => peerUrls.includes(node.peerUrl)),
  );
}

/** With `keep`, the request comes from a machine without a node, like the Helm chart's hook. */
async function resizeTo(size: number, keep?: readonly TestNode[]): Promise<void> {
  const args = ['set', '--size', String(size), '--yes', '--wait'];
  const result = await (keep?.[0] === undefined
    ? runClusterCommand(...args)
    : runE2d(
        ...['cluster', ...args, '--keep', keep.map(({ name }) => name).join()],
        ...['--host', keep[0].host, '--data-dir', `${first.dataDir}.none`],
      ));
  expect(result, result.stderr).toMatchObject({ code: 0 });
  const nodes = await memberNodes();
  expect(nodes).toHaveLength(size);
  if (keep !== undefined) expect(nodes).toEqual(keep);
  await cluster.isHealthy(nodes);
  for (const node of nodes) await writer.assertAllAcknowledged(node.gateway);
  await expectEqualData(nodes);
}

test('S25: a single node grows and shrinks to each requested size while a client writes', async () => {
  const recorder = cluster.recorder();
  const { stdout } = await runClusterCommand('set', '--size', '3', '--dry-run');
  expect(stdout).toMatch(/^The cluster has 1 member \(tolerates 0 failures\)\.\n {2}1\. /);
  const sizes = [3, 5, 3, 1];
  await resizeTo(3);
  await resizeTo(5);
  // e2d itself would never choose the leader.
  const leader = await cluster.leader();
  await resizeTo(3, cluster.nodes.filter((node) => node !== leader).slice(0, 3));
  await resizeTo(1);
  await recorder.hasLooked();
  await recorder.stop();
  expect(recorder.clusterIds.size).toBe(1);
  expect(recorder.mostLearners).toBe(1);
  const showResult = await runClusterCommand('show');
  const names = (await memberNodes()).map(({ name }) => name).toSorted();
  const count = names.length === 1 ? '1 member' : `${names.length} members`;
  expect(names).toHaveLength(sizes.at(-1) ?? 0);
  expect(showResult.stdout).toContain(
    `The cluster should have ${count}, and has ${names.length}: ${names.join(', ')}.\n`,
  );
  expect(showResult.stdout.match(/; completed /g)).toHaveLength(sizes.length);
});

test('S25: a leader that is asked to leave transfers leadership, and can be allowed to return', async () => {
  await resizeTo(3);
  const leavingNode = await cluster.leader();
  const expectNoDisruption = await watchForDisruption(cluster, writer);
  const left = await runE2d('node', 'leave', '--yes', '--wait', '--data-dir', leavingNode.dataDir);
  expect(left, left.stderr).toMatchObject({ code: 0 });
  await waitUntil(async () => (await memberNodes()).length === 3, {
    what: 'another node has replaced the member that left',
    withinMs: 30_000,
    explain: () => cluster.explain(),
  });
  const members = await memberNodes();
  expect(members).not.toContain(leavingNode);
  await cluster.isHealthy(members);
  await expectNoDisruption({ leaderChanges: 1 });
  await leavingNode.hasLogged(/his node was asked to leave the cluster/, 20_000);
  const returned = await members[0]?.run('node', 'return', leavingNode.name ?? '');
  expect(returned, returned?.stderr).toMatchObject({ code: 0 });
});

test('another node completes a resize after the leader’s e2d is killed', async () => {
  await resizeTo(3);
  const killed = await cluster.leader();
  expect(await runClusterCommand('set', '--size', '5', '--yes')).toMatchObject({ code: 0 });
  await killed.killE2d();
  await waitUntil(async () => (await memberNodes()).length === 5, {
    what: 'the cluster has five members',
    withinMs: 60_000,
    explain: () => cluster.explain(),
  });
  killed.start();
  const witnesses = { writer, recorder: cluster.recorder() };
  await expectNothingLost(cluster, witnesses);
});
