import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { expectNoMembershipChange } from '../../support/cluster-assertions.ts';
import { IsolatedNetwork } from '../../support/isolated-network.ts';
import { putKey } from '../../support/keyspace.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

const timeoutMs = 3_000;

/** The tests run in order on one cluster. */
let directory: string;
let network: IsolatedNetwork;
let cluster: TestCluster;

beforeAll(async () => {
  directory = temporaryDirectory('firewall');
  network = await IsolatedNetwork.create({ size: 4, directory });
  const flags = ['--health-check-timeout', `${timeoutMs}ms`, stableLeader];
  cluster = new TestCluster({ size: 3, flags, places: network.places.slice(0, 3) });
  for (const node of cluster.nodes) {
    // The rule for local delivery has the highest priority by default, so it must be moved down.
    ip(node, 'rule', 'add', 'priority', '100', 'lookup', 'local');
    ip(node, 'rule', 'del', 'priority', '0');
  }
  await cluster.startHealthy();
});

afterAll(async () => {
  await cluster.destroy();
  network.destroy();
});

test('S14: no stop relies on a voter that receives only small packets', async () => {
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const leader = await cluster.leader();
  const [stuck, other] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  // Offloaded packets would pass any MTU, and new connections would agree on a smaller size.
  ip(leader, 'link', 'set', 'eth0', 'gso_max_segs', '1');
  ip(stuck, 'route', 'add', leader.host, 'dev', 'eth0', 'advmss', '1460');
  ip(stuck, 'link', 'set', 'eth0', 'mtu', '1400');
  const isSafe = async () => (await other.report()).safeToStopOne.safe;
  const waiting = { withinMs: 60_000, everyMs: 500, explain: () => cluster.explain() };
  try {
    await putKey(leader.gateway, '/large', 'x'.repeat(5_000));
    const cause = `${stuck.name} has not caught up`;
    await waitUntil(async () => (await other.report()).safeToStopOne.reason.includes(cause), {
      what: 'status names the stuck voter',
      ...waiting,
    });
    expect(await isSafe()).toBe(false);
    const { code, stderr } = await other.run('defrag', `${other.name}`, '--dry-run');
    expect(stderr).toContain(`${stuck.name} is not healthy`);
    expect(code).not.toBe(0);
  } finally {
    ip(stuck, 'link', 'set', 'eth0', 'mtu', '1500');
  }
  await waitUntil(isSafe, { what: 'a stop is safe again', ...waiting });
  await cluster.isHealthy();
});

test('a lost disk is replaced while the leader’s client port is blocked', async () => {
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const firewalled = await cluster.leader();
  const lost = await cluster.follower();
  closePorts(firewalled, 2379);
  await lost.killBoth();
  await lost.loseDisk();
  lost.start();
  await lost.isInState(/standing\.voting/, 60_000);
});

test('S11: a voter is not removed if its client and gossip ports are blocked but its peer port is open', async () => {
  const before = await cluster.isHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const recorder = cluster.recorder();
  const leader = await cluster.leader();
  // The first follower was just replaced, and may still hold the membership lock.
  const firewalled = cluster.nodes.findLast((node) => node !== leader)!;
  const refusals = () => eventsOf(leader).split('still follows the leader').length - 1;
  const earlierRefusals = refusals();
  closePorts(firewalled, 2379, 7980);
  // e2d considers a removal only if a spare node is waiting.
  const [place] = network.places.slice(3);
  if (place !== undefined) cluster.addNode({ place }).start();
  // No client writes, so the Raft log is idle. Only the removal's own lock write can show that the
  // member still follows.
  await waitUntil(() => refusals() > earlierRefusals, {
    what: 'the removal is refused',
    withinMs: 40_000,
    explain: () => cluster.explain(),
  });
  await recorder.hasLooked();
  expectNoMembershipChange(before, recorder);
});

/** Drops all incoming TCP and UDP packets for these ports of a node, until the test ends. */
function closePorts(node: TestNode, ...ports: readonly number[]): void {
  for (const port of ports) {
    for (const protocol of ['tcp', 'udp']) {
      const packets = ['iif', 'eth0', 'ipproto', protocol, 'dport', String(port)];
      ip(node, 'rule', 'add', 'priority', '1', ...packets, 'blackhole');
      onTestFinished(() => ip(node, 'rule', 'del', 'priority', '1'));
    }
  }
}

function ip({ host }: TestNode, ...args: readonly string[]): void {
  const place = network.places.find((one) => one.host === host);
  const [command = '', ...prefix] = place?.commandPrefix ?? [];
  execFileSync(command, [...prefix, 'ip', ...args]);
}

function eventsOf({ eventsDir }: TestNode): string {
  return readdirSync(eventsDir)
    .map((file) => readFileSync(join(eventsDir, file), 'utf8'))
    .join('');
}
