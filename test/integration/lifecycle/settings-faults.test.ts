import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { expectNothingLost, type Witnesses } from '../../support/cluster-assertions.ts';
import type { TestNode } from '../../support/test-node.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let witnesses: Witnesses;

beforeAll(async () => {
  cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '5m'] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await witnesses.writer.hasWritten(20);
});

afterAll(() => cluster.destroy());

/** Waits until every etcd runs with this flag, then checks that no write was lost. */
async function allRunWith(flag: string, nodes: readonly TestNode[] = cluster.nodes) {
  const isSo = async () => {
    const lines = nodes.map((node) => readFile(`/proc/${node.etcdPid}/cmdline`, 'utf8'));
    return (await Promise.all(lines)).every((line) => line.includes(`${flag}\0`));
  };
  const what = `every etcd runs with ${flag}`;
  await waitUntil(isSo, { what, withinMs: 90_000, explain: () => cluster.explain() });
  await expectNothingLost(cluster, witnesses, nodes);
}

test('S14: settings requested while a member is down are applied after it returns', async () => {
  const away = await cluster.follower();
  const asked = await cluster.leader();
  await away.killBoth();
  const pids = () => cluster.nodes.map((node) => node.etcdPids);
  const before = pids();
  const set = await asked.run('cluster', 'set', '--etcd', 'max-txn-ops=200', '--yes');
  expect(set, set.stderr).toMatchObject({ code: 0 });
  await staysTrue(() => expect(pids()).toEqual(before), { forMs: 4_000 });
  away.start();
  await allRunWith('--max-txn-ops=200');
});

test('a second operator is told about the first request, whose command then fails with the reason', async () => {
  const [ann, ben] = cluster.nodes as [TestNode, TestNode];
  const words = ['cluster', 'set', '--yes', '--etcd'];
  const first = ann.run(...words, 'max-txn-ops=300', '--wait');
  await waitUntil(
    async () => (await ben.run('cluster', 'show')).stdout.includes('max-txn-ops=300; in progress'),
    { what: 'the first request is in progress', withinMs: 30_000 },
  );
  const second = await ben.run(...words, 'max-txn-ops=400', '--wait');
  expect(second, second.stderr).toMatchObject({ code: 0 });
  expect(second.stdout).toMatch(
    /In progress: etcd with max-txn-ops=300 \(requested by \S+ at \S+\)\./,
  );
  const { code, stderr } = await first;
  expect(code).toBe(1);
  expect(stderr).toContain(
    'replaced yours: it asks for etcd with max-txn-ops=400 instead of etcd with max-txn-ops=300.',
  );
  await allRunWith('--max-txn-ops=400');
});

test('of two concurrent size requests, exactly one takes effect', async () => {
  const flags = ['--bootstrap-addrs', `${cluster.node(0).host}:7980`];
  const others = [1, 2].map(() => cluster.addNode({ size: 5, flags }));
  for (const node of others) node.start();
  const [ann, ben] = cluster.nodes as [TestNode, TestNode];
  const order = (asked: TestNode, size: number) =>
    asked.run('cluster', 'set', '--size', String(size), '--yes', '--wait');
  const orders = await Promise.all([order(ann, 5), order(ben, 1)]);
  const ended = orders.filter(({ code }) => code !== 0);
  const shown = JSON.parse((await ben.run('cluster', 'show', '--json')).stdout);
  expect([1, 5]).toContain(shown.requiredSize);
  expect(shown.members).toHaveLength(shown.requiredSize);
  expect(ended).toHaveLength(1);
  // The loser is refused if both read the old size first, and is overruled otherwise.
  const lost = 6 - shown.requiredSize;
  const refused = 'The desired state of the cluster changed after this preview was made';
  const overruled = `replaced yours: it asks for ${shown.requiredSize} members instead of ${lost}`;
  expect(ended[0]?.stderr).toMatch(new RegExp(`(${refused}|${overruled})\\.`));
});

test('settings requested while a node joins also apply to that node', async () => {
  const [asked] = cluster.nodes as [TestNode];
  const order = (...words: readonly string[]) => asked.run('cluster', 'set', '--yes', ...words);
  expect(await order('--size', '5')).toMatchObject({ code: 0 });
  const hasLearner = async () => {
    const { members } = await asked.gateway.members({ linearizable: true });
    return members.some(({ learner }) => learner) || members.length === 5;
  };
  await waitUntil(hasLearner, { what: 'a node joins', withinMs: 60_000, everyMs: 20 });
  expect(await order('--etcd', 'max-txn-ops=500')).toMatchObject({ code: 0 });
  await cluster.isHealthy(cluster.nodes, 120_000);
  await allRunWith('--max-txn-ops=500');
});
