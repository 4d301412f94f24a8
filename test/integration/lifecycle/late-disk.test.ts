import { execFileSync, spawnSync } from 'node:child_process';
import { lstatSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { mountsIn } from '../../../src/base/files/mounts.ts';
import { TestCluster } from '../../support/cluster.ts';
import { identityOf } from '../../support/recovery.ts';
import { fileTestStore } from '../../support/shelf.ts';
import type { TestNode } from '../../support/test-node.ts';

/** The tests run in order on one node. */
describe.skipIf(process.getuid?.() !== 0)('a data directory on a separate disk', () => {
  let cluster: TestCluster;
  let node: TestNode;
  let disk: string;
  let store: ReturnType<typeof fileTestStore>;

  beforeAll(async () => {
    store = fileTestStore();
    cluster = new TestCluster({ size: 1, flags: [...store.shelf.flags, '--backup-delay', 'off'] });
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
    for (const path of (await mountsIn(cluster.directory)).toReversed())
      spawnSync('umount', ['--lazy', path]);
    await cluster.destroy();
    await store.remove();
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

  test('S1: reports a mount that hides the data in use, and starts no etcd on it', async () => {
    const from = node.log.length;
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', node.dataDir]);
    await node.hasLogged(/An operator is needed: a mount at \S+ hides the data/, 20_000, from);
    // The answer comes from the marker until e2d has recreated its control socket.
    const { stdout, stderr } = await node.runWithMarkers('status', '--timeout', '20s');
    expect(stdout + stderr).toContain(`umount --lazy ${node.dataDir}`);
    await node.killEtcd();
    await node.hasLogged(/cannot check that now: a mount/, 20_000, from);
    await node.killBoth();
    node.start();
    await node.hasLogged(/A disk is missing/, 20_000, from);
    expect(readdirSync(node.dataDir)).not.toContain('member');
    unmount();
    await expectServesAgain();
  });

  test('S1: creates nothing in the empty mount point while the disk is not mounted', async () => {
    await node.killBoth();
    unmount();
    const from = node.log.length;
    node.start();
    await node.hasLogged(/A disk is missing/, 20_000, from);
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
    await node.killBoth();
    renameSync(state, join(disk, 'e2d'));
    node.start();
    await expectServesAgain();
  });

  const walFilesIn = (directory: string) =>
    readdirSync(directory, { recursive: true }).filter((name) => `${name}`.endsWith('.wal'));

  /** Restarts both processes after `change`. The log that follows is the new e2d's. */
  async function reboot(change: () => unknown, ...flags: string[]): Promise<number> {
    await node.isSettled();
    await node.killBoth();
    await change();
    const from = node.log.length;
    node.start(...flags);
    return from;
  }

  async function expectValue(value: string): Promise<void> {
    await cluster.isHealthy();
    expect(await node.gateway.list('key')).toMatchObject([{ value }]);
  }

  /** Saves a snapshot, writes, and rolls that write back. */
  async function rollBack(): Promise<void> {
    await node.isSettled();
    const saved = await node.run('snapshot', 'save', '--json');
    expect(saved.code, saved.stderr).toBe(0);
    await node.gateway.put('key', 'discarded');
    const { lineage } = await identityOf(node);
    const confirmation = ['--yes', '--lineage', lineage ?? ''];
    const { record } = JSON.parse(saved.stdout);
    const restored = await node.run('restore', record.id, ...confirmation);
    expect(restored.code, restored.stdout + restored.stderr).toBe(0);
    await expectValue('kept');
  }

  test('--wal-dir moves the WAL to a mount point, waits for it, and moves it back', async () => {
    const [walDisk, walDir] = [join(cluster.directory, 'wal-disk'), join(cluster.directory, 'wal')];
    for (const directory of [walDisk, walDir]) mkdirSync(directory);
    const mountWal = () => execFileSync('mount', ['--bind', walDisk, walDir]);
    await reboot(mountWal, '--wal-dir', walDir);
    await expectServesAgain();
    expect(walFilesIn(walDisk)).toHaveLength(1);

    const from = await reboot(
      () => execFileSync('umount', ['--lazy', walDir]),
      '--wal-dir',
      walDir,
    );
    await node.hasLogged(/wal was on a disk mounted at/, 20_000, from);
    expect(readdirSync(walDir)).toEqual([]);
    mountWal();
    await expectServesAgain();

    await rollBack();
    expect(walFilesIn(walDisk), 'the new WAL, and the one moved aside').toHaveLength(2);
    await reboot(() => undefined);
    await expectValue('kept');
    expect(walFilesIn(walDisk)).toHaveLength(1);
    expect(lstatSync(join(node.dataDir, 'member/wal')).isDirectory()).toBe(true);
  });

  test('a disk that is mounted at member/wal stays there in a rollback, and serves after a reboot', async () => {
    const [walDisk, wal] = [join(cluster.directory, 'old-disk'), join(node.dataDir, 'member/wal')];
    const mountWal = () => execFileSync('mount', ['--bind', walDisk, wal]);
    await reboot(() => {
      renameSync(join(disk, 'member/wal'), walDisk);
      mkdirSync(wal);
      mountWal();
    });
    await expectValue('kept');
    await rollBack();
    expect(new Set(await mountsIn(node.dataDir))).toEqual(new Set([node.dataDir, wal]));
    await reboot(() => {
      execFileSync('umount', ['--lazy', wal]);
      mountWal();
    });
    await expectValue('kept');

    // etcd cannot create a WAL on a mount point.
    const emptyStore = join(cluster.directory, 'empty-store');
    mkdirSync(emptyStore);
    await reboot(
      async () => {
        const { lineage } = await identityOf(node);
        const reset = await node.runWithMarkers('reset', '--yes', '--lineage', lineage ?? '');
        expect(reset.code, reset.stderr).toBe(0);
      },
      '--snapshot-backup-url',
      `file://${emptyStore}`,
    );
    await cluster.isHealthy();
    await node.gateway.put('key', 'kept');
    await reboot(() => undefined);
    await expectValue('kept');
    expect(walFilesIn(walDisk)).toHaveLength(1);
  });
});
