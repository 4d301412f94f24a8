import { expect, onTestFinished, test } from 'vitest';
import { restoreTestSchema } from '../../../../src/cluster/backup/listing/snapshot-record.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { clientPairs } from '../../../support/keyspace.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { newLineage } from '../../../support/total-loss.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** With this interval, no periodic snapshot contains the test's writes. */
const hourlySnapshots = ['--snapshot-interval', '1h'];

test.each([1, 3])(
  'the last write survives when all %i nodes stop gracefully and then lose their disks',
  async (size) => {
    const { shelf, remove } = fileTestStore(hourlySnapshots);
    onTestFinished(remove);
    const cluster = new TestCluster({ size, flags: shelf.flags });
    onTestFinished(() => cluster.destroy());
    await cluster.startHealthy();
    await Promise.all(cluster.nodes.map((node) => node.isSettled()));
    const { lineage } = await shelf.hasSnapshot(0, { cluster });
    await cluster.node(0).gateway.put('/app/last', 'words');
    for (const node of cluster.nodes) expect(await node.stop()).toEqual({ code: 0, signal: null });
    await Promise.all(cluster.nodes.map((node) => node.loseDisk()));
    cluster.start();
    await cluster.isHealthy();
    await newLineage(cluster, lineage);
    expect(await clientPairs(cluster.node(0).endpoint)).toEqual([['/app/last', 'words']]);
  },
);

test('continuous backup is on by default, is restore-tested, and keeps the last write when all nodes stop', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const flags = [...shelf.access, '--snapshot-verify-interval', '2s'];
  const cluster = new TestCluster({ size: 3, flags });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  await shelf.hasSnapshot(0, { cluster });
  const leader = await cluster.leader();
  // The change log continues from the snapshot before this one.
  await callE2dJson('snapshot', 'save', ...shelf.access, '--host', leader.host);
  await leader.gateway.put('/app/first', 'proven');
  const { revision } = await leader.gateway.status();
  const isVerified = async () =>
    [...(await shelf.objects())]
      .filter(([key]) => key.includes('e2d.proof-'))
      .map(([, bytes]) => restoreTestSchema.parse(JSON.parse(String(bytes))))
      .some(
        (testResult) => testResult.outcome === 'proven' && (testResult.revision ?? 0) >= revision,
      );
  const explain = () => cluster.explain();
  await waitUntil(isVerified, {
    what: 'a restore test has verified the change',
    withinMs: 60_000,
    explain,
  });
  await leader.gateway.put('/app/last', 'words');
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  const value = await callE2d('snapshot', 'get-key', '/app/last', ...shelf.access);
  expect(value).toMatchObject({ exit: 0, out: expect.stringContaining('words') });
});
