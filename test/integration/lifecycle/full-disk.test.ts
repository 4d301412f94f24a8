import { execFileSync } from 'node:child_process';
import { createWriteStream, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { expect, onTestFinished, test } from 'vitest';
import { readMachineMarker, writeMachineMarker } from '../../../src/cluster/disk/machine-marker.ts';
import { TestCluster } from '../../support/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const rootTest = process.getuid?.() === 0 ? test : test.skip;

rootTest(
  'a node that finds its disk full when it starts waits, reports it, and continues once there is space',
  async () => {
    const cluster = new TestCluster({ size: 1 });
    onTestFinished(() => cluster.destroy());
    const node = cluster.node(0);
    mkdirSync(node.dataDir, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=200m,nr_inodes=500', 'tmpfs', node.dataDir]);
    onTestFinished(() => {
      node.destroy();
      execFileSync('umount', ['--lazy', node.dataDir]);
    });
    const ballast = join(node.dataDir, 'member.ballast');
    /** Writes until no block is free. */
    const fill = async () => {
      const file = createWriteStream(ballast);
      const isFull = finished(file).catch((error) => error.code);
      while (!file.destroyed) await new Promise((done) => file.write(Buffer.alloc(65_536), done));
      expect(await isFull).toBe('ENOSPC');
    };

    await fill();
    node.start();
    await node.hasLogged(/no space left on device.* This node waits/, 20_000);
    rmSync(ballast);
    await cluster.isHealthy();
    await node.isSettled();

    await node.killBoth();
    await fill();
    const from = node.log.length;
    node.start();
    await node.hasLogged(/no space left on device/, 20_000, from);
    // The log line can come before e2d listens on its socket.
    const warnings = async () => (await node.report()).warnings.join();
    await expect.poll(warnings).toMatch(/no space/);
    rmSync(ballast);
    await cluster.isHealthy();

    mkdirSync(ballast);
    let files = 0;
    const useAllInodes = () => {
      for (;;) writeFileSync(join(ballast, `${files++}`), '');
    };
    await node.isSettled();
    expect(useAllInodes).toThrow(/ENOSPC/);
    await expect.poll(warnings).toMatch(/run out of inodes/);
    await node.killBoth();
    expect(useAllInodes).toThrow(/ENOSPC/);
    expect((await node.run('status')).stderr).toMatch(/run out of inodes/);
    const restartedAt = node.log.length;
    node.start();
    await node.hasLogged(/run out of inodes/, 20_000, restartedAt);
    rmSync(ballast, { recursive: true });
    await cluster.isHealthy();
    await expect.poll(warnings).not.toMatch(/(^|,)the disk of/);
  },
);

test.skipIf(process.getuid?.() !== 0)(
  'S2: the log index is recorded even on a full disk',
  async () => {
    const directory = temporaryDirectory('full-mark');
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', directory]);
    onTestFinished(() => {
      execFileSync('umount', ['--lazy', directory]);
    });
    const location = { dataDir: '/nowhere/data', env: { STATE_DIRECTORY: directory } };
    const reached = (index: number) => ({ reach: { memberId: '3', clusterId: '5', index } });
    await writeMachineMarker(location, reached(100_000));
    expect(() => writeFileSync(join(directory, 'ballast'), Buffer.alloc(65_536))).toThrow(/ENOSPC/);
    await writeMachineMarker(location, reached(9));
    expect((await readMachineMarker(location))?.reach?.index).toBe(9);
    await writeMachineMarker(location, reached(123_456));
    expect((await readMachineMarker(location))?.reach?.index).toBe(123_456);
  },
);

test.skipIf(process.getuid?.() !== 0)(
  'S2: the log index is recorded elsewhere if that disk is full or read-only',
  async () => {
    const directory = temporaryDirectory('closed-mark');
    const [disk, fallbackDir] = [join(directory, 'disk'), join(directory, 'deputy')];
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', disk]);
    onTestFinished(() => {
      execFileSync('umount', ['--lazy', disk]);
    });
    const location = {
      dataDir: '/nowhere/data',
      env: { STATE_DIRECTORY: disk, XDG_STATE_HOME: fallbackDir },
    };
    const reached = async (index: number) => {
      const path = await writeMachineMarker(location, {
        reach: { memberId: '3', clusterId: '5', index },
      });
      expect((await readMachineMarker(location))?.reach?.index).toBe(index);
      return path;
    };
    const ballast = join(disk, 'ballast');
    expect(() => writeFileSync(ballast, Buffer.alloc(70_000))).toThrow(/ENOSPC/);
    expect(await reached(7)).toContain(fallbackDir);
    rmSync(ballast);
    expect(await reached(8)).toContain(disk);
    execFileSync('mount', ['-o', 'remount,ro', disk]);
    expect(await reached(9)).toContain(fallbackDir);
    execFileSync('mount', ['-o', 'remount,rw', disk]);
    expect(await reached(10)).toContain(disk);
    expect(readdirSync(join(fallbackDir, 'e2d'))).toEqual([]);
  },
);
