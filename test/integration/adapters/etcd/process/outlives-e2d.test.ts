import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { adoptEtcd } from '../../../../../src/adapters/etcd/process/adopt.ts';
import { type LaunchOptions, launchEtcd } from '../../../../../src/adapters/etcd/process/launch.ts';
import { pidFilePath, readPidFile } from '../../../../../src/adapters/etcd/process/pid-file.ts';
import type { RunningEtcd } from '../../../../../src/adapters/etcd/process/running-etcd.ts';
import { isRunning, killAndWait } from '../../../../../src/tools/playground/processes.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { EtcdSandbox, get, launchOptions, putAndGet, waitUntilServing } from './real-etcd.ts';

let sandbox: EtcdSandbox;
const launchers: ChildProcess[] = [];

beforeEach(() => {
  sandbox = new EtcdSandbox();
});
afterEach(async () => {
  for (const launcher of launchers.splice(0)) launcher.kill('SIGKILL');
  await sandbox.clear();
});

/** Launches etcd from a separate process, as e2d does. */
async function launchFromChildProcess(options: LaunchOptions): Promise<number> {
  const launcher = spawn(
    process.execPath,
    ['--import', 'tsx', join(import.meta.dirname, 'launcher.ts'), JSON.stringify(options)],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  launchers.push(launcher);
  const output = await new Promise<string>((done) => {
    launcher.stdout?.once('data', (chunk: Buffer) => done(chunk.toString()));
  });
  expect(Number(output)).toBeGreaterThan(1);
  return launcher.pid ?? 0;
}

async function expectAdopted(options: LaunchOptions): Promise<RunningEtcd> {
  const adoption = await adoptEtcd(options);
  if (adoption.kind !== 'adopted') throw new Error(`${adoption.kind}: ${adoption.reason}`);
  return adoption.etcd;
}

test('etcd keeps serving after kill -9 of its launcher, and the next one adopts and stops it', async () => {
  const options = await launchOptions(sandbox);
  const launcherPid = await launchFromChildProcess(options);
  await waitUntilServing(options.clientUrl);
  expect(putAndGet(options.clientUrl, 'key', 'before')).toBe('before');
  await killAndWait(launcherPid);
  expect(putAndGet(options.clientUrl, 'key', 'after')).toBe('after');

  const etcd = await expectAdopted(options);
  expect(etcd.adopted).toBe(true);
  expect(sandbox.etcdPids()).toEqual([etcd.pid]);
  // etcd leads its own session, so the session ID (field 6 of stat) equals its process ID.
  const stat = readFileSync(`/proc/${etcd.pid}/stat`, 'utf8');
  expect(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[3]).toBe(String(etcd.pid));

  const exit = await etcd.stop({ graceMs: 20_000 });
  expect(exit).toMatchObject({ code: null, requested: true, reason: { kind: 'stopped' } });
  expect(isRunning(etcd.pid)).toBe(false);
  expect(await readPidFile(sandbox.stateDir)).toBeNull();
  expect(await adoptEtcd(options)).toMatchObject({ kind: 'not-running' });
});

test('the death of an adopted etcd is detected', async () => {
  const options = await launchOptions(sandbox);
  const launcherPid = await launchFromChildProcess(options);
  await waitUntilServing(options.clientUrl);
  await killAndWait(launcherPid);
  const etcd = await expectAdopted(options);
  process.kill(etcd.pid, 'SIGKILL');
  expect((await etcd.exited).reason.kind).toBe('killed');
});

test('an etcd without a pid file is found and adopted', async () => {
  const options = await launchOptions(sandbox);
  await killAndWait(await launchFromChildProcess(options));
  await waitUntilServing(options.clientUrl);
  const written = await readPidFile(sandbox.stateDir);
  rmSync(pidFilePath(sandbox.stateDir));
  const etcd = await expectAdopted(options);
  expect(written).toMatchObject({ pid: etcd.pid, startTime: etcd.record.startTime });
  expect(await readPidFile(sandbox.stateDir)).toMatchObject({
    pid: etcd.pid,
    clientUrl: options.clientUrl,
  });
  await etcd.stop({ graceMs: 20_000 });
});

test('a released etcd keeps running and can be adopted again', async () => {
  const options = await launchOptions(sandbox);
  const first = await launchEtcd(options);
  await waitUntilServing(options.clientUrl);
  first.release();
  const second = await expectAdopted(options);
  expect(second.pid).toBe(first.pid);
  expect(get(options.clientUrl, 'ready')).toBe('yes');
  expect((await second.stop({ graceMs: 20_000 })).reason.kind).toBe('stopped');
});

describe('adoption', () => {
  async function withPidFile(change: (record: Record<string, unknown>) => void): Promise<void> {
    const record: Record<string, unknown> = JSON.parse(
      readFileSync(pidFilePath(sandbox.stateDir), 'utf8'),
    );
    change(record);
    writeFileSync(pidFilePath(sandbox.stateDir), JSON.stringify(record));
  }

  test('ignores a process ID that another program has reused, or that is from another boot', async () => {
    const options = await launchOptions(sandbox);
    const etcd = await launchEtcd(options);
    await waitUntilServing(options.clientUrl);
    const startTime = etcd.record.startTime;
    await killAndWait(etcd.pid);
    await etcd.exited;
    // This test process plays the other program. It is alive, but its start time or boot ID
    // differs.
    for (const wrong of [{ startTime }, { bootId: 'another-boot' }]) {
      const record = { ...etcd.record, pid: process.pid, ...wrong };
      writeFileSync(pidFilePath(sandbox.stateDir), JSON.stringify(record));
      expect(await adoptEtcd(options)).toMatchObject({
        kind: 'not-running',
        reason: `the recorded process ${process.pid} has exited`,
      });
      expect(isRunning(process.pid)).toBe(true);
    }
  });

  test('reports a conflict for an etcd with another name on our data directory, and leaves it running', async () => {
    const options = await launchOptions(sandbox);
    const etcd = await launchEtcd(options);
    await waitUntilServing(options.clientUrl);
    const adoption = await adoptEtcd({ ...options, name: 'n2' });
    expect(adoption).toMatchObject({ kind: 'conflict', pid: etcd.pid });
    expect(adoption.kind === 'conflict' && adoption.reason).toMatch(
      /under the name "n1", not "n2"/,
    );
    expect(isRunning(etcd.pid)).toBe(true);
    await etcd.stop({ graceMs: 20_000 });
  });

  test('reports a conflict for an etcd on our data directory that e2d did not launch', async () => {
    const options = await launchOptions(sandbox);
    const foreignEtcd = spawn(options.exe, options.args, { stdio: 'ignore' });
    await waitUntilServing(options.clientUrl);
    expect(await adoptEtcd(options)).toMatchObject({ kind: 'conflict', pid: foreignEtcd.pid });
    foreignEtcd.kill('SIGKILL');
  });

  test('ignores an etcd on another data directory', async () => {
    const options = await launchOptions(sandbox);
    const etcd = await launchEtcd(options);
    await waitUntilServing(options.clientUrl);
    const other = { ...options, dataDir: join(sandbox.dir, 'other') };
    expect(await adoptEtcd(other)).toMatchObject({ kind: 'not-running' });
    await etcd.stop({ graceMs: 20_000 });
  });

  test('corrects a wrong start time in the pid file from the process itself', async () => {
    const options = await launchOptions(sandbox);
    const etcd = await launchEtcd(options);
    await waitUntilServing(options.clientUrl);
    etcd.release();
    await withPidFile((record) => {
      record['startTime'] = '1';
    });
    const second = await expectAdopted(options);
    expect(second.record.startTime).toBe(etcd.record.startTime);
    await second.stop({ graceMs: 20_000 });
  });

  test('finds nothing if etcd is stopped and the pid file is corrupt', async () => {
    const options = await launchOptions(sandbox);
    const etcd = await launchEtcd(options);
    await etcd.stop({ graceMs: 20_000 });
    writeFileSync(pidFilePath(sandbox.stateDir), '{"pid": ');
    expect(await adoptEtcd(options)).toMatchObject({ kind: 'not-running' });
  });
});

test('directories and files are accessible only to their owner', async () => {
  const options = await launchOptions(sandbox);
  const etcd = await launchEtcd(options);
  await waitUntilServing(options.clientUrl);
  expect(statSync(sandbox.dataDir).mode & 0o777).toBe(0o700);
  expect(statSync(sandbox.stateDir).mode & 0o777).toBe(0o700);
  expect(statSync(pidFilePath(sandbox.stateDir)).mode & 0o777).toBe(0o600);
  expect(statSync(join(sandbox.stateDir, 'etcd.log')).mode & 0o777).toBe(0o600);
  await etcd.stop({ graceMs: 20_000 });
});

test('a paused etcd ignores SIGTERM and gets SIGKILL after the grace period', async () => {
  const options = await launchOptions(sandbox);
  const etcd = await launchEtcd(options);
  await waitUntilServing(options.clientUrl);
  process.kill(etcd.pid, 'SIGSTOP');
  const startedAt = performance.now();
  const exit = await etcd.stop({ graceMs: 500 });
  expect(exit).toMatchObject({ signal: 'SIGKILL', requested: true });
  expect(performance.now() - startedAt).toBeGreaterThanOrEqual(495);
  expect(performance.now() - startedAt).toBeLessThan(5000);
});

test('the hurry signal skips the grace period', async () => {
  const options = await launchOptions(sandbox);
  const etcd = await launchEtcd(options);
  await waitUntilServing(options.clientUrl);
  process.kill(etcd.pid, 'SIGSTOP');
  const force = new AbortController();
  const stopping = etcd.stop({ graceMs: 120_000, force: force.signal });
  force.abort();
  expect((await stopping).signal).toBe('SIGKILL');
  await waitUntil(() => !isRunning(etcd.pid), { what: 'etcd has exited', withinMs: 1000 });
});
