/**
 * Measures saving a large database. Saving to a file is compared with `etcdctl snapshot save`.
 * Saving to S3 on loopback is compared with that plus `aws s3 cp`. Also measures e2d's memory use,
 * unless `--time-only` is given. `--megabytes N` sets the size (default 1,000).
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { measureAlternately, parseMegabytes, parseRuns, printTable, type Row } from './compare.ts';
import { syncDisk } from './disk.ts';
import { withDatabase } from './filled-etcd.ts';

const run = promisify(execFile);
const runs = parseRuns(process.argv, 5);
const memorySizes = process.argv.includes('--time-only') ? [] : [100, 2_000];
const timedSize = parseMegabytes(process.argv, 1_000);
const awsEnvironment = {
  ...process.env,
  AWS_ACCESS_KEY_ID: 'bench',
  AWS_SECRET_ACCESS_KEY: 'bench-secret',
  AWS_DEFAULT_REGION: 'us-east-1',
};

interface SaveResult {
  readonly tookMs: number;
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
const destinations: readonly Destination[] = [
  { name: 'a file', url: `file://${tempDir}/store`, s3Endpoint: null },
  { name: 'S3 on loopback', url: 's3://bench', s3Endpoint: s3.url },
];
try {
  const rows = await withDatabase(timedSize, (url) => timeRows(url));
  const memory = new Map<Destination, number[]>();
  for (const size of memorySizes) {
    await withDatabase(size, async (url) => {
      for (const destination of destinations) {
        const { extraMb } = await save(url, destination);
        console.error(`${size} MB to ${destination.name}: ${extraMb.toFixed(1)} MB more memory`);
        memory.set(destination, [...(memory.get(destination) ?? []), extraMb]);
      }
    });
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
  const directory = process.env['E2D_ETCD_BIN_DIR'];
  const etcdctl = directory === undefined ? 'etcdctl' : join(directory, 'etcdctl');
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
