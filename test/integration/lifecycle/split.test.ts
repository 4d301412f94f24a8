import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Remedy } from '../../../machines/remedy.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { awaitRemedies } from '../../support/remedies.ts';
import type { TestNode } from '../../support/test-node.ts';

/** Each test continues with the healthy cluster that the previous one has left. */
describe('S33: two clusters with one gossip label', () => {
  const flags = ['--gossip-label', 'release', stableLeader];
  const cluster = new TestCluster({ size: 3, isDiscovered: true, flags });
  const [first, second, third] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const others = [second, third];
  const seeds = ['--bootstrap-addrs', cluster.nodes.map(({ host }) => `${host}:7980`).join()];

  const start = (node: TestNode, ...more: string[]) =>
    node.start('--http-addr', `${node.host}:7982`, ...more);

  /** Returns the routes at which a node tells a load balancer to send it clients. */
  async function readyRoutes({ host }: TestNode): Promise<string[]> {
    const ask = (route: string) =>
      fetch(`http://${host}:7982${route}`).then(
        ({ ok }) => (ok ? [route] : []),
        () => [],
      );
    return (await Promise.all(['/member', '/readyz'].map(ask))).flat();
  }
  const ready = ['/member', '/readyz'];
  const readiness = () => Promise.all(cluster.nodes.map(readyRoutes));

  /** A route fails if etcd takes a second to answer, so the ready node is polled. */
  async function expectOnlyFirstServes(): Promise<void> {
    expect(await Promise.all(others.map(readyRoutes))).toEqual([[], []]);
    await expect.poll(readiness).toEqual([ready, [], []]);
    expect(others.flatMap(({ etcdPids }) => etcdPids)).toEqual([]);
  }

  /** A pod keeps its marker files on its data volume. */
  async function loseVolume(node: TestNode): Promise<void> {
    await node.loseDisk();
    await rm(join(node.dataDir, '..', 'machine'), { recursive: true, force: true });
  }

  /** Creates a new cluster on the first node, and starts the old volumes of the others. */
  async function growFromEmptyVolume(): Promise<void> {
    await loseVolume(first);
    start(first, '-n', '1');
    await first.isSettled();
    await first.gateway.put('/who', 'new');
    expect(await first.run('cluster', 'set', '--size', '3', '--yes')).toMatchObject({ code: 0 });
    for (const node of others) start(node, ...seeds);
  }

  async function follow(remedy: Remedy | undefined): Promise<void> {
    expect(remedy).toMatchObject({ args: ['reset'], offline: true });
    const nodes = cluster.nodes.filter(({ name }) => remedy?.on?.includes(name ?? ''));
    const lineages = await Promise.all(nodes.map(async (n) => (await n.report()).cluster.lineage));
    await Promise.all(nodes.map((node) => node.stop()));
    for (const [at, node] of nodes.entries()) {
      const reset = await node.runWithMarkers('reset', '--yes', '--lineage', lineages[at] ?? '');
      expect(reset, reset.stderr).toMatchObject({ code: 0 });
    }
    for (const node of nodes) start(node, ...seeds);
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    await expect.poll(readiness).toEqual([ready, ready, ready]);
    for (const node of cluster.nodes) {
      await expect.poll(async () => (await node.report()).waitingFor).toBeNull();
    }
  }

  beforeAll(async () => {
    for (const node of cluster.nodes) start(node, ...seeds);
    await cluster.isHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  });

  afterAll(() => cluster.destroy());

  test('old volumes do not revive their cluster next to the one that serves, even while it restarts', async () => {
    await first.gateway.put('/who', 'old');
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    await growFromEmptyVolume();
    await awaitRemedies(second, 'awaitingOperator', /same gossip label/);
    await awaitRemedies(third, 'awaitingOperator', /same gossip label/);
    const [, keepOld] = await awaitRemedies(first, 'running', /n2 and n3/);
    await expectOnlyFirstServes();
    expect(await second.movedAside()).toEqual([]);

    await first.stop();
    start(first, '-n', '1');
    await first.isSettled();
    await awaitRemedies(first, 'running', /n2 and n3/);
    await expectOnlyFirstServes();

    await Promise.all(cluster.nodes.map((node) => node.stop()));
    for (const node of others) start(node, ...seeds);
    start(first, '-n', '1');
    for (const node of others) await awaitRemedies(node, 'awaitingOperator', /same gossip label/);
    await expectOnlyFirstServes();

    await follow(keepOld);
    expect(await first.gateway.list('/who')).toMatchObject([{ value: 'old' }]);
  });

  test('S28: members that left a cluster which no longer exists name a remedy', async () => {
    const shrink = ['--size', '1', '--keep', 'n1', '--yes', '--wait'];
    expect(await first.run('cluster', 'set', ...shrink)).toMatchObject({ code: 0 });
    await Promise.all(cluster.nodes.map((node) => node.stop()));
    await growFromEmptyVolume();
    await awaitRemedies(third, 'awaitingOperator', /same gossip label/);
    const [keepServing] = await awaitRemedies(second, 'awaitingOperator', /n2 and n3/);
    await follow(keepServing);
    expect(await third.gateway.list('/who')).toMatchObject([{ value: 'new' }]);
  });

  test('a single node that took a member’s address is not ready, also after a restart', async () => {
    await first.gateway.put('/who', 'original');
    await first.stop();
    await loseVolume(first);
    // If the others reached it before it has created its cluster, it would join theirs.
    for (const node of others) node.freeze();
    // It knows no other address, and its member list shows nothing wrong.
    start(first, '-n', '1');
    await first.isSettled().finally(() => {
      for (const node of others) node.thaw();
    });
    await awaitRemedies(first, 'running', /same gossip label/);
    // Until their next probe, the frozen nodes may see no quorum, and advise to keep the first.
    await expect.poll(readiness).toEqual([[], ready, ready]);
    const [keepServing] = await awaitRemedies(second, 'running', /same gossip label/);
    expect(await readyRoutes(first)).toEqual([]);
    expect(keepServing?.text).toContain('with -n 3 and --bootstrap-addrs');
    const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
    expect((await first.run('status', '--check')).code).toBe(3);
    expect(first.log).toContain('"news":"cluster.split"');

    await Promise.all([first.killE2d(), second.killE2d()]);
    start(first, '-n', '1');
    start(second, ...seeds);
    const seen = new Set<string>();
    const isBack = async () => {
      for (const route of await readyRoutes(first)) seen.add(route);
      const { etcd, split } = await first.report();
      return etcd.state === 'healthy' && split !== undefined;
    };
    await expect.poll(isBack, { interval: 20 }).toBe(true);
    await expect.poll(readiness).toEqual([[], ready, ready]);
    expect([...seen]).toEqual([]);
    expect(cluster.nodes.map(({ etcdPid }) => etcdPid)).toEqual(pids);

    await follow(keepServing);
    expect(await first.gateway.list('/who')).toMatchObject([{ value: 'original' }]);
  });
});

test('a single node with a label still starts if its gossip port is in use', async () => {
  const cluster = new TestCluster({ size: 1, flags: ['--gossip-label', 'release'] });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  const server = createServer().listen(7980, node.host);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  await cluster.startHealthy();
  expect((await node.report()).warnings.join()).toContain('cannot detect a split');
});
