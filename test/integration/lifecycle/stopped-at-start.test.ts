import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { killPoints } from '../../support/samples.ts';

/** After what e2d calls a resource that nobody ended, and ends by force. */
const lingering = 'Something did not end with the node';

/** Starts the nodes at once, and stops each of them after its own time. */
async function startAndStop(cluster: TestCluster, momentsMs: readonly number[]): Promise<void> {
  onTestFinished(() => cluster.destroy());
  cluster.start();
  await Promise.all(
    cluster.nodes.map(async (node, index) => {
      await pause(momentsMs[index]);
      const exit = await node.stop();
      // Until it listens for signals, the system's own way is the right one.
      expect([
        { code: 0, signal: null },
        { code: null, signal: 'SIGTERM' },
      ]).toContainEqual(exit);
      expect(node.etcdPids, `stopped after ${momentsMs[index]} ms: ${node.log}`).toEqual([]);
      expect(node.log).not.toContain(lingering);
    }),
  );
}

test('a node that is told to stop while it starts leaves nothing running', async () => {
  // Where in the start a moment falls is drawn by the load of the machine.
  const momentsMs = killPoints(Array.from({ length: 10 }, (_, index) => 300 + index * 150));
  const lone = new TestCluster({ size: 1 });
  while (lone.nodes.length < momentsMs.length) lone.addNode();
  await startAndStop(lone, momentsMs);
});

test('S16: nor does one that waits for an address, and had left its etcd running', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  await node.isSettled();
  await node.killE2d();
  const from = node.log.length;
  node.start('--gossip-addr', '192.0.2.1:7980');
  await node.hasLogged(/Waiting for what the configuration names/, 20_000, from);
  expect(await node.stop()).toEqual({ code: 0, signal: null });
  expect(node.etcdPids).toEqual([]);
});

test('nor do three, each at a moment of its own; and then they form one cluster', async () => {
  const cluster = new TestCluster({ size: 3 });
  await startAndStop(cluster, [400, 700, 1_000]);
  await cluster.startHealthy();
});

test('a call on a share that hangs does not keep the process of a node that has ended (S19)', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'e2d-hung-call-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  // To open a pipe that nobody writes to blocks as such a share does.
  const pipe = join(folder, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const hang = `import { open } from 'node:fs/promises'; open('${pipe}', 'r');`;
  const options = `NODE_OPTIONS=--import=data:text/javascript,${encodeURIComponent(hang)}`;
  const places = [{ host: new LoopbackBlock().next(), commandPrefix: ['env', options] }];
  const cluster = new TestCluster({ size: 1, places });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  expect(await cluster.node(0).stop()).toEqual({ code: null, signal: 'SIGKILL' });
  expect(cluster.node(0).log).toContain(lingering);
});
