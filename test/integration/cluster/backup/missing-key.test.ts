import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('S34: a node with the key takes over, and without one the backup stops', async () => {
  const { shelf, remove } = fileTestStore();
  const flags = [...shelf.access, '--backup-delay', '1s', stableLeader];
  const cluster = new TestCluster({
    size: 3,
    flags: [...flags, '--snapshot-verify-interval', 'off'],
  });
  onTestFinished(() => cluster.destroy().finally(remove));
  const keyFile = join(cluster.directory, 'backup.key');
  writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });

  const plainSnapshots = async () =>
    (await shelf.restorable()).filter(({ encryptionKeyId }) => !encryptionKeyId);
  const until = (what: string, check: () => Promise<unknown>) =>
    waitUntil(check, { what, withinMs: 60_000, explain: () => cluster.explain() });
  const restart = async (node: TestNode, ...extraFlags: string[]) => {
    await node.killE2d();
    node.start(...extraFlags);
  };
  const writeAndAwaitBackup = async (...nodes: TestNode[]) => {
    const revision = await cluster.node(0).gateway.put('/secret', 'value');
    for (const node of nodes) {
      await until(`${node.host} sees the write in the backup`, async () => {
        const { snapshots, verdicts } = await node.report();
        const stored = snapshots?.health?.restorableRevision ?? 0;
        return stored >= revision && verdicts?.backup?.state === 'up-to-date';
      });
    }
  };

  for (const node of cluster.nodes) node.start('--snapshot-encryption-key-file', keyFile);
  await cluster.isHealthy();
  const leader = await cluster.leader();
  await writeAndAwaitBackup(await cluster.backupWriter());
  // The node with the key is the last in the order of takeover. It starts only after the others
  // have failed, because it would keep a backup that it took over during their restart.
  const [first, last] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  await Promise.all([last.killE2d(), restart(leader), restart(first)]);
  await first.hasLogged(/rule S34/, 60_000);
  last.start('--snapshot-encryption-key-file', keyFile);
  await writeAndAwaitBackup(last, leader);

  await restart(last);
  await until('the backup is unhealthy', async () => {
    const { verdicts, warnings } = await leader.report();
    const hasRemedy = warnings.some((one) => one.includes('--snapshot-encryption=false'));
    return verdicts?.backup?.state === 'unhealthy' && hasRemedy;
  });
  await leader.gateway.put('/secret', 'etcd still serves');
  expect(await plainSnapshots()).toEqual([]);

  writeFileSync(keyFile, randomBytes(32));
  await restart(leader, '--snapshot-encryption-key-file', keyFile);
  await until('the backup continues with another key, and is unhealthy', async () => {
    const { verdicts, warnings, snapshots } = await leader.report();
    const hasRemedy = warnings.some((one) => one.includes('retire-key'));
    return snapshots?.last && verdicts?.backup?.state === 'unhealthy' && hasRemedy;
  });

  await restart(leader, '--snapshot-encryption=false');
  await writeAndAwaitBackup(leader);
  expect(await plainSnapshots()).not.toEqual([]);
});
