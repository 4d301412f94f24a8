/**
 * Backs up one etcd with `e2d backup`, and restores it with `e2d snapshot get` and `etcdutl`.
 * README.md has the method and the options.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import { z } from 'zod';
import { BackupProcess } from '../test/support/backup-process.ts';
import { type EtcdProcess, emptyEtcdCluster } from '../test/support/etcd-launcher.ts';
import { childEnvironment, testedE2d } from '../test/support/test-node.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { printTable, type Row, secondsOf } from './compare.ts';
import { clientOf } from './digest-database.ts';
import { syncDisk } from './disk.ts';
import { kubernetesValue } from './kubernetes-values.ts';
import { withinMs } from './plain-cluster.ts';
import { restoreWithEtcdutl, serve, writePodSnapshot } from './pod-snapshot.ts';
import { peakResidentMb, threadCpuMs } from './process-use.ts';
import { keyAt, keyCountOf } from './production-day/database.ts';

const modeNames = ['defaults', 'encrypted'] as const;
const steadyRate = 200;
/** Two segments at the default delay. */
const steadyWrites = 10 * steadyRate;
const burstWriters = 64;

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '400' },
    writes: { type: 'string', default: '70000' },
    runs: { type: 'string', default: '3' },
    modes: { type: 'string', default: modeNames.join() },
    dir: { type: 'string' },
  },
});
const count = z.coerce.number().int().positive();
const { megabytes, writes, runs, modes } = z
  .object({
    megabytes: count,
    writes: count.min(steadyWrites),
    runs: count,
    modes: z.preprocess((text) => `${text}`.split(','), z.array(z.enum(modeNames))),
  })
  .parse(values);
const keyCount = keyCountOf(megabytes);
const scratch = await mkdtemp(join(tmpdir(), 'e2d-bench-export-'));
const directory = resolve(values.dir ?? scratch, `${megabytes}-mb`);
const plain = join(directory, 'plain.db');

type Mode = (typeof modeNames)[number];
type Figures = Awaited<ReturnType<typeof measure>>;

try {
  await mkdir(directory, { recursive: true });
  if (!existsSync(plain)) await writePodSnapshot(directory, megabytes);
  const gzipMb = ((await gzipBytesOf(createReadStream(plain))) + (await gzipBytesOf(log()))) / 1e6;
  const rows: Row[] = [];
  for (const mode of modes) {
    const measured: Figures[] = [];
    for (let run = 1; run <= runs; run += 1) {
      measured.push(await measure(mode));
      console.error(`${mode}, run ${run} of ${runs}: ${JSON.stringify(measured.at(-1))}`);
    }
    rows.push(...rowsOf(mode, measured, gzipMb));
  }
  printTable(rows);
} finally {
  await rm(scratch, { recursive: true, force: true });
}

async function measure(mode: Mode) {
  const [store, keyFile] = [join(directory, mode), join(directory, 'key')];
  await rm(store, { recursive: true, force: true });
  await mkdir(store);
  if (mode === 'encrypted') await writeFile(keyFile, randomBytes(32), { mode: 0o600 });
  const variables = {
    E2D_SNAPSHOT_BACKUP_URL: `file://${store}`,
    ...(mode === 'encrypted' && { E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: keyFile }),
  };
  const use = await withMember(async (member) => {
    await restoreWithEtcdutl(plain, member);
    await serve(member);
    return backUp(member, variables);
  });
  const restoreAt = (revision: number) =>
    secondsUntilServing(revision, () => exportRevision(revision, variables));
  return {
    ...use,
    storedMb: (await bytesIn(store)) / 1e6,
    withWritesS: await restoreAt(1 + keyCount + writes),
    referenceS: await secondsUntilServing(1 + keyCount, async () => plain),
    snapshotOnlyS: await restoreAt(1 + keyCount),
  };
}

async function backUp({ clientUrl }: EtcdProcess, variables: NodeJS.ProcessEnv) {
  const backup = new BackupProcess(['--etcd-endpoints', clientUrl], {
    ...variables,
    E2D_BACKUP_DELAY: undefined,
  });
  const client = clientOf(clientUrl);
  const put = (index: number) => client.kv.put(writeAt(index));
  const pid = backup.pid ?? Number.NaN;
  const peakMb = () => (peakResidentMb(pid) * 2 ** 20) / 1e6;
  try {
    await waitUntil(() => hasSnapshot(backup), {
      what: 'the first snapshot',
      withinMs,
      everyMs: 250,
    });
    const [snapshotPeakMb, cpuBeforeMs, startedAtMs] = [peakMb(), threadCpuMs(pid), Date.now()];
    let next = 0;
    for (; next < steadyWrites; next += 1) {
      await put(next);
      await pause(Math.max(0, startedAtMs + (1_000 * next) / steadyRate - Date.now()));
    }
    const cpuPercent = (100 * (threadCpuMs(pid) - cpuBeforeMs)) / (Date.now() - startedAtMs);
    const writeBurst = async () => {
      while (next < writes) await put(next++);
    };
    await Promise.all(Array.from({ length: burstWriters }, writeBurst));
    await backup.hasStored(1 + keyCount + writes);
    const use = { cpuPercent, snapshotPeakMb, peakMb: peakMb() };
    if ((await backup.end()) !== 0) throw new Error(`e2d backup failed: ${backup.log}`);
    return use;
  } finally {
    client.close();
    await backup.destroy();
  }
}

