import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { waitUntil } from '../../../support/wait-until.ts';

test('leftovers of a restore or restore test are removed when etcd or e2d starts, even without a backup store (S19)', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  const createLeftover = async (directory: string, file: string) => {
    await mkdir(directory);
    await writeFile(join(directory, file), 'a whole database');
  };
  const waitUntilRemoved = (directory: string) =>
    waitUntil(() => !existsSync(directory), { what: `${directory} is gone`, withinMs: 20_000 });

  const restoringDir = join(node.dataDir, 'restoring');
  await createLeftover(restoringDir, 'fetched');
  await node.killEtcd();
  await waitUntilRemoved(restoringDir);
  expect(existsSync(join(node.dataDir, 'member'))).toBe(true);

  const restoreTestDir = join(node.dataDir, 'e2d', 'proving');
  await node.killE2d();
  await createLeftover(restoreTestDir, 'content');
  node.start();
  await waitUntilRemoved(restoreTestDir);
});
