import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { expectNoMembershipChange } from '../../support/cluster-assertions.ts';
import { runE2d, type TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;

beforeAll(async () => {
  // This flag rules out the health check timeout as a cause.
  cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '5m'] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
});

afterAll(() => cluster.destroy());

function runClusterCommand(node: TestNode, ...args: readonly string[]) {
  return runE2d('cluster', ...args, '--data-dir', node.dataDir);
}

/** Waits until the node reports the expected pause state. */
async function waitForPauseState(node: TestNode, isPaused: boolean): Promise<void> {
  await waitUntil(async () => ((await node.report()).pause !== null) === isPaused, {
    what: `${node.name} says that the cluster is ${isPaused ? '' : 'not '}paused`,
    withinMs: 40_000,
    explain: () => node.explain(),
  });
}

test('a lost disk is replaced only after the pause ends', async () => {
  const before = await cluster.isHealthy();
  const recorder = cluster.recorder();
  const lost = await cluster.follower();
  const others = cluster.nodes.filter((node) => node !== lost);
  const [peer = lost, other = lost] = others;
  expect(await runClusterCommand(peer, 'resume')).toMatchObject({
    code: 0,
    stdout: 'The cluster is not paused.\n',
  });
  const paused = await runClusterCommand(peer, 'pause', '--for', '2h', '--why', 'moving racks');
  expect(paused).toMatchObject({ code: 0, stderr: '' });
  expect(paused.stdout).toMatch(/^The cluster is paused for 2h\. /);
  for (const node of cluster.nodes) await waitForPauseState(node, true);
  const { stdout } = await runE2d('status', '--data-dir', other.dataDir);
  expect(stdout).toMatch(/^Cluster .*, paused for another 1h59m by \S+@\S+ \(moving racks\)\n/);

  await lost.killBoth();
  await lost.loseDisk();
  lost.start();
  await lost.hasLogged(/Membership change refused: the cluster is paused by/, 30_000);
  // A dead etcd is restarted even during a pause.
  const killed = other.etcdPid;
  await other.killEtcd();
  await waitUntil(
    async () => other.etcdPid !== killed && (await other.gateway.status()).leaderId !== null,
    { what: 'the etcd that was killed serves again', withinMs: 30_000 },
  );
  await recorder.hasLooked();
  expectNoMembershipChange(before, recorder);
  await recorder.stop();

  // The command must work on this node although its etcd is not running.
  const resumed = await runClusterCommand(lost, 'resume');
  expect(resumed).toMatchObject({ code: 0, stderr: '' });
  expect(resumed.stdout).toMatch(/^The pause by \S+@\S+ \(moving racks\) has ended\. /);
  const after = await cluster.isHealthy();
  expect(after.members.map(({ id }) => id)).not.toEqual(before.members.map(({ id }) => id));
  await other.hasLogged(/"news":"cluster.resumed"/, 10_000);
});

test('a short pause that replaced a longer one expires automatically', async () => {
  const [node] = cluster.nodes as [TestNode];
  await runClusterCommand(node, 'pause', '--for', '1h', '--why', 'one');
  // The pause must outlast the command's exit and the node's next check on a busy machine.
  const second = await runClusterCommand(node, 'pause', '--for', '15s', '--why', 'another');
  expect(second.stdout).toMatch(
    /This replaces the pause by \S+ \(one\), which had 59m\d+s left\.\n$/,
  );
  await waitForPauseState(node, true);
  await waitForPauseState(node, false);
});

test('the pause command reports a lack of quorum', async () => {
  const [node, ...others] = cluster.nodes as [TestNode, ...TestNode[]];
  for (const other of others) await other.killBoth();
  const refused = await runClusterCommand(node, 'pause', '--for', '1h', '--why', 'it');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toContain('cannot accept writes, because no member has quorum');
});
