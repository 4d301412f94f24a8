/**
 * Measures a restore and `get-key` on an encrypted change log of one busy day, in S3 at 30 ms a
 * request. Both commands are compared with themselves on the same backup store without merged objects.
 * `--segments N` sets the length of the log (default 17,280), and `--changes N` the changes in each
 * segment (default 58).
 * `--no-reference` skips the runs without merged objects, which take most of the time.
 */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { readKeysAt } from '../src/adapters/etcd/data-dir/database-keys.ts';
import { openStore } from '../src/adapters/object-stores/open-store.ts';
import { SnapshotKey } from '../src/cluster/backup/formats/snapshot-key.ts';
import { BusyLog, saveEmptySnapshot } from '../test/support/busy-backup.ts';
import { cpuTimer } from '../test/support/cpu-time.ts';
import { MemoryStore } from '../test/support/memory-store.ts';
import { startS3Server } from '../test/support/s3-server/s3-server.ts';
import { testedE2d } from '../test/support/test-node.ts';
import { parsePositive, printTable, type Row } from './compare.ts';

const segmentCount = parsePositive(process.argv, '--segments', 17_280);
const changesPerSegment = parsePositive(process.argv, '--changes', 58);
const keyCount = 20_000;
const requestMs = 30;
/** It is written only in the first segment, so a lookup has to rule out all the others. */
const oldKey = '/registry/secrets/team-1/written-once';

interface Use {
  readonly wallS: number;
  readonly cpuS: number;
  readonly etcdCpuS: number;
  readonly requests: number;
  readonly peakMb: number;
}

const measures: Readonly<Record<keyof Use, readonly [name: string, unit: string]>> = {
  wallS: ['time', 's'],
  cpuS: ['CPU of e2d', 's'],
  etcdCpuS: ['CPU of etcd', 's'],
  requests: ['requests', 'count'],
  peakMb: ['peak memory of e2d', 'MB'],
};

const local = new MemoryStore();
const directory = await mkdtemp(join(tmpdir(), 'e2d-bench-day-'));
const accessKey = { id: 'bench', secret: 'bench-secret' };
const s3 = await startS3Server({
  buckets: ['bench'],
  credentials: [{ accessKeyId: accessKey.id, secretAccessKey: accessKey.secret }],
});
const store = await openStore('s3://bench/e2d/', {
  s3: { roleSessionName: null, spacesKey: null, endpoint: s3.url, accessKey, region: 'us-east-1' },
});
try {
  const key = new SnapshotKey(randomBytes(32));
  await writeFile(join(directory, 'key'), key.bytes);
  const record = await saveEmptySnapshot(store, key);
  const log = new BusyLog(record, key);
  for (let at = 0; at < segmentCount; at += 1) {
    const first = at === 0 ? [log.put(oldKey, 'found')] : [];
    const rest = Array.from({ length: changesPerSegment }, () => log.anyChange(keyCount));
    const [name, bytes] = await log.segment([...first, ...rest]);
    await s3.write('bench', `e2d/${name}`, bytes);
    local.put(name, bytes);
  }
  reportSize();
  // Each level has the most unmerged objects just before its last merge.
  await compact(log, mergesFor(segmentCount - 1));
  const worstGetKey = await getKey();
  await compact(log, Infinity);
  const e2d = { getKey: await getKey(), restore: await restore(log) };
  const isAlone = process.argv.includes('--no-reference');
  const reference = isAlone ? null : await measureWithoutMerged(log);
  const lookupGoals = { wallS: 2, requests: 50 };
  printTable([
    ...rowsOf('restore', e2d.restore, reference?.restore, { requests: 300, peakMb: 300 }),
    ...rowsOf('get-key', e2d.getKey, reference?.getKey, lookupGoals),
    ...rowsOf('get-key before the last merges', worstGetKey, reference?.getKey, lookupGoals),
  ]);
} finally {
  store.objects.close();
  await s3.close();
  await rm(directory, { recursive: true, force: true });
}

function mergesFor(segments: number): number {
  return [12, 144, 1_728].reduce((sum, each) => sum + Math.floor(segments / each), 0);
}

