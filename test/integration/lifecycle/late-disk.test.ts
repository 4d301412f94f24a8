import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import type { TestNode } from '../../support/test-node.ts';

/** The tests run in order on one node. */
describe.skipIf(process.getuid?.() !== 0)('a data directory on a separate disk', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let disk: string;

  beforeAll(async () => {
    cluster = new TestCluster({ size: 1 });
    node = cluster.node(0);
    disk = join(cluster.directory, 'disk');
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

  async function expectServesAgain(): Promise<void> {
    await cluster.isHealthy();
    expect(await node.gateway.list('key')).toMatchObject([{ value: 'kept' }]);
    expect(await node.movedAside()).toEqual([]);
    await node.isSettled();
  }

  test('restarts etcd once a read-only disk is writable again', async () => {
    const { e2dPid } = node;
    execFileSync('mount', ['-o', 'bind,ro', node.dataDir, node.dataDir]);
    await node.killEtcd();
    await node.hasLogged(/read-only/i, 20_000);
    unmount();
    await expectServesAgain();
    expect(node.e2dPid).toBe(e2dPid);
  });

  test('S1: creates nothing in the empty mount point while the disk is not mounted', async () => {
    await node.killBoth();
    unmount();
    node.start();
    await node.hasLogged(/A disk is missing/, 20_000);
    expect(readdirSync(node.dataDir)).toEqual([]);
    mount();
    await expectServesAgain();
  });

  test('S1: also waits for the mount if the state directory is elsewhere', async () => {
    await node.killBoth();
    const state = join(cluster.directory, 'state');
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
