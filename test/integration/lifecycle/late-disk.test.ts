import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';

/** Each test goes on where the one before has left the node. */
describe.skipIf(process.getuid?.() !== 0)('a data dir on a disk of its own', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let disk: string;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 1 });
    node = cluster.node(0);
    disk = join(cluster.folder, 'disk');
    mkdirSync(disk);
    mkdirSync(node.dataDir);
    mount();
    await cluster.startHealthy();
    await node.gateway.put('key', 'kept');
    await node.isSettled();
  });

  afterAll(async () => {
    node.destroy();
    while (spawnSync('umount', ['--lazy', node.dataDir]).status === 0);
    await cluster.destroy();
  });

  const mount = () => execFileSync('mount', ['--bind', disk, node.dataDir]);
  const unmount = () => execFileSync('umount', ['--lazy', node.dataDir]);

  async function servesAgain(): Promise<void> {
    await cluster.isHealthy();
    expect(await node.gateway.list('key')).toMatchObject([{ value: 'kept' }]);
    expect(await node.movedAside()).toEqual([]);
    await node.isSettled();
  }

  test('turns read-only while etcd dies: etcd runs again once it can be written to', async () => {
    const { e2dPid } = node;
    execFileSync('mount', ['-o', 'bind,ro', node.dataDir, node.dataDir]);
    await node.killEtcd();
    await node.hasLogged(/read-only/i, 20_000);
    unmount();
    await servesAgain();
    expect(node.e2dPid).toBe(e2dPid);
  });

  test('S1: is mounted after e2d starts: nothing is begun in the bare mount point', async () => {
    await node.killBoth();
    unmount();
    node.start();
    await node.hasLogged(/A disk is missing/, 20_000);
    expect(readdirSync(node.dataDir)).toEqual([]);
    mount();
    await servesAgain();
  });

  test('S1: and neither when only the data is there, and e2d’s state elsewhere', async () => {
    await node.killBoth();
    const state = join(cluster.folder, 'state');
    renameSync(join(disk, 'e2d'), state);
    unmount();
    const from = node.log.length;
    node.start('--state-dir', state);
    await node.hasLogged(/nothing is mounted there now/, 20_000, from);
    expect(readdirSync(node.dataDir)).toEqual([]);
    mount();
    await cluster.isHealthy();
    expect(await node.gateway.list('key')).toMatchObject([{ value: 'kept' }]);
  });
});