async function hasSnapshot(backup: BackupProcess): Promise<boolean> {
  const { snapshots } = await backup.report();
  return (snapshots?.health?.restorableRevision ?? 0) > 0 && snapshots?.state === 'resting';
}

function writeAt(index: number) {
  const key = Buffer.from(keyAt((index * 7_919) % keyCount));
  return { key, value: kubernetesValue(keyCount + index) };
}

/** The writes as etcd's JSON, one on each line. */
function* log(): Generator<string> {
  for (let index = 0; index < writes; index += 1) {
    const { key, value } = writeAt(index);
    const kv = {
      key: key.toString('base64'),
      ...{ create_revision: 2 + ((index * 7_919) % keyCount), mod_revision: 2 + keyCount + index },
      ...{ version: 2, value: value.toString('base64') },
    };
    yield `${JSON.stringify({ kv })}\n`;
  }
}

async function gzipBytesOf(chunks: Iterable<string> | AsyncIterable<Buffer>): Promise<number> {
  let bytes = 0;
  await pipeline(chunks, createGzip(), async (packed) => {
    for await (const chunk of packed) bytes += chunk.length;
  });
  return bytes;
}

async function bytesIn(store: string): Promise<number> {
  const names = await readdir(store, { recursive: true });
  const entries = await Promise.all(names.map((name) => stat(join(store, name))));
  return entries.reduce((sum, entry) => sum + (entry.isFile() ? entry.size : 0), 0);
}

async function exportRevision(revision: number, variables: NodeJS.ProcessEnv): Promise<string> {
  const [program = '', ...main] = testedE2d;
  const output = join(scratch, 'export.db');
  const args = ['snapshot', 'get', '--to-revision', `${revision}`, '--output', output, '--json'];
  const env = { ...childEnvironment(), ...variables };
  const { stdout } = await promisify(execFile)(program, [...main, ...args], { env });
  if (JSON.parse(stdout).verifiedRevision !== revision)
    throw new Error(`The export was not verified at revision ${revision}: ${stdout}`);
  return output;
}

function secondsUntilServing(revision: number, getFile: () => Promise<string>): Promise<number> {
  return withMember(async (member) => {
    await rm(join(scratch, 'export.db'), { force: true });
    await syncDisk();
    const seconds = await secondsOf(async () => {
      await restoreWithEtcdutl(await getFile(), member);
      await serve(member);
    });
    const client = clientOf(member.clientUrl);
    const { header } = await client.maintenance.status().finally(() => client.close());
    if (Number(header.revision) !== revision) throw new Error(`etcd is not at ${revision}.`);
    return seconds;
  });
}

async function withMember<T>(use: (member: EtcdProcess) => Promise<T>): Promise<T> {
  const cluster = await emptyEtcdCluster();
  return use(await cluster.addBlank()).finally(() => cluster.stop());
}

function rowsOf(mode: Mode, measured: readonly Figures[], gzipMb: number): readonly Row[] {
  const samples = (field: keyof Figures) => measured.map((figures) => figures[field]);
  const ratio = (measure: string, field: keyof Figures, times: number): Row => ({
    measure: `${mode}: ${measure}`,
    ...{ unit: 's', e2d: samples(field), reference: samples('referenceS') },
    goal: `at most ${times} times`,
    met: (e2d, reference) => e2d <= times * reference,
  });
  const limit = (measure: string, field: keyof Figures, most: number, unit: string): Row => ({
    measure: `${mode}: ${measure}`,
    ...{ unit, e2d: samples(field), reference: null, goal: `at most ${most} ${unit}` },
    met: (e2d) => e2d <= most,
  });
  return [
    ratio(`export and restore with ${writes} later writes`, 'withWritesS', 3),
    ratio('export and restore of the snapshot alone', 'snapshotOnlyS', 1.8),
    {
      measure: `${mode}: stored snapshot and changes (reference: gzip -6)`,
      ...{ unit: 'MB', e2d: samples('storedMb'), reference: [gzipMb], goal: 'no larger' },
      met: (e2d, reference) => e2d <= reference,
    },
    limit('peak memory of e2d backup', 'peakMb', megabytes <= 400 ? 150 : 300, 'MB'),
    limit(`CPU at ${steadyRate} writes a second`, 'cpuPercent', 6, '%'),
  ];
}
