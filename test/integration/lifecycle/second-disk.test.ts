import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { type ClusterMonitors, expectNothingLost } from '../../support/cluster-assertions.ts';
import type { TestNode } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let witnesses: ClusterMonitors;
/** A member's original machine, and the machine that its disk was copied to. */
let old: TestNode;
let copy: TestNode;
/** This node knows the member's new address, and was down while the other two accepted writes. */
let lagging: TestNode;
let third: TestNode;

beforeAll(async () => {
  cluster = new TestCluster({ size: 3, flags: ['--health-check-timeout', '60s'] });
  [old, lagging, third] = cluster.nodes as [TestNode, TestNode, TestNode];
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  witnesses = { writer: cluster.writer(), recorder: cluster.recorder() };
  await witnesses.writer.hasWritten(20);
  await old.killBoth();
  copy = cluster.addNode({ name: old.name });
  const filter = (path: string) => !['e2d.lock', 'e2d.sock'].includes(basename(path));
  cpSync(old.dataDir, copy.dataDir, { recursive: true, filter });
  copy.start();
  await cluster.isHealthy([copy, lagging, third]);
  await waitUntil(() => hasRecordedAddress(lagging, copy), {
    what: 'a peer has recorded the new address',
    withinMs: 20_000,
  });
  await lagging.killBoth();
  await witnesses.writer.hasWritten(50);
  await Promise.all([third.killBoth(), copy.killBoth()]);
});

beforeEach(() => Promise.all([lagging.killBoth(), old.killBoth()]));

afterAll(() => cluster.destroy());

/** Returns whether the node's machine has recorded the address of another node. */
function hasRecordedAddress(node: TestNode, { peerUrl }: TestNode): boolean {
  const directory = join(node.dataDir, '../machine');
  return readdirSync(directory).some((file) =>
    readFileSync(join(directory, file), 'utf8').includes(peerUrl),
  );
}

const waitForEtcd = (node: TestNode) =>
  waitUntil(() => node.etcdPids.length === 1, { what: 'etcd runs', withinMs: 20_000 });

test.each<[string, () => Promise<unknown>]>([
  [
    'together with another node',
    async () => {
      lagging.start();
      old.start();
    },
  ],
  [
    'after it',
    async () => {
      lagging.start();
      await waitForEtcd(lagging);
      old.start();
    },
  ],
  [
    'before it',
    async () => {
      old.start();
      await waitForEtcd(old);
      lagging.start();
    },
  ],
])('S22: the old machine of a moved member is refused when it starts %s', async (_, start) => {
  await start();
  const { waitingFor } = await old.isInState(/awaitingOperator/);
  expect(waitingFor).toMatchObject({
    rule: 'S22',
    sentence: expect.stringContaining('has moved to another address'),
  });
  expect(old.etcdPids).toEqual([]);
  const reportsCopiedDisk = async () =>
    (await lagging.report()).waitingFor?.sentence.includes(`${old.name} is up with a copied disk`);
  await waitUntil(reportsCopiedDisk, {
    what: 'the other node reports the copied disk',
    withinMs: 20_000,
  });
});

test('no write is lost once the other nodes are back', async () => {
  for (const node of [old, lagging, third]) node.start();
  await witnesses.writer.hasWritten(5, 40_000);
  await witnesses.writer.assertAllAcknowledged(lagging.gateway);
  await old.stop();
  copy.start();
  await expectNothingLost(cluster, witnesses, [copy, lagging, third]);
});
