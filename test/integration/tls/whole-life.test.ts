import { onTestFinished, test } from 'vitest';
import { fileTestStore } from '../../support/shelf.ts';
import { ClusterLifecycle } from '../../support/whole-life.ts';

// company-setup.test.ts takes a cluster of three through these stages.
test('a single node with TLS and its commands never need the advertised address', async () => {
  const { shelf, remove } = fileTestStore();
  onTestFinished(remove);
  const life = new ClusterLifecycle(shelf, { size: 1, tls: {}, behindNat: true });
  onTestFinished(() => life.cluster.destroy());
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
