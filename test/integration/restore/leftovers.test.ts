import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

test('leftovers of a restore or restore test are removed when etcd or e2d starts, even without a backup store (S19)', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  const node = cluster.node(0);
  const leave = async (folder: string, file: string) => {
    await mkdir(folder);
    await writeFile(join(folder, file), 'a whole database');
  };
  const isGone = (folder: string) =>
    waitUntil(() => !existsSync(folder), { what: `${folder} is gone`, withinMs: 20_000 });

  const fetched = join(node.dataDir, 'restoring');
  await leave(fetched, 'fetched');
  await node.killEtcd();
  await isGone(fetched);
  expect(existsSync(join(node.dataDir, 'member'))).toBe(true);

  const proving = join(node.dataDir, 'e2d', 'proving');
  await node.killE2d();
  await leave(proving, 'content');
  node.start();
  await isGone(proving);
});
