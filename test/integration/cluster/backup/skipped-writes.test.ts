import { afterAll, beforeAll, expect, test } from 'vitest';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import { damageValue } from '../../../support/damage-value.ts';
import { clientPairs, putKey } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { skipWrites } from '../../../support/skip-writes.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { hasFeatureGates, runsEtcd34 } from '../../../support/tested-etcd.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { longTimeoutEndpoint } from './change-log/patient-endpoint.ts';

/** With a short Raft log, a new member gets the leader's database. etcd 3.4 cannot shorten it. */
const shortLog = runsEtcd34
  ? ''
  : ` --snapshot-count=10 --${hasFeatureGates ? '' : 'experimental-'}snapshot-catchup-entries=5`;
const flags = [
  ...['--backup-delay', '1s', '--snapshot-interval', '2s', '--snapshot-verify-interval', 'off'],
  ...['--health-check-timeout', '5m', '--max-removals-per-hour', '9', stableLeader + shortLog],
];

let store: ReturnType<typeof fileTestStore>;
let cluster: TestCluster;

beforeAll(async () => {
  store = fileTestStore();
  cluster = new TestCluster({ size: 3, flags: [...store.shelf.access, ...flags] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
});

afterAll(async () => {
  await cluster.destroy();
  store.remove();
});

const etcdOn = ({ endpoint }: TestNode) => longTimeoutEndpoint(`http://${endpoint}`);
const healthOn = async (node: TestNode) => (await node.report()).snapshots?.health;
const keysOn = async (node: TestNode) => Object.fromEntries(await clientPairs(node.endpoint));
const numbered = (name: string, length: number) =>
  Array.from({ length }, (_, at) => `${name} ${at}`);

function until<T>(what: string, read: () => Promise<T>) {
  return waitUntil(read, { what, withinMs: 120_000, explain: () => cluster.explain() });
}

async function succeeds(node: TestNode, ...args: string[]): Promise<void> {
  const { code, stdout, stderr } = await node.run(...args);
  expect(code, stdout + stderr).toBe(0);
}

/** Returns once the backup has verified these keys. */
async function backUp(keys: readonly string[], value = 'written'): Promise<void> {
  const { gateway } = await cluster.leader();
  let revision = 0;
  for (const key of keys) revision = await putKey(gateway, key, value);
  await until(`revision ${revision} is verified`, async () => {
    const health = await healthOn(await cluster.backupWriter());
    return (health?.verifiedRevision ?? 0) >= revision;
  });
}

/** Returns the nodes with the writer first, and the leader before the last, which is neither. */
async function byRole(): Promise<readonly [TestNode, TestNode, TestNode]> {
  const roles = [await cluster.backupWriter(), await cluster.leader(), ...cluster.nodes];
  return [...new Set(roles)] as [TestNode, TestNode, TestNode];
}

async function skipFiveWrites(node: TestNode, name: string): Promise<void> {
  const { gateway } = await cluster.leader();
  await skipWrites(node, numbered(name, 5), (key) => putKey(gateway, key, 'written'));
  await cluster.isHealthy();
  expect(Object.keys(await keysOn(node)).join()).not.toContain(name);
}

async function expectNamed({ name }: TestNode): Promise<void> {
  for (const node of cluster.nodes) {
    const isNamed = async () => (await healthOn(node))?.damagedMembers?.join() === name;
    await until(`${node.name} names ${name}`, isNamed);
    expect((await healthOn(node))?.isDisputed).toBeUndefined();
    expect(node.log + (await node.report()).warnings.join()).not.toContain('was reverted');
  }
  expect((await cluster.node(0).run('status', '--check')).code).not.toBe(0);
}

async function replace(damaged: TestNode, intact: TestNode): Promise<void> {
  await succeeds(intact, 'node', 'replace', `${damaged.name}`, '--yes', '--wait');
  await cluster.isHealthy();
  await until('no member is named', async () => !(await healthOn(intact))?.damagedMembers);
  expect(await keysOn(damaged)).toEqual(await keysOn(intact));
}

/** Makes the damaged member the leader, and has a node join with an empty disk. */
async function joinUnder(damaged: TestNode, joining: TestNode): Promise<void> {
  const leader = etcdOn(await cluster.leader());
  const { memberId } = await damaged.gateway.status();
  await leader.moveLeader(memberId).finally(leader.close);
  await joining.killBoth();
  await joining.loseDisk();
  joining.start();
  await cluster.isHealthy(cluster.nodes, 120_000);
  // It proves nothing if the new member has only replayed the Raft log.
  const sent = `etcd_network_snapshot_send_success{To="${(await joining.gateway.status()).memberId}"}`;
  const metrics = cluster.nodes.map(async ({ endpoint }) =>
    (await fetch(`http://${endpoint}/metrics`)).text(),
  );
  expect((await Promise.all(metrics)).join().includes(sent)).toBe(!runsEtcd34);
}

test('S38: no busy, lagging, compacting or defragmenting member is accused', async () => {
  await backUp(['first']);
  const [writer, other, lagging] = await byRole();
  const load = cluster.writer([writer, other], 5);
  const [etcd, ...others] = [writer, other, lagging].map(etcdOn);
  if (etcd === undefined) expect.unreachable();
  const compact = async () => etcd.compact((await etcd.status()).revision);
  const readAgeMs = async () => (await writer.report()).snapshots?.storeReadMs ?? 0;
  // The writer looks at the members after each read of the backup store.
  for (const endpoint of [etcd, ...others]) {
    lagging.freeze();
    await load.hasWritten(100).finally(() => lagging.thaw());
    await compact();
    const saved = succeeds(other, 'snapshot', 'save');
    await Promise.all([saved, endpoint.defragment(), load.hasWritten(20).then(compact)]);
    const ageMs = await readAgeMs();
    await until('the writer has read the backup store', async () => (await readAgeMs()) < ageMs);
  }
  await load.stop();
  for (const endpoint of [etcd, ...others]) endpoint.close();
  await backUp(['after the load']);
  const objects = [...(await store.shelf.objects()).keys()];
  expect(objects.filter((key) => key.includes('e2d.verdicts'))).toEqual([]);
  for (const node of cluster.nodes) {
    expect((await healthOn(node))?.isDisputed).toBeUndefined();
    expect(node.log + (await node.report()).warnings.join()).not.toMatch(/S38|was reverted/);
  }
}, 300_000);

test('S38: a follower that has skipped writes is named', async () => {
  const [writer, , damaged] = await byRole();
  await skipFiveWrites(damaged, 'skipped');
  await backUp(numbered('later', 6));
  await expectNamed(damaged);
  await replace(damaged, writer);
}, 300_000);

test('S38: a new member does not copy a leader that has skipped writes', async () => {
  const [writer, joining, damaged] = await byRole();
  await skipFiveWrites(damaged, 'missed');
  await backUp(numbered('afterwards', 20));
  await joinUnder(damaged, joining);
  expect(await keysOn(joining)).toEqual(await keysOn(writer));
  await expectNamed(damaged);
  await replace(damaged, writer);
}, 300_000);

test('S38: a new member does not copy a leader whose damage nothing else shows', async () => {
  await backUp(['balance'], '1000 euros');
  await backUp(numbered('last', 20));
  const [, joining, damaged] = await byRole();
  await damageValue(damaged.dataDir, '1000 euros', '9000 euros');
  await joinUnder(damaged, joining);
  expect(await keysOn(joining)).toMatchObject({ balance: '1000 euros' });
  await expectNamed(damaged);
}, 300_000);
