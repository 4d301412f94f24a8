import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('a snapshot that was restored without the TLS flags starts with them', async () => {
  const cluster = new TestCluster({ size: 1, tls: {} });
  onTestFinished(() => cluster.destroy());
  const node = cluster.node(0);
  await cluster.startHealthy();
  await node.isSettled();
  await node.gateway.put('/app', 'saved');
  const file = join(cluster.directory, 'etcd.db');
  const tls = cluster.tls?.flagsFor(node.host) ?? [];
  expect(await node.run('snapshot', 'save', '--output', file, ...tls)).toMatchObject({ code: 0 });

  // Without --host, a single node without TLS is restored for 127.0.0.1.
  for (const host of [['--host', node.host], []]) {
    await node.gateway.put('/app', 'later');
    await node.stop();
    const restore = await node.run('snapshot', 'restore', file, '--name', 'n1', ...host, '--yes');
    expect(restore, restore.stderr).toMatchObject({ code: 0 });
    node.start();
    await cluster.isHealthy();
    await node.isSettled();
    await waitUntil(
      async () => (await node.gateway.members()).members[0]?.peerUrls.join() === node.peerUrl,
      { what: 'the member is listed with https', withinMs: 60_000, explain: () => node.explain() },
    );
    expect(await node.gateway.list('/app')).toMatchObject([{ value: 'saved' }]);
  }
  await node.stop();
  await cluster.startHealthy();
});
