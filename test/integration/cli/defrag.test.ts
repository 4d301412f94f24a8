import { afterAll, beforeAll, expect, test } from 'vitest';
import { createEndpointPool } from '../../../src/adapters/etcd/client/endpoint-pool.ts';
import { loadEtcd3 } from '../../../src/adapters/etcd/client/load-etcd3.ts';
import { callE2d, callE2dJson } from '../../support/call-e2d.ts';
import { stableLeader, TestCluster } from '../../support/cluster.ts';
import { fragment } from '../../support/fragment.ts';
import { waitUntil } from '../../support/wait-until.ts';

let cluster: TestCluster;
let flags: readonly string[];

beforeAll(async () => {
  await loadEtcd3();
  cluster = new TestCluster({ size: 3, flags: ['--defrag-max-stall', 'off', stableLeader] });
  await cluster.startHealthy();
  flags = ['--data-dir', cluster.node(0).dataDir];
  const endpoints = createEndpointPool();
  const leader = endpoints.at(`http://${(await cluster.leader()).endpoint}`);
  await fragment(leader, 30);
  // Each member compacts in the background, and counts the pages as free only after a later write.
  const isFragmentedEverywhere = async () => {
    await leader.put('/later', 'write', { timeoutMs: 10_000 });
    const statuses = await Promise.all(
      cluster.nodes.map(({ endpoint }) => endpoints.at(`http://${endpoint}`).status()),
    );
    return statuses.every((one) => one.dbSizeBytes - one.dbSizeInUseBytes > 25_000_000);
  };
  await waitUntil(isFragmentedEverywhere, {
    what: 'every member has space to reclaim',
    withinMs: 60_000,
  });
  endpoints.close();
  const knowsPeerDiskSpace = async () =>
    (await cluster.node(0).report()).peers.filter((peer) => peer.diskFreeBytes).length === 2;
  await waitUntil(knowsPeerDiskSpace, {
    what: 'n1 knows the free disk space of its peers',
    withinMs: 60_000,
  });
});
afterAll(() => cluster.destroy());

test('shows the reclaimable space, asks for confirmation, and defragments one member at a time', async () => {
  const dryRun = await callE2d('defrag', '--dry-run', ...flags);
  expect(dryRun).toMatchObject({ exit: 0, err: '' });
  expect(dryRun.out).toMatch(/^MEMBER +DATABASE +IN USE +RECLAIMABLE +EST\. STALL\n(n\d .*\n){3}$/);

  const unconfirmed = await callE2d('defrag', ...flags);
  expect(unconfirmed).toMatchObject({ exit: 2 });
  expect(unconfirmed.err).toContain('e2d defrag');

  await callE2d('cluster', 'pause', '--for', '1m', '--why', 'a test', ...flags);
  const paused = await callE2d('defrag', '--yes', ...flags);
  expect(paused).toMatchObject({ exit: 1 });
  expect(paused.err).toMatch(/the cluster is paused by .*\n.*e2d cluster resume/);
  expect(await callE2d('defrag', '--dry-run', ...flags)).toMatchObject({
    exit: 1,
    err: paused.err,
  });
  await callE2d('cluster', 'resume', ...flags);

  const leader = await cluster.leader();
  const writer = cluster.writer();
  const { out, err, exit } = await callE2d('defrag', '--yes', ...flags);
  expect({ err, exit }).toEqual({ err: '', exit: 0 });
  const done = [
    ...out.matchAll(/^Defragmented (n\d) in \S+: from \d+\.\d MiB to [\d.]+ [KM]iB\.$/gm),
  ];
  expect(done).toHaveLength(3);
  expect(done[2]?.[1]).toBe(leader.name);
  expect(out).toMatch(/\nDone\.\n$/);
  await writer.hasWritten(20);
  for (const { gateway } of cluster.nodes) await writer.assertAllAcknowledged(gateway);
});

test('skips members with little reclaimable space unless one is named', async () => {
  expect(await callE2dJson('defrag', '--yes', ...flags)).toMatchObject({ done: [] });
  const { done } = await callE2dJson('defrag', 'n2', '--yes', ...flags);
  expect(done).toMatchObject([{ name: 'n2' }]);
  const unknown = await callE2d('defrag', 'n9', ...flags);
  expect(unknown).toMatchObject({ exit: 2 });
  expect(unknown.err).toContain('no member "n9"');
});
