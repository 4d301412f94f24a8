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
import { alternate, megabytesOf, printTable, type Row, runsOf } from './compare.ts';
import { settleDisk } from './disk.ts';
import { withDatabase } from './filled-etcd.ts';

const run = promisify(execFile);
const runs = runsOf(process.argv, 5);
const memorySizes = process.argv.includes('--time-only') ? [] : [100, 2_000];
const timedSize = megabytesOf(process.argv, 1_000);
const awsEnvironment = {
  ...process.env,
  AWS_ACCESS_KEY_ID: 'bench',
  AWS_SECRET_ACCESS_KEY: 'bench-secret',
  AWS_DEFAULT_REGION: 'us-east-1',
};

interface Saved {
  readonly tookMs: number;
  readonly extraMb: number;
  readonly bytes: number;
}

interface Place {
  readonly name: string;
  readonly url: string;
  readonly s3Endpoint: string | null;
}

const folder = await mkdtemp(join(tmpdir(), 'e2d-bench-save-'));
const s3 = await startS3();
const places: readonly Place[] = [
  { name: 'a file', url: `file://${folder}/store`, s3Endpoint: null },
  { name: 'S3 on loopback', url: 's3://bench', s3Endpoint: s3.url },
];
try {
  const rows = await withDatabase(timedSize, (url) => timeRows(url));
  const memory = new Map<Place, number[]>();
  for (const size of memorySizes) {
    await withDatabase(size, async (url) => {
      for (const place of places) {
        const { extraMb } = await save(url, place);
        console.error(`${size} MB to ${place.name}: ${extraMb.toFixed(1)} MB more memory`);
        memory.set(place, [...(memory.get(place) ?? []), extraMb]);
      }
    });
  }
  printTable([...rows, ...[...memory].map(([place, extraMb]) => memoryRow(place, extraMb))]);
} finally {
  s3.process.stdin?.end();
  await rm(folder, { recursive: true, force: true });
}

async function timeRows(url: string): Promise<Row[]> {
  const rows: Row[] = [];
  for (const place of places) {
    const figures = await alternate(runs, {
      before: settleDisk,
      e2d: async () => (await save(url, place)).tookMs / 1_000,
      reference: () => saveByHand(url, place),
    });
    rows.push({
      measure: `saving a database of ${timedSize} MB to ${place.name}`,
      unit: 's',
      ...figures,
      goal: 'at most 1.2 times',
      met: (e2d, reference) => e2d <= 1.2 * reference,
    });
  }
  return rows;
}

function memoryRow({ name }: Place, extraMb: readonly number[]): Row {
  return {
    measure: `peak extra memory while saving ${memorySizes.join(' and ')} MB to ${name}`,
    unit: 'MB',
    e2d: extraMb,
    reference: null,
    goal: 'at most 64 MB',
    met: () => Math.max(...extraMb) <= 64,
  };
}

async function save(etcdUrl: string, { url, s3Endpoint }: Place): Promise<Saved> {
  await mkdir(join(folder, 'store'), { recursive: true });
  const argv = ['--import', 'tsx', 'bench/snapshot-saver.ts', etcdUrl, url];
  try {
    const { stdout } = await run(process.execPath, [...argv, ...(s3Endpoint ? [s3Endpoint] : [])]);
    return JSON.parse(stdout) as Saved;
  } finally {
    await rm(join(folder, 'store'), { recursive: true, force: true });
  }
}

async function saveByHand(url: string, { url: bucket, s3Endpoint }: Place): Promise<number> {
  const file = join(folder, 'etcdctl.db');
  const directory = process.env['E2D_ETCD_BIN_DIR'];
  const etcdctl = directory === undefined ? 'etcdctl' : join(directory, 'etcdctl');
  const beganMs = performance.now();
  await run(etcdctl, ['--endpoints', url, 'snapshot', 'save', file]);
  if (s3Endpoint !== null) {
    const copy = ['s3', 'cp', '--only-show-errors', file, `${bucket}/etcdctl.db`];
    await run('aws', ['--endpoint-url', s3Endpoint, ...copy], { env: awsEnvironment });
  }
  const tookMs = performance.now() - beganMs;
  await rm(file);
  return tookMs / 1_000;
}

async function startS3(): Promise<{ readonly process: ChildProcess; readonly url: string }> {
  const argv = ['--import', 'tsx', 'bench/s3-process.ts'];
  const child = spawn(process.execPath, argv, { stdio: ['pipe', 'pipe', 'inherit'] });
  const [line] = await once(child.stdout, 'data');
  return { process: child, url: String(line).trim() };
}
