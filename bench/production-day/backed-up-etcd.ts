import { BackupProcess } from '../../test/support/backup-process.ts';
import type { PlainCluster, PlainMember } from '../plain-cluster.ts';
import { awaitBackup } from './backup-watch.ts';
import { plainEtcd } from './plain-etcd.ts';
import type { Daemon, Side } from './side.ts';
import { startProxies, startStore } from './surroundings.ts';
import { clientFlags, runLong } from './traced-e2d.ts';

/** Plain etcd, and an `e2d backup` that is 10 ms from it and 50 ms from the backup store. */
export async function backedUpEtcd(seed: string): Promise<Side> {
  const { watch, cluster, ...plain } = plainEtcd(seed);
  const urls = plain.members.map(({ gateway }) => `https://${gateway.endpoint}`);
  const [proxies, store] = await Promise.all([startProxies(10, urls), startStore(50)]);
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
      const lineage = (await backup?.report())?.cluster.lineage ?? '';
      await restoreUnmanaged(cluster, store.e2d, lineage);
    },
    settle: () => awaitBackup(side),
    async destroy() {
      process.off('exit', kill);
      await backup?.destroy();
      await Promise.all([plain.destroy(), proxies.stop(), store.stop()]);
    },
  };
  return side;
}

/** Follows the runbook: the first member prints the command that the others then run. */
async function restoreUnmanaged(
  cluster: PlainCluster,
  e2d: readonly string[],
  lineage: string,
): Promise<void> {
  const restoreOn = ({ name, dataDir }: PlainMember, args: readonly string[]) =>
    runLong(e2d, ...args, '--name', name, '--data-dir', dataDir);
  const [first, ...others] = cluster.nodes;
  const command = ['restore', 'latest', '--unmanaged', '--yes', '--lineage', lineage];
  const { stdout, stderr } = await restoreOn(first!, command);
  const printed = /(?<=^ {2}e2d )restore .*/m.exec(stdout + stderr)?.[0];
  if (printed === undefined) throw new Error(`The restore printed no command: ${stdout}${stderr}`);
  await Promise.all(others.map((member) => restoreOn(member, printed.split(' '))));
  cluster.start();
  await cluster.isHealthy(100);
}

function daemonOf(backup: BackupProcess): Daemon {
  return { pid: backup.pid, log: () => backup.log, report: () => backup.report() };
}