/** Compacts in memory, which saves minutes of requests, and uploads the new objects. */
async function compact(log: BusyLog, maxMerges: number): Promise<void> {
  const { signal } = new AbortController();
  const [from, cpuMs] = [local.calls.length, cpuTimer()];
  const problems = await log.compact(local, maxMerges);
  if (problems.length > 0) throw new Error(problems.join('\n'));
  const calls = local.calls.slice(from);
  console.error(`compaction: ${(cpuMs() / 1_000).toFixed(1)} s of CPU, ${calls.length} calls`);
  for (const [, name] of calls.filter((call) => /^create /.test(call)).map((it) => it.split(' '))) {
    await s3.write('bench', `e2d/${name}`, await buffer(await local.read(name ?? '', { signal })));
  }
  reportSize();
}

function reportSize(): void {
  const bytes = s3.objects().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  console.error(`stored: ${s3.objects().length} objects, ${(bytes / 2 ** 20).toFixed(0)} MB`);
}

async function measureWithoutMerged(log: BusyLog) {
  for (const { key: name } of s3.objects()) {
    if (/-(merged|index)-/.test(name)) s3.remove('bench', name);
  }
  return { restore: await restore(log), getKey: await getKey() };
}

async function restore(log: BusyLog): Promise<Use> {
  const dataDir = join(directory, 'data');
  const { use } = await measure('restore', 'latest', '--name', 'n1', '--yes');
  const restored = await readKeysAt(join(dataDir, 'member/snap/db'), {
    revision: Infinity,
    markOf: (value) => Buffer.from(value).toString('hex'),
  });
  const isRight = [...log.keys].every(
    ([name, { value }]) => restored.get(name) === Buffer.from(value).toString('hex'),
  );
  if (!isRight || restored.size !== log.keys.size) throw new Error('The restored keys are wrong.');
  await rm(dataDir, { recursive: true });
  return use;
}

async function getKey(): Promise<Use> {
  const { use, stdout } = await measure('get-key', oldKey);
  if (stdout !== 'found\n') throw new Error(`get-key printed ${stdout}`);
  return use;
}

async function measure(...args: readonly string[]): Promise<{ use: Use; stdout: string }> {
  const [node = '', ...main] = testedE2d;
  const env = {
    ...process.env,
    AWS_ACCESS_KEY_ID: accessKey.id,
    AWS_SECRET_ACCESS_KEY: accessKey.secret,
    AWS_REGION: 'us-east-1',
    AWS_EC2_METADATA_DISABLED: 'true',
    E2D_SNAPSHOT_BACKUP_URL: 's3://bench/e2d/',
    E2D_S3_ENDPOINT: s3.url,
    E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: 'key',
    E2D_DATA_DIR: join(directory, 'data'),
    E2D_HOST: new URL(s3.url).hostname,
    STATE_DIRECTORY: directory,
  };
  const preload = ['--require', join(import.meta.dirname, 'report-use.cjs')];
  const removeDelay = s3.faults.add({ delayMs: requestMs });
  const [requests, startedAtMs] = [s3.requests.length, performance.now()];
  const command = [...preload, ...main, 'snapshot', ...args];
  const { stdout, stderr } = await promisify(execFile)(node, command, { cwd: directory, env });
  removeDelay();
  const use: Use = {
    ...JSON.parse(stderr.trim().split('\n').at(-1) ?? ''),
    wallS: (performance.now() - startedAtMs) / 1_000,
    requests: s3.requests.length - requests,
  };
  console.error(`${args[0]}: ${JSON.stringify(use)}`);
  return { use, stdout };
}

function rowsOf(
  command: string,
  e2d: Use,
  reference: Use | undefined,
  goals: Partial<Use>,
): readonly Row[] {
  const fields = (Object.keys(measures) as (keyof Use)[]).filter((field) => e2d[field] > 0);
  return fields.map((field) => ({
    measure: `${command}: ${measures[field][0]}`,
    unit: measures[field][1],
    e2d: [e2d[field]],
    reference: reference === undefined ? null : [reference[field]],
    goal: goals[field] === undefined ? 'none' : `at most ${goals[field]}`,
    met: (value) => value <= (goals[field] ?? Infinity),
  }));
}
