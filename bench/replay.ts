/**
 * Compares replaying the change log with a client that makes the same writes. The client writes
 * sequentially, because each write must get its original revision. `--changes N` sets the number of
 * changes (default 50,000). `--api` replays through etcd's API instead of the builder.
 */
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import type { StoredRevision } from '../machines/backup/change-log-segments.ts';
import { readDatabaseEnd } from '../src/adapters/etcd/data-dir/database-end.ts';
import { replayChanges } from '../src/cluster/restore/offline/replay-changes.ts';
import { binaries, takeSnapshot } from '../test/integration/cluster/restore/offline/snapshots.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { measureAlternately, parseRuns, printTable } from './compare.ts';

const runs = parseRuns(process.argv, 3);
const flagIndex = process.argv.indexOf('--changes');
const count = flagIndex < 0 ? 50_000 : Number(process.argv[flagIndex + 1]);
const value = Buffer.alloc(300, 'v');
const keys = 1_000;
const keyOf = (index: number) => `/bench/${index % keys}`;

const directory = await mkdtemp(join(tmpdir(), 'e2d-bench-replay-'));
const canBuild = async () => !process.argv.includes('--api');
const snapshot = await takeSnapshot();
try {
  const before = await readDatabaseEnd(snapshot.file);
  const measurements = await measureAlternately(runs, {
    e2d: () => replay(before.revision),
    reference: writeByClient,
  });
  printTable([
    {
      measure: `replaying ${count} changes`,
      unit: 's',
      ...measurements,
      goal: 'less than a plain client',
      met: (e2d, reference) => e2d < reference,
    },
  ]);
} finally {
  snapshot.clear();
  await rm(directory, { recursive: true, force: true });
}

async function replay(from: number): Promise<number> {
  const file = join(directory, 'replayed.db');
  await copyFile(snapshot.file, file);
  const { signal } = new AbortController();
  const startedAtMs = performance.now();
  const parts = {
    file,
    workDir: directory,
    binaries: async () => binaries,
    signal,
    integrity: 'trailer',
  } as const;
  await replayChanges({ ...parts, changes: changesAfter(from) }, canBuild);
  return (performance.now() - startedAtMs) / 1_000;
}

async function* changesAfter(from: number): AsyncGenerator<readonly StoredRevision[]> {
  const seen = { fromMs: 0, toMs: 0 };
  for (let index = 0; index < count; index += 1) {
    const version = 1 + Math.floor(index / keys);
    const createRevision = from + 1 + (index % keys);
    const key = Buffer.from(keyOf(index));
    const events = [{ kind: 'put', key, value, createRevision, version } as const];
    yield [{ revision: from + 1 + index, seen, leases: [], events }];
  }
}

async function writeByClient(): Promise<number> {
  const cluster = await startEtcdCluster(1);
  const client = new Etcd3({ hosts: cluster.clientUrls });
  try {
    const startedAtMs = performance.now();
    for (let index = 0; index < count; index += 1) await client.put(keyOf(index)).value(value);
    return (performance.now() - startedAtMs) / 1_000;
  } finally {
    client.close();
    await cluster.stop();
  }
}
