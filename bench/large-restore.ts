/**
 * Measures `snapshot restore latest` from an encrypted backup in a directory, with values of 1.8 kB.
 * The reference is `etcdutl snapshot restore` of the plain snapshot, without the later writes. Both
 * sides are timed until etcd serves. Also compares e2d's estimate with that time.
 * `--megabytes N` sets the size of the snapshot (default 400), and `--revisions N` the length of the
 * log (default 175 for each MB). `--directory DIR` keeps the backup for later runs, and `--prepare`
 * only creates it.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { restoreDurationMs } from '../machines/backup/restore-time.ts';
import { type EtcdProcess, emptyEtcdCluster } from '../test/support/etcd-launcher.ts';
import { testedE2d } from '../test/support/test-node.ts';
import { printTable, type Row, secondsOf } from './compare.ts';
import { syncDisk } from './disk.ts';
import { type LargeBackup, largeBackupIn } from './large-backup.ts';
import { restoreWithEtcdutl, serve } from './pod-snapshot.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: { megabytes: text, revisions: text, directory: text, prepare: { type: 'boolean' } },
});
const megabytes = Number(values.megabytes ?? 400);
const revisions = Number(values.revisions ?? 175 * megabytes);
const scratch = await mkdtemp(join(tmpdir(), 'e2d-bench-large-'));
const directory = resolve(values.directory ?? scratch, `${megabytes}-mb-${revisions}-revisions`);
try {
  const backup = await largeBackupIn(directory, { megabytes, revisions });
  if (!values.prepare) printTable(await measure(backup));
} finally {
  await rm(scratch, { recursive: true, force: true });
}

async function measure(backup: LargeBackup): Promise<readonly Row[]> {
  const reference = await secondsUntilServing((member) =>
    restoreWithEtcdutl(join(directory, 'plain.db'), member),
  );
  let peakMb = Number.NaN;
  const seconds = await secondsUntilServing(async (member) => {
    peakMb = await restore(member, backup);
  });
  return [
    {
      measure: `restoring ${megabytes} MB and ${revisions} revisions`,
      ...{ unit: 's', e2d: [seconds], reference: [reference], goal: 'at most 3 times' },
      met: (e2d, plain) => e2d <= 3 * plain,
    },
    {
      measure: "e2d's peak memory",
      ...{ unit: 'MB', e2d: [peakMb], reference: null, goal: 'under 400 MB' },
      met: (e2d) => e2d < 400,
    },
    {
      measure: 'estimated against real time',
      e2d: [restoreDurationMs(backup.work, null) / 1_000],
      ...{ unit: 's', reference: [seconds], goal: 'within a factor of 2' },
      met: (estimated, real) => estimated <= 2 * real && real <= 2 * estimated,
    },
  ];
}

/** Returns the peak memory in MB, and prints the time of each step. */
async function restore(member: EtcdProcess, { lastRevision }: LargeBackup): Promise<number> {
  const [node = '', ...main] = testedE2d;
  const env = {
    ...process.env,
    E2D_SNAPSHOT_BACKUP_URL: `file://${directory}/store`,
    E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: join(directory, 'key'),
    E2D_DATA_DIR: member.dataDir,
    E2D_HOST: new URL(member.peerUrl).hostname,
    E2D_PEER_ADDR: new URL(member.peerUrl).host,
    STATE_DIRECTORY: await mkdtemp(join(scratch, 'state-')),
    BENCH_TRACE: join(scratch, 'trace'),
  };
  const preload = ['report-use.cjs', 'production-day/trace.cjs'].map(
    (name) => `--require=${join(import.meta.dirname, name)}`,
  );
  const args = ['snapshot', 'restore', 'latest', '--yes', '--json', '--name', member.name];
  const { stdout, stderr } = await promisify(execFile)(node, [...preload, ...main, ...args], {
    env,
  });
  if (!new RegExp(`"verifiedRevision": ?${lastRevision}\\b`).test(stdout))
    throw new Error(`The restore was not verified at revision ${lastRevision}: ${stdout}`);
  const use = stderr.trim().split('\n').at(-1) ?? '';
  console.error(`${await readFile(env.BENCH_TRACE, 'utf8')}${use}`);
  return (JSON.parse(use).peakMb * 2 ** 20) / 1e6;
}

async function secondsUntilServing(fill: (member: EtcdProcess) => Promise<unknown>) {
  const cluster = await emptyEtcdCluster();
  try {
    const member = await cluster.addBlank();
    await syncDisk();
    const restoreS = await secondsOf(() => fill(member));
    const startS = await secondsOf(() => serve(member));
    console.error(`restore: ${restoreS.toFixed(2)} s, start of etcd: ${startS.toFixed(2)} s`);
    return restoreS + startS;
  } finally {
    await cluster.stop();
  }
}
