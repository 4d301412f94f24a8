import { onTestFinished, test } from 'vitest';
import { fileTestStore } from '../../support/shelf.ts';
import { ClusterLifecycle } from '../../support/whole-life.ts';

const cases = [
  { size: 1, tls: {} },
  { size: 5, tls: { separatePeers: true } },
];

test.each(cases)(
  'a cluster of $size goes through its whole lifecycle over TLS: $tls',
  async ({ size, tls }) => {
    const { shelf, remove } = fileTestStore();
    onTestFinished(remove);
    const life = new ClusterLifecycle(shelf, { size, tls });
    onTestFinished(() => life.cluster.destroy());
    await life.bootstraps();
    await life.adopts();
    await life.survivesKillOfEtcd();
    if (size > 1) {
      await life.replacesLostDisk('follower');
      await life.replacesLostDisk('leader');
      await life.replacesLostNode();
    }
    await life.survivesLossOfPower();
    await life.restarts();
    await life.returnsFromTotalLoss();
  },
);
