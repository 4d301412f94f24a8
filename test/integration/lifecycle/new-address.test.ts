import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import {
  type ClusterMonitors,
  expectNoMembershipChange,
  expectNothingLost,
} from '../../support/cluster-assertions.ts';
import type { HealthyView } from '../../support/healthy-view.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { identityOf } from '../../support/recovery.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let nodes: readonly TestNode[];
let witnesses: ClusterMonitors;
let before: HealthyView;

beforeAll(async () => {
  cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '60s'] });
  nodes = [...cluster.nodes];
  before = await cluster.startHealthy();
  await Promise.all(nodes.map((node) => node.isSettled()));
  witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await witnesses.writer.hasWritten(20);
});

afterAll(() => cluster.destroy());

/**
 * Excludes the lock from the copy. It names a process, which looks alive to the copy only because
 * both share this machine. A temporary file may be renamed before the copy reaches it.
 */
function isCopied(missing: readonly string[]): (path: string) => boolean {
  const excluded = ['e2d.lock', 'e2d.sock', ...missing];
  return (path) => !excluded.includes(basename(path)) && !path.endsWith('.tmp');
}

test.each([
  ['was copied while its etcd ran', []],
  ['says that its etcd has exited', ['etcd.pid']],
  ['has no state directory', ['e2d']],
])('S22: a copy of a running member’s disk is not started if it %s', async (_, missing) => {
  const copy = cluster.addNode({ name: nodes[1]?.name ?? null });
  cpSync(nodes[1]?.dataDir ?? '', copy.dataDir, { recursive: true, filter: isCopied(missing) });
  copy.start();
  const { waitingFor } = await copy.isInState(/awaitingOperator/);
  expect(waitingFor).toMatchObject({ rule: 'S22', sentence: expect.stringContaining('a copy of') });
  expect(copy.etcdPids).toEqual([]);
  await copy.stop();
  await expectNothingLost(cluster, witnesses, nodes);
});

test.each([
  ['with its state directory', false],
  ['without it', true],
] as const)(
  'a member whose address has changed continues as the same member, %s',
  async (_, isStateDirLost) => {
    const [first, second, old] = nodes as [TestNode, TestNode, TestNode];
    await old.killBoth();
    if (isStateDirLost) rmSync(join(old.dataDir, 'e2d'), { recursive: true });
    await witnesses.writer.hasWritten(20);
    const moved = cluster.moved(old);
    moved.start();
    nodes = [first, second, moved];
    // Gossip may still show the old machine. In that case e2d restarts etcd once more.
    await moved.isSettled();
    await expectNothingLost(cluster, witnesses, nodes);
    expectNoMembershipChange(before, witnesses.recorder);
    expect(await moved.movedAside()).toEqual([]);
    await expect.poll(() => identityOf(moved)).not.toHaveProperty('movedFrom');
  },
);

test('two members that swap their addresses continue as the same members', async () => {
  const [first, second, third] = nodes as [TestNode, TestNode, TestNode];
  await Promise.all([second.killBoth(), third.killBoth()]);
  const moved = [
    cluster.moved(second, { place: { host: third.host } }),
    cluster.moved(third, { place: { host: second.host } }),
  ];
  for (const node of moved) node.start();
  nodes = [first, ...moved];
  await cluster.isHealthy(nodes);
  // While gossip still shows the old machine, e2d may restart etcd once more.
  await Promise.all(moved.map((node) => node.isSettled()));
  await expectNothingLost(cluster, witnesses, nodes);
  expectNoMembershipChange(before, witnesses.recorder);
  for (const node of moved) {
    const isListedHere = async () => !('movedFrom' in (await identityOf(node)));
    await waitUntil(isListedHere, {
      what: `${node.host} is listed at its new address`,
      withinMs: 20_000,
    });
    expect(await node.movedAside()).toEqual([]);
  }
  const { members } = await first.gateway.members({ linearizable: true });
  const hosts = members.flatMap(({ peerUrls }) => peerUrls.map((url) => new URL(url).hostname));
  expect(hosts.sort()).toEqual(nodes.map(({ host }) => host).sort());
});

test('members that all moved one at a time need no new bootstrap addresses', async () => {
  for (const [index, old] of nodes.entries()) {
    await old.stop();
    const moved = cluster.moved(old);
    moved.start();
    nodes = nodes.with(index, moved);
    await cluster.isHealthy(nodes);
    await moved.isSettled();
  }
  expectNoMembershipChange(before, witnesses.recorder);
  // No member is left at the addresses that these two know.
  await Promise.all([witnesses.writer.stop(), witnesses.recorder.stop()]);
  await Promise.all(nodes.map((node) => node.killBoth()));
  for (const node of nodes) node.start();
  await cluster.isHealthy(nodes);
  for (const node of nodes) {
    const seesBothPeers = async () => {
      const { peers } = await node.report();
      return peers.filter(({ liveness }) => liveness === 'alive').length === 2;
    };
    await waitUntil(seesBothPeers, {
      what: `${node.name} sees both peers in gossip`,
      withinMs: 20_000,
    });
  }
});

test('if all addresses changed, starting one node at its old address recovers the cluster', async () => {
  const [first] = nodes as [TestNode];
  await Promise.all(nodes.map((node) => node.stop()));
  const block = new LoopbackBlock();
  const places = nodes.map(() => ({ host: block.next() }));
  const flags = ['--bootstrap-addrs', places.map(({ host }) => `${host}:7980`).join()];
  const moved = nodes.map((node, index) => cluster.moved(node, { place: places[index]!, flags }));
  for (const node of moved) node.start();
  const [movedFirst, ...others] = moved as [TestNode, TestNode, TestNode];
  const namesOldAddress = async () =>
    (await movedFirst.report()).waitingFor?.command?.includes(first.host);
  await waitUntil(namesOldAddress, { what: 'the remedy names the old address', withinMs: 40_000 });
  await movedFirst.stop();
  first.start(...flags);
  await cluster.isHealthy([first, ...others]);
  await first.stop();
  movedFirst.start();
  const { members } = await cluster.isHealthy(moved);
  expect(members.map(({ id }) => id).sort()).toEqual(before.members.map(({ id }) => id).sort());
  for (const node of moved) await witnesses.writer.assertAllAcknowledged(node.gateway);
  await Promise.all(moved.map((node) => node.killBoth()));
});

test('S22: a copy of the only member’s disk is not started until the original stops', async () => {
  const single = new TestCluster({ size: 1 });
  onTestFinished(() => single.destroy());
  await single.startHealthy();
  const [original] = single.nodes as [TestNode];
  await original.isSettled();
  const copy = single.addNode({ name: original.name });
  cpSync(original.dataDir, copy.dataDir, { recursive: true, filter: isCopied(['etcd.pid']) });
  copy.start();
  const { waitingFor } = await copy.isInState(/awaitingOperator/);
  expect(waitingFor).toMatchObject({
    rule: 'S22',
    sentence: expect.stringMatching(/is a copy of member \w+, which is running at/),
  });
  expect(copy.etcdPids).toEqual([]);
  await original.killBoth();
  await single.isHealthy([copy]);
});
