import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupProcess } from '../../test/support/backup-process.ts';
import { awaitBackup } from './backup-watch.ts';
import { plainEtcd } from './plain-etcd.ts';
import type { Daemon, Side } from './side.ts';
import { startProxies, startStore } from './surroundings.ts';
import { clientFlags, runLong } from './traced-e2d.ts';

/** Plain etcd, and an `e2d backup` that is 10 ms from it and 50 ms from the backup store. */
export async function backedUpEtcd(seed: string): Promise<Side> {
  const { watch, ...plain } = plainEtcd(seed);
  const urls = plain.members.map(({ gateway }) => `https://${gateway.endpoint}`);
  const [proxies, store] = await Promise.all([startProxies(10, urls), startStore(50)]);
  const exported = join(tmpdir(), 'exported.db');
  let backup: BackupProcess | null = null;
  const kill = () => backup?.signal('SIGKILL');
  process.on('exit', kill);
  const snapshotCommand = (...args: readonly string[]) =>
    runLong(store.e2d, 'snapshot', ...args, '--state-dir', backup?.stateDir ?? '');
  const side: Side = {
    ...plain,
    daemons: () => (backup === null ? [] : [daemonOf(backup)]),
    async start() {
      await plain.start();
      const tls = clientFlags(plain.client);
      backup = new BackupProcess(['--etcd-endpoints', proxies.urls, ...tls], {}, store.e2d);
      await side.settle();
    },
    snapshot: () => snapshotCommand('save'),
    testRestore: () => snapshotCommand('verify', '--restore'),
    async restore() {
      await snapshotCommand('get', 'latest', '--output', exported);
      await plain.restore(exported);
    },
    settle: () => awaitBackup(side),
    async destroy() {
      process.off('exit', kill);
      await backup?.destroy();
      await Promise.all([
        plain.destroy(),
        proxies.stop(),
        store.stop(),
        rm(exported, { force: true }),
      ]);
    },
  };
  return side;
}

function daemonOf(backup: BackupProcess): Daemon {
  return { pid: backup.pid, log: () => backup.log, report: () => backup.report() };
}
