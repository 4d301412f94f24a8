import { expect, onTestFinished, test } from 'vitest';
import { callE2d } from '../../support/call-e2d.ts';
import { TestCluster } from '../../support/cluster.ts';
import { corruptibleEntry, corruptValue } from '../../support/spoiled-data.ts';
import { staysTrue, waitUntil } from '../../support/wait-until.ts';

/**
 * Cuts the power of three nodes, corrupts the data of one, and restarts it with a second node. The
 * third stays down. It is either up to date or so far behind that it will receive the leader's
 * database.
 */
async function restartWithCorruptMember({ isThirdBehind }: { readonly isThirdBehind: boolean }) {
  // Before its first Raft snapshot, etcd knows no peers to compare its data with.
  const flags = ['--etcd-extra-args=--snapshot-count=20'];
  const cluster = new TestCluster({ size: 3, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const [odd, second, third] = cluster.nodes;
  if (!odd || !second || !third) throw new Error('there are not three nodes');
  await odd.gateway.put(corruptibleEntry.key, corruptibleEntry.value, 10_000);
  if (isThirdBehind) await third.stop();
  for (let count = 0; count < 50; count += 1) await odd.gateway.put('filler', `${count}`, 10_000);
  const running = isThirdBehind ? [odd, second] : cluster.nodes;
  // A member that has answered a linearizable read is up to date.
  await Promise.all(running.map(({ gateway }) => gateway.list('filler')));
  await Promise.all(running.map((node) => node.killBoth()));
  await corruptValue(odd);
  odd.start();
  await waitUntil(async () => (await odd.report()).etcd.pid !== null, {
    what: 'etcd runs on the corrupt member',
    withinMs: 20_000,
  });
  second.start();
  const writer = cluster.writer();
  await writer.hasWritten(10, 30_000);
  return { cluster, writer, odd, second, third };
}

test('S2: after a power loss on all nodes, a member with corrupt data is replaced automatically', async () => {
  const { cluster, writer, odd, third } = await restartWithCorruptMember({ isThirdBehind: false });
  // The third node sees that it differs from the corrupt member before it hears from any other.
  third.start();
  await waitUntil(async () => (await odd.movedAside()).length === 1, {
    what: 'the corrupt data is moved aside',
    withinMs: 90_000,
    explain: () => cluster.explain(),
  });
  await cluster.isHealthy();
  for (const { gateway } of cluster.nodes) {
    await writer.assertAllAcknowledged(gateway);
    const [found] = await gateway.list(corruptibleEntry.key);
    expect(found?.value).toBe(corruptibleEntry.value);
  }
});

test('S2: a corrupt leader and its copy do not outvote the healthy member', async () => {
  const { odd, second, third } = await restartWithCorruptMember({ isThirdBehind: true });
  const transferLeadership = async () =>
    (await callE2d('switchover', '--to', odd.name ?? '', '--data-dir', odd.dataDir)).exit === 0;
  await waitUntil(transferLeadership, {
    what: 'the corrupt member is the leader',
    withinMs: 30_000,
  });
  third.start();
  const warningPattern = /but n3 may have copied the leader's data/;
  await second.hasLogged(warningPattern, 90_000);
  expect((await callE2d('etcd', 'check', '--data-dir', odd.dataDir)).out).toMatch(warningPattern);
  for (const node of [third, second]) await node.stop();
  third.start();
  await third.isSettled();
  const { length } = second.log;
  second.start();
  await second.hasLogged(warningPattern, 90_000, length);
  // S38: the copy has restarted, so only its sender can tell this command.
  expect((await callE2d('etcd', 'check', '--data-dir', odd.dataDir)).out).toMatch(warningPattern);
  await staysTrue(async () => expect(await second.movedAside()).toEqual([]), { forMs: 5_000 });
});
