import { rm, stat } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import type { Etcd3 } from 'etcd3';
import { openSnapshot } from '../src/adapters/etcd/client/snapshot-stream.ts';
import { databaseScanIn } from '../src/cluster/backup/digests/scan-database.ts';
import {
  type EtcdProcess,
  emptyEtcdCluster,
  initialClusterOf,
  waitUntilEtcdHealthy,
} from '../test/support/etcd-launcher.ts';
import { secondsOf } from './compare.ts';
import { clientOf, flushDisk, longestWriteMs, megabyte, runTool } from './digest-database.ts';
import { NamedSamples } from './named-samples.ts';
import { cpuSeconds } from './process-use.ts';

const { signal } = new AbortController();

/** Runs a plain etcd whose database fills 90% of its quota. */
async function withEtcd(
  file: string,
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
    const quota = `--quota-backend-bytes=${Math.ceil((await stat(file)).size / 0.9)}`;
    etcd.start('new', members, [quota, '--enable-pprof', '--unsafe-no-fsync=false']);
    await waitUntilEtcdHealthy(etcd, 120_000);
    await use(etcd, client);
  } finally {
    client.close();
    await cluster.stop();
  }
}

/** Compares a read of the digests with a plain snapshot. */
export function measureReads(title: string, file: string, runs: number): Promise<void> {
  return withEtcd(file, async (etcd, client) => {
    const [url, copy] = [etcd.clientUrl, `${etcd.dataDir}.db`];
    const ways = {
      'Digest from the stream': () => readDigests(url),
      '`etcdctl snapshot save`': () =>
        runTool('etcdctl', '--endpoints', url, 'snapshot', 'save', copy),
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
