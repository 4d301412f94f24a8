import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { clientOf } from '../../../../bench/digest-database.ts';
import { kubernetesValue } from '../../../../bench/kubernetes-values.ts';
import { restoreWithEtcdutl, serve, writePodSnapshot } from '../../../../bench/pod-snapshot.ts';
import { keyAt, keyCountOf } from '../../../../bench/production-day/database.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { type EtcdProcess, emptyEtcdCluster } from '../../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { childEnvironment, testedRuntime } from '../../../support/test-node.ts';

const megabytes = 110;
const transactions = 50;
const putsPerTransaction = 100;

/**
 * The other fault tests turn off one of V8's optimizing compilers, and their data is too small for
 * the other. Optimized code has behaved differently: Node.js 24 rejected a `DataView` in `readSync`.
 */
test(`backs up, exports and restores ${megabytes} MB on a Node.js without options`, async () => {
  const runtime = `${execFileSync(testedRuntime, ['--print', 'process.execPath'])}`.trim();
  const main = resolve(import.meta.dirname, '../../../../dist/src/cli/main.js');
  const directory = temporaryDirectory('stock-node');
  const at = (name: string) => join(directory, name);
  mkdirSync(at('store'));
  writeFileSync(at('key'), randomBytes(32), { mode: 0o600 });
  const variables = {
    NODE_OPTIONS: '',
    E2D_SNAPSHOT_BACKUP_URL: `file://${at('store')}`,
    E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: at('key'),
    E2D_SNAPSHOT_VERIFY_INTERVAL: 'off',
  };
  const e2d = (...args: readonly string[]) =>
    promisify(execFile)(runtime, [main, ...args], { env: { ...childEnvironment(), ...variables } });
  const cluster = await emptyEtcdCluster();
  onTestFinished(() => cluster.stop());

  const original = await cluster.addBlank();
  await writePodSnapshot(directory, megabytes);
  await restoreWithEtcdutl(at('plain.db'), original);
  await serve(original);
  const flags = ['--etcd-endpoints', original.clientUrl];
  const backup = new BackupProcess(flags, variables, [runtime, main]);
  onTestFinished(() => backup.destroy());
  await backup.hasStored(1);
  await backup.hasStored(await overwritePods(original));
  expect(await backup.end()).toBe(0);
  const expected = await sampleOf(original);
  expect(expected.count).toBe(keyCountOf(megabytes));

  const fromExport = await cluster.addBlank();
  await e2d('snapshot', 'get', 'latest', '--output', at('export.db'));
  await restoreWithEtcdutl(at('export.db'), fromExport);
  await serve(fromExport);
  expect(await sampleOf(fromExport)).toEqual(expected);

  const restored = await cluster.addBlank();
  const { host, hostname } = new URL(restored.peerUrl);
  const { stdout } = await e2d(
    ...['snapshot', 'restore', 'latest', '--yes', '--json', '--name', restored.name],
    ...['--data-dir', restored.dataDir, '--host', hostname, '--peer-addr', host],
  );
  const lastRevision = 1 + keyCountOf(megabytes) + transactions;
  expect(stdout).toMatch(new RegExp(`"verifiedRevision": ?${lastRevision}\\b`));
  await serve(restored);
  expect(await sampleOf(restored)).toEqual(expected);
});

/** Returns the last revision. */
async function overwritePods({ clientUrl }: EtcdProcess): Promise<number> {
  const client = clientOf(clientUrl);
  onTestFinished(() => client.close());
  let [index, revision] = [0, 0];
  const put = () => {
    index += 7;
    return { request_put: { key: Buffer.from(keyAt(index)), value: kubernetesValue(-index) } };
  };
  for (let done = 0; done < transactions; done += 1) {
    const success = Array.from({ length: putsPerTransaction }, put);
    revision = Number((await client.kv.txn({ success })).header.revision);
  }
  return revision;
}

/** Counts all Pods, and reads one namespace, whose keys are spread over the whole database. */
async function sampleOf({ clientUrl }: EtcdProcess) {
  const client = clientOf(clientUrl);
  onTestFinished(() => client.close());
  const { kvs } = await client.getAll().prefix('/registry/pods/team-1/').exec();
  return { count: await client.getAll().prefix('/registry/').count(), kvs };
}
