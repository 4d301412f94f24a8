import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { keyFromFile } from '../../../../src/cluster/backup/formats/snapshot-key.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { TestCluster } from '../../../support/cluster.ts';
import { setUpServiceIn } from '../../../support/set-up-service.ts';
import { childEnvironment } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const binary = (name: string) => join(process.env['E2D_ETCD_BIN_DIR'] ?? '', name);

/** A machine for a plain etcd, with an empty backup store. */
function plainMachine() {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  const { host, gateway } = cluster.node(0);
  const [url, store] = [`http://${host}:2379`, join(cluster.directory, 'store')];
  const options = { cwd: cluster.directory, env: childEnvironment() };
  mkdirSync(store);
  return {
    url,
    store,
    at: (name: string) => join(cluster.directory, name),
    run: (program: string, ...args: string[]) => promisify(execFile)(program, args, options),
    async startEtcd(dataDir: string) {
      const flags = [
        ...['--data-dir', dataDir, '--listen-peer-urls', `http://${host}:2380`],
        ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ];
      const etcd = spawn(binary('etcd'), flags, { ...options, stdio: 'ignore' });
      const exited = once(etcd, 'exit');
      const stop = async () => {
        etcd.kill('SIGKILL');
        await exited;
      };
      onTestFinished(stop);
      await waitUntil(() => gateway.put('/a', 'b'), { what: 'etcd serves', withinMs: 60_000 });
      return stop;
    },
    startBackup(...flags: string[]) {
      const source = ['--etcd-endpoints', url, '--snapshot-verify-interval', 'off'];
      const backup = new BackupProcess([
        ...source,
        `--snapshot-backup-url=file://${store}`,
        ...flags,
      ]);
      onTestFinished(() => backup.destroy());
      return backup;
    },
  };
}

test('S34: e2d backup with another key is unhealthy until the old one is retired', async () => {
  const { at, url, store, startEtcd, startBackup } = plainMachine();
  const source = ['--etcd-endpoints', url, `--snapshot-backup-url=file://${store}`];
  const setUp = (machine: string, ...more: string[]) =>
    setUpServiceIn(at(machine), [...source, ...more]);
  await Promise.all([startEtcd('data'), setUp('old')]);
  const [oldKey, newKey] = [at('old/backup.key'), at('new/backup.key')];
  const oldBytes = readFileSync(oldKey);
  const first = startBackup('--snapshot-encryption-key-file', oldKey);
  await first.hasStored(2);
  expect(await first.end()).toBe(0);

  await expect(setUp('new')).rejects.toThrow('backups that need the key');
  expect(existsSync(at('new'))).toBe(false);
  await setUp('copy', '--snapshot-encryption-key-file', oldKey);
  expect(readFileSync(at('copy/backup.key'))).toEqual(oldBytes);
  mkdirSync(at('new'));
  writeFileSync(newKey, Buffer.alloc(32, 1), { mode: 0o600 });
  await expect(setUp('new')).rejects.toThrow('backups that need the key');
  const [{ id: oldId }, { id: newId }] = await Promise.all([oldKey, newKey].map(keyFromFile));
  const backup = startBackup('--snapshot-encryption-key-file', newKey);
  await backup.hasStored(2);
  const call = (...args: string[]) => callE2d(...args, '--state-dir', backup.stateDir);
  const { verdicts, warnings } = await backup.report();
  expect(verdicts?.backup?.state).toBe('unhealthy');
  expect(warnings.join()).toMatch(
    new RegExp(`${newId}.*"e2d snapshot verify --retire-key ${oldId}`),
  );
  await expect.poll(() => backup.log).toContain(`key ${oldId} (configured: ${newId})`);
  expect(backup.log).not.toContain('compacted');
  expect(backup.log).toContain(`verify --state-dir ${backup.stateDir} --retire-key ${oldId}`);

  for (const wrong of ['backup.key', '0'.repeat(16)])
    expect(await call('snapshot', 'verify', '--retire-key', wrong)).toMatchObject({ exit: 2 });
  const mixed = await call('snapshot', 'verify', '--retire-key', oldId, '--restore');
  expect(mixed).toMatchObject({ exit: 2 });
  await backup.until('the key is retired', async () => {
    return (await call('snapshot', 'verify', '--retire-key', oldId)).exit === 0;
  });
  await backup.until('the backup is healthy', async () => {
    return (await backup.report()).verdicts?.backup?.state === 'up-to-date';
  });
});

test('e2d backup refuses a revision above 2^53, and stores nothing', async () => {
  const { run, url, store, startEtcd, startBackup } = plainMachine();
  const stop = await startEtcd('data');
  await run(binary('etcdctl'), '--endpoints', url, 'snapshot', 'save', 'saved.db');
  await stop();
  const bump = ['--bump-revision=1798000000000000000', '--mark-compacted'];
  await run(binary('etcdutl'), 'snapshot', 'restore', 'saved.db', '--data-dir=bumped', ...bump);
  await startEtcd('bumped');
  const backup = startBackup();
  const wait = await backup.until('status names the limit', async () => {
    const { waitingFor } = await backup.report();
    return waitingFor?.command?.includes('2^53') && waitingFor;
  });
  expect(wait.sentence).toBe('nothing is backed up, because e2d cannot start the backup');
  expect(readdirSync(store)).toEqual([]);
});
