import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { EtcdProcess, waitUntilEtcdHealthy } from '../../support/etcd-launcher.ts';

test('S13: the peer URL of a manually started etcd is corrected, and other nodes join it', async () => {
  const cluster = new TestCluster({ size: 3 });
  onTestFinished(() => cluster.destroy());
  const first = cluster.node(0);
  const urls = { clientUrl: `http://${first.host}:2379`, peerUrl: `http://${first.host}:22380` };
  const manualEtcd = new EtcdProcess(cluster.directory, 'n1', urls);
  manualEtcd.start('new', `n1=${urls.peerUrl}`, ['--data-dir', first.dataDir]);
  await waitUntilEtcdHealthy(manualEtcd);
  await manualEtcd.kill();
  cluster.start();
  const { members } = await cluster.isHealthy();
  expect(members.flatMap(({ peerUrls }) => peerUrls)).toContain(first.peerUrl);
});
