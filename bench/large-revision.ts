/**
 * Backs up and restores one revision with 1,000,000 deletions, or `--keys N`: from etcd's watch
 * into a segment in a backup store, and from there through both replay methods.
 */
import { execFileSync } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { watchKeys } from '../src/adapters/etcd/client/watch-stream.ts';
import { readDatabaseEnd } from '../src/adapters/etcd/data-dir/database-end.ts';
import { openFileStore } from '../src/adapters/object-stores/directory/store.ts';
import { listChangeLog } from '../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../src/cluster/backup/change-log/segments/read-change-log.ts';
import { RunningHash } from '../src/cluster/backup/change-log/segments/running-hash.ts';
import { SegmentWriter } from '../src/cluster/backup/change-log/segments/segment-writer.ts';
import { storeSegment } from '../src/cluster/backup/change-log/segments/store-segment.ts';
import { replayChanges } from '../src/cluster/restore/offline/replay-changes.ts';
import { binaries } from '../test/integration/cluster/restore/offline/snapshots.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { buildRecord } from '../test/unit/cluster/backup/listing/build-entries.ts';

const flagIndex = process.argv.indexOf('--keys');
const keys = flagIndex < 0 ? 1_000_000 : Number(process.argv[flagIndex + 1]);
const prefix = '/registry/events/default/event-';
const perTransaction = 5_000;
const { signal } = new AbortController();

const directory = await mkdtemp(join(tmpdir(), 'e2d-bench-large-'));
const snapshot = join(directory, 'snapshot.db');
await mkdir(join(directory, 'store'));
const { objects } = openFileStore(join(directory, 'store'));
const cluster = await startEtcdCluster(1, [`--max-txn-ops=${perTransaction}`]);
const { clientUrl } = cluster.member(0);
try {
  await fill();
  etcdctl('snapshot', 'save', snapshot);
  const record = buildRecord({ revision: (await readDatabaseEnd(snapshot)).revision });
  const start = { lineage: record.lineage, snapshotId: record.id, revision: record.revision };
  await deleteAll();
  await measure('backup', async () => {
    const segment = await recordTwoRevisions(start);
    await storeSegment(objects, { ...segment, start, key: null }, { signal });
  });
  await cluster.stop();
  const chain = await listChangeLog(objects, record, { keys: [], signal });
  for (const method of ['builder', 'API']) {
    const file = join(directory, 'replayed.db');
    await copyFile(snapshot, file);
    await measure(`replay through the ${method}`, async () => {
      const changes = readChangeLog(objects, chain, { signal });
      const parts = { file, changes, workDir: directory, binaries: async () => binaries, signal };
      const canBuild = async () => method === 'builder';
      const finalRevision = await replayChanges({ ...parts, integrity: 'trailer' }, canBuild);
      if (finalRevision !== start.revision + 2)
        throw new Error(`the replay ended at ${finalRevision}`);
    });
  }
} finally {
  objects.close();
  await cluster.stop();
  await rm(directory, { recursive: true, force: true });
}

async function fill(): Promise<void> {
  const client = new Etcd3({ hosts: clientUrl });
  for (let from = 0; from < keys; from += perTransaction) {
    const success = Array.from({ length: Math.min(perTransaction, keys - from) }, (_, at) => ({
      request_put: { key: Buffer.from(`${prefix}${1e9 + from + at}`), value: Buffer.from('v') },
    }));
    await client.kv.txn({ success });
  }
  client.close();
}

/** etcd may time out on the deletion, but still applies it. The put comes after it. */
async function deleteAll(): Promise<void> {
  const client = new Etcd3({ hosts: clientUrl });
  await client.delete().prefix(prefix).exec().catch(console.error);
  await client.put('last').value('one').exec().catch(console.error);
  client.close();
}

function etcdctl(...args: readonly string[]): void {
  const options = [`--endpoints=${clientUrl}`, '--command-timeout=10m'];
  execFileSync(binaries.etcdctl, options.concat(args), {
    env: { ETCDCTL_API: '3' },
    stdio: 'pipe',
  });
}

async function recordTwoRevisions(start: Parameters<typeof RunningHash.from>[0]) {
  const hash = RunningHash.from(start, null);
  const writer = await SegmentWriter.create(join(directory, 'segment'), start, hash);
  const seen = { fromMs: 0, toMs: 0 };
  for await (const { events } of watchKeys(clientUrl, { from: start.revision + 1, signal })) {
    for (const { revision, event } of events) {
      await writer.add({ revision, seen, leases: [], events: [event] });
    }
    if (events.at(-1)?.revision === start.revision + 2) break;
  }
  return writer.close();
}

async function measure(what: string, work: () => Promise<void>): Promise<void> {
  const startedAtMs = performance.now();
  await work();
  const seconds = ((performance.now() - startedAtMs) / 1_000).toFixed(1);
  const peak = Math.round(process.resourceUsage().maxRSS / 1024);
  console.log(`${what}: ${seconds} s, peak memory of this process so far ${peak} MiB`);
}
