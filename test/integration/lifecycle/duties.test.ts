import { afterAll, beforeAll, expect, test } from 'vitest';
import { signal } from '../../../src/tools/playground/processes.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { type FileTestStore, fileTestStore } from '../../support/shelf.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** No duty depends on a single process. Another node takes over what one fails to do. */
let store: FileTestStore;
let cluster: TestCluster;

beforeAll(async () => {
  store = fileTestStore();
  cluster = new TestCluster({ size: 3, flags: [...store.shelf.flags, stableLeader] });
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
});

afterAll(async () => {
  await cluster.destroy();
  store.remove();
});

test('if the leader’s e2d is dead, another node takes the snapshots and the others report it', async () => {
  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  await leader.killE2d();
  const revision = await leader.gateway.put('/app/while', 'nobody looks', 5_000);
  await store.shelf.hasSnapshot(revision);
  for (const node of others) {
    const { next, warnings } = await waitUntil(
      async () => {
        const report = await node.report();
        return /start e2d/.test(report.next) ? report : null;
      },
      { what: `${node.name} reports the missing e2d`, withinMs: 10_000 },
    );
    expect(next).toContain(`must start e2d on ${leader.name}`);
    expect(warnings.join()).toContain(`etcd on ${leader.name} is serving, but its e2d is down`);
  }
  leader.start();
  await leader.isSettled();
  await cluster.isHealthy();
});

test('if the leader cannot reach the backup store, another node takes the snapshots and warns', async () => {
  const leader = await cluster.leader();
  const otherNode = cluster.nodes.find((node) => node !== leader) ?? leader;
  await leader.killE2d();
  const unreachableStore = [
    '--s3-endpoint',
    `http://${leader.host}:1`,
    '--s3-region',
    'eu-central-1',
  ];
  leader.start('--snapshot-backup-url', 's3://backups/etcd', ...unreachableStore);
  await leader.isSettled();
  const revision = await leader.gateway.put('/app/meanwhile', 'the way is broken', 5_000);
  await store.shelf.hasSnapshot(revision);
  await expect
    .poll(async () => (await otherNode.report()).warnings.join())
    .toContain(`snapshots on ${leader.name} are failing`);
  expect(await cluster.leader()).toBe(leader);
  await leader.killE2d();
  leader.start();
  await leader.isSettled();
});

test('a hung etcd is killed and restarted with all its data', async () => {
  const node = await cluster.follower();
  const { etcdPid } = node;
  const before = await cluster.node(0).gateway.put('/app/hang', 'seen', 5_000);
  signal(etcdPid, 'SIGSTOP');
  const leader = await cluster.leader();
  const advicePattern = new RegExp(`(start|wait for( etcd on)?) ${node.name}`);
  await waitUntil(async () => advicePattern.test((await leader.report()).next), {
    what: `${leader.name} reports the unresponsive member`,
    withinMs: 10_000,
  });
  await waitUntil(() => !node.etcdPids.includes(etcdPid), {
    what: `e2d on ${node.name} kills the hung etcd`,
    withinMs: 40_000,
    explain: () => node.explain(),
  });
  const { members } = await cluster.isHealthy();
  expect(members).toHaveLength(3);
  expect((await node.gateway.status()).revision).toBeGreaterThanOrEqual(before);
  expect(await node.movedAside()).toEqual([]);
});
