import { randomBytes } from 'node:crypto';
import { rm, stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { Etcd3 } from 'etcd3';
import { readHashKv } from '../src/adapters/etcd/client/hash-kv.ts';
import { openSnapshot } from '../src/adapters/etcd/client/snapshot-stream.ts';
import { KeyChanges, KeyDigests } from '../src/cluster/backup/digests/key-digests.ts';
import { databaseScanIn } from '../src/cluster/backup/digests/scan-database.ts';
import {
  type EtcdProcess,
  emptyEtcdCluster,
  initialClusterOf,
  waitUntilEtcdHealthy,
} from '../test/support/etcd-launcher.ts';
import { waitUntil } from '../test/support/wait-until.ts';
import { secondsOf } from './compare.ts';
import {
  clientOf,
  flushDisk,
  keyAt,
  longestWriteMs,
  megabyte,
  runTool,
} from './digest-database.ts';
import { NamedSamples } from './named-samples.ts';
import { cpuSeconds } from './process-use.ts';

const { signal } = new AbortController();

/** Runs a plain etcd whose database fills this share of its quota. */
async function withEtcd(
  file: string,
  share: number,
  use: (etcd: EtcdProcess, client: Etcd3) => Promise<void>,
): Promise<void> {
  const cluster = await emptyEtcdCluster();
  const etcd = await cluster.addBlank();
  const client = clientOf(etcd.clientUrl);
  try {
    const members = initialClusterOf([etcd]);
    const place = ['--name', etcd.name, '--data-dir', etcd.dataDir];
    const peers = ['--initial-cluster', members, '--initial-advertise-peer-urls', etcd.peerUrl];
    await runTool('etcdutl', 'snapshot', 'restore', file, ...place, ...peers);
    await flushDisk(etcd.dataDir);
    const quota = `--quota-backend-bytes=${Math.ceil((await stat(file)).size / share)}`;
    etcd.start('new', members, [quota, '--enable-pprof', '--unsafe-no-fsync=false']);
    await waitUntilEtcdHealthy(etcd, 120_000);
    await use(etcd, client);
  } finally {
    client.close();
    await cluster.stop();
  }
}

/** Compares the ways to read all keys, at 90% of the quota. */
export function measureReads(
  title: string,
  { file, pageKeys, runs }: { file: string; pageKeys: number; runs: number },
): Promise<void> {
  return withEtcd(file, 0.9, async (etcd, client) => {
    const [url, copy] = [etcd.clientUrl, `${etcd.dataDir}.db`];
    const ways = {
      'Digest from the stream': () => readDigests(url),
      '`etcdctl snapshot save`': () =>
        runTool('etcdctl', '--endpoints', url, 'snapshot', 'save', copy),
      '`HashKV`': () => readHashKv(url, undefined, { revision: 0 }),
      [`Ranges of ${pageKeys} keys`]: () => readPages(client, pageKeys),
    };
    const samples = new NamedSamples();
    for (let run = 0; run < runs; run += 1) {
      for (const [name, read] of Object.entries(ways)) {
        samples.add(name, await costOf(etcd, client, read));
        await rm(copy, { force: true });
      }
    }
    samples.print(title);
  });
}

async function readDigests(url: string): Promise<void> {
  const scan = databaseScanIn()({ from: 0, signal });
  try {
    for await (const chunk of (await openSnapshot(url, { signal })).chunks) await scan.add(chunk);
    await scan.finish();
  } finally {
    await scan.discard();
  }
}

/** It hashes nothing, so its time is a lower bound. */
async function readPages(client: Etcd3, limit: number): Promise<void> {
  for (let key = Buffer.of(0), revision = 0; ; ) {
    const page = await client.kv.range({ key, range_end: Buffer.of(0), limit, revision });
    if (!page.more) return;
    revision ||= Number(page.header.revision);
    key = Buffer.concat([page.kvs.at(-1)!.key, Buffer.of(0)]);
  }
}

async function sizesOf({ clientUrl }: EtcdProcess) {
  const text = await (await fetch(`${clientUrl}/metrics`)).text();
  const mb = (name: string) => Number(new RegExp(`^${name} (.*)`, 'm').exec(text)?.[1]) / megabyte;
  return {
    heapMb: mb('go_memstats_heap_alloc_bytes'),
    databaseMb: mb('etcd_mvcc_db_total_size_in_bytes'),
  };
}

async function costOf(etcd: EtcdProcess, client: Etcd3, read: () => Promise<unknown>) {
  await (await fetch(`${etcd.clientUrl}/debug/pprof/heap?gc=1`)).arrayBuffer();
  const before = await sizesOf(etcd);
  const cpuBefore = cpuSeconds(etcd.pid!);
  let [peakMb, seconds] = [before.heapMb, 0];
  const sample = async () => {
    while (seconds === 0) {
      await pause(100);
      peakMb = Math.max(peakMb, (await sizesOf(etcd)).heapMb);
    }
  };
  const timedRead = async () => {
    seconds = await secondsOf(read);
  };
  const [longestMs] = await Promise.all([longestWriteMs(client, timedRead), sample()]);
  return {
    'Time, s': seconds,
    'Longest write, ms': longestMs,
    'CPU of etcd, s': cpuSeconds(etcd.pid!) - cpuBefore,
    'Extra heap of etcd, MB': peakMb - before.heapMb,
    'Growth of the database, MB': (await sizesOf(etcd)).databaseMb - before.databaseMb,
  };
}

/** Compares the ways to learn the hash that a write replaces. */
export function measureUpdates(file: string, keys: number, runs: number): Promise<void> {
  return withEtcd(file, 0.25, async (etcd, client) => {
    const samples = new NamedSamples();
    const writes = 100 * Math.ceil(keys / 5_000);
    for (let run = 0; run < runs; run += 1) {
      samples.add('Table', await updateCost(etcd, client, { writes, withPrevious: false }));
      samples.add('`prev_kv`', await updateCost(etcd, client, { writes, withPrevious: true }));
    }
    samples.print('For each overwritten key');
  });
}

async function updateCost(
  etcd: EtcdProcess,
  client: Etcd3,
  { writes, withPrevious }: { writes: number; withPrevious: boolean },
) {
  const watch = client.watch().prefix('/bench/');
  const watcher = await (withPrevious ? watch.withPreviousKV() : watch).create();
  const changes = new KeyChanges();
  const digests = KeyDigests.of(changes, { first: 1, revision: 1 });
  let [seen, bytes, hashingMs] = [0, 0, 0];
  watcher.on('data', ({ events }) => {
    const pairs = events.flatMap(({ kv, prev_kv }) => (withPrevious ? [prev_kv, kv] : [kv]));
    const startedAtMs = performance.now();
    changes.clear();
    for (const { key, value } of pairs) {
      changes.add(digests.revision + 1, { kind: 'put', key, value, createRevision: 1, version: 1 });
      bytes += key.length + value.length;
    }
    if (!withPrevious) digests.apply(changes);
    hashingMs += performance.now() - startedAtMs;
    seen += events.length;
  });
  const [value, cpuBefore] = [randomBytes(900), cpuSeconds(etcd.pid!)];
  for (let first = 0; first < writes; first += 100) {
    const put = (_: unknown, at: number) => ({ request_put: { key: keyAt(first + at), value } });
    await client.kv.txn({ success: Array.from({ length: 100 }, put) });
  }
  await waitUntil(() => seen === writes, { what: 'all events arrive', withinMs: 60_000 });
  await watcher.cancel();
  return {
    'CPU of etcd, µs': (1e6 * (cpuSeconds(etcd.pid!) - cpuBefore)) / writes,
    'Hashing, µs': (1e3 * hashingMs) / writes,
    'Bytes received': bytes / writes,
  };
}
