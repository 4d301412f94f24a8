/**
 * Measures saving a large database. Saving to a file is compared with `etcdctl snapshot save`.
 * Saving to S3 on loopback is compared with that plus `aws s3 cp`. Also measures e2d's memory use,
 * unless `--time-only` is given. `--megabytes N` sets the size (default 1,000).
 *
 * Those snapshots are not compressed. `--compressed` instead saves Kubernetes-like values with
 * compression and encryption, and compares with `gzip -1`. Add `--random` for random values.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { measureAlternately, parseMegabytes, parseRuns, printTable, type Row } from './compare.ts';
import { syncDisk } from './disk.ts';
import { fill, fillWithPods, withDatabase } from './filled-etcd.ts';

const run = promisify(execFile);
const runs = parseRuns(process.argv, 5);
const memorySizes = process.argv.includes('--time-only') ? [] : [100, 2_000];
const timedSize = parseMegabytes(process.argv, 1_000);
const isCompressed = process.argv.includes('--compressed');
const fillWith = isCompressed && !process.argv.includes('--random') ? fillWithPods : fill;
const etcdctl = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', 'etcdctl');
const awsEnvironment = {
  ...process.env,
  AWS_ACCESS_KEY_ID: 'bench',
  AWS_SECRET_ACCESS_KEY: 'bench-secret',
  AWS_DEFAULT_REGION: 'us-east-1',
};

interface SaveResult {
  readonly tookMs: number;
  readonly cpuMs: number;
  readonly extraMb: number;
  readonly bytes: number;
}

interface Destination {
  readonly name: string;
  readonly url: string;
  readonly s3Endpoint: string | null;
}

const tempDir = await mkdtemp(join(tmpdir(), 'e2d-bench-save-'));
const s3 = await startS3();
const directory = { name: 'a file', url: `file://${tempDir}/store`, s3Endpoint: null };
const destinations: readonly Destination[] = [
  directory,
  { name: 'S3 on loopback', url: 's3://bench', s3Endpoint: s3.url },
];
try {
  const rows = await withDatabase(timedSize, isCompressed ? compressedRows : timeRows, fillWith);
  const memory = new Map<Destination, number[]>();
  for (const size of memorySizes) {
    await withDatabase(
      size,
      async (url) => {
        for (const destination of destinations) {
          const { extraMb } = await save(url, destination);
          console.error(`${size} MB to ${destination.name}: ${extraMb.toFixed(1)} MB more memory`);
          memory.set(destination, [...(memory.get(destination) ?? []), extraMb]);
        }
      },
      fillWith,
    );
  }
  printTable([
    ...rows,
    ...[...memory].map(([destination, extraMb]) => memoryRow(destination, extraMb)),
  ]);
} finally {
  s3.process.stdin?.end();
  await rm(tempDir, { recursive: true, force: true });
}

async function timeRows(url: string): Promise<Row[]> {
  const rows: Row[] = [];
  for (const destination of destinations) {
    const measurements = await measureAlternately(runs, {
      before: syncDisk,
      e2d: async () => (await save(url, destination)).tookMs / 1_000,
      reference: () => saveWithEtcdctl(url, destination),
    });
    const maxRatio = destination.s3Endpoint === null ? 1.1 : 1.2;
    rows.push({
      measure: `saving a database of ${timedSize} MB to ${destination.name}`,
      unit: 's',
      ...measurements,
      goal: `at most ${maxRatio} times`,
      met: (e2d, reference) => e2d <= maxRatio * reference,
    });
  }
  return rows;
}

async function compressedRows(url: string): Promise<Row[]> {
  const sizes = { e2d: [] as number[], reference: [] as number[] };
  const note = (
    side: keyof typeof sizes,
    { tookMs, cpuMs, bytes }: Omit<SaveResult, 'extraMb'>,
  ) => {
    console.error(`${side}: ${(cpuMs / 1_000).toFixed(2)} s of CPU`);
    sizes[side].push(bytes / 2 ** 20);
    return tookMs / 1_000;
  };
  const times = await measureAlternately(runs, {
    before: syncDisk,
    e2d: async () => note('e2d', await save(url, directory)),
    reference: async () => note('reference', await saveWithGzip(url)),
  });
  return [
    {
      measure: `saving a database of ${timedSize} MB, compressed and encrypted`,
      unit: 's',
      ...times,
      goal: 'at most 1.5 times',
      met: (e2d, reference) => e2d <= 1.5 * reference,
    },
    {
      measure: 'its stored size',
      unit: 'MB',
      ...sizes,
      goal: 'no larger',
      met: (e2d, reference) => e2d <= reference,
    },
  ];
}

/** etcdctl writes only to a file, so `tail` feeds gzip while that file grows. */
async function saveWithGzip(url: string): Promise<Omit<SaveResult, 'extraMb'>> {
  const script = `TIMEFORMAT='%R %U %S'; : > "$2.part"; exec < "$2.part"
    time {
      "$0" --endpoints "$1" snapshot save "$2" &> /dev/null &
      tail -c +1 -f -s 0.01 --pid $! | gzip -1 > "$2.gz"
      wait $!
    }
    gunzip -c "$2.gz" | cmp - "$2"`;
  const file = join(tempDir, 'etcdctl.db');
  const { stderr } = await run('bash', ['-ec', script, etcdctl, url, file]);
  const [real = NaN, user = NaN, system = NaN] = stderr.split(' ').map(Number);
  const { size: bytes } = await stat(`${file}.gz`);
  await Promise.all([rm(file), rm(`${file}.gz`)]);
  return { tookMs: real * 1_000, cpuMs: (user + system) * 1_000, bytes };
}

function memoryRow({ name }: Destination, extraMb: readonly number[]): Row {
  return {
    measure: `peak extra memory while saving ${memorySizes.join(' and ')} MB to ${name}`,
    unit: 'MB',
    e2d: extraMb,
    reference: null,
    goal: 'at most 64 MB',
    met: () => Math.max(...extraMb) <= 64,
  };
}

async function save(etcdUrl: string, { url, s3Endpoint }: Destination): Promise<SaveResult> {
  await mkdir(join(tempDir, 'store'), { recursive: true });
  const argv = ['--import', 'tsx', 'bench/snapshot-saver.ts', etcdUrl, url];
  if (isCompressed) argv.push('--compress', '--encrypt');
  try {
    const { stdout } = await run(process.execPath, [...argv, ...(s3Endpoint ? [s3Endpoint] : [])]);
    return JSON.parse(stdout) as SaveResult;
  } finally {
    await rm(join(tempDir, 'store'), { recursive: true, force: true });
  }
}

async function saveWithEtcdctl(
  url: string,
  { url: bucket, s3Endpoint }: Destination,
): Promise<number> {
  const file = join(tempDir, 'etcdctl.db');
  const startedAtMs = performance.now();
  await run(etcdctl, ['--endpoints', url, 'snapshot', 'save', file]);
  if (s3Endpoint !== null) {
    const copy = ['s3', 'cp', '--only-show-errors', file, `${bucket}/etcdctl.db`];
    await run('aws', ['--endpoint-url', s3Endpoint, ...copy], { env: awsEnvironment });
  }
  const tookMs = performance.now() - startedAtMs;
  await rm(file);
  return tookMs / 1_000;
}

async function startS3(): Promise<{ readonly process: ChildProcess; readonly url: string }> {
  const argv = ['--import', 'tsx', 'bench/s3-process.ts'];
  const child = spawn(process.execPath, argv, { stdio: ['pipe', 'pipe', 'inherit'] });
  const [line] = await once(child.stdout, 'data');
  return { process: child, url: String(line).trim() };
}
