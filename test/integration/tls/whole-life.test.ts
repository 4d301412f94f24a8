import { onTestFinished, test } from 'vitest';
import type { TestClusterOptions } from '../../support/cluster.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { ClusterLifecycle } from '../../support/whole-life.ts';

function newLife(options: TestClusterOptions) {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const life = new ClusterLifecycle(shelf, options);
  onTestFinished(() => life.cluster.destroy());
  return { life, shelf };
}

test('a single node with TLS and its commands never need the advertised address', async () => {
  const { life, shelf } = newLife({ size: 1, tls: {}, behindNat: true });
  await life.bootstraps();
  await life.adopts();
  await life.runs('cluster', 'show');
  await life.authStatus();
  await life.runs('db', 'tables');
  await life.runs('snapshot', 'save', ...shelf.access);
  await life.survivesKillOfEtcd();
  await life.survivesLossOfPower();
  await life.restarts();
  await life.returnsFromTotalLoss();
});

// company-setup.test.ts takes a cluster with TLS through the other kinds of loss.
test('five nodes with a separate peer CA survive kills, a lost disk and a restart', async () => {
  // None of these stages waits for a snapshot.
  const flags = ['--snapshot-interval', '20s'];
  const { life } = newLife({ size: 5, tls: { separatePeers: true }, flags });
  await life.bootstraps();
  await life.adopts();
  await life.survivesKillOfEtcd();
  await life.replacesLostDisk('follower');
  await life.restarts();
});
