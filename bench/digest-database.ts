import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Etcd3 } from 'etcd3';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';

export const megabyte = 2 ** 20;
export const largeQuota = `--quota-backend-bytes=${4_096 * megabyte}`;

export function runTool(name: 'etcdctl' | 'etcdutl', ...args: string[]): Promise<unknown> {
  return promisify(execFile)(join(process.env['E2D_ETCD_BIN_DIR'] ?? '', name), args);
}

export function clientOf(url: string): Etcd3 {
  return new Etcd3({ hosts: url, grpcOptions: { 'grpc.max_receive_message_length': -1 } });
}

export const keyAt = (index: number) => Buffer.from(`/bench/${String(index).padStart(8, '0')}`);

/** Returns a snapshot with incompressible values. It is created unless the directory has it. */
export function cachedSnapshot(
  directory: string,
  keys: number,
  valueBytes: number,
): Promise<string> {
  return snapshotWith(join(directory, `${keys}-keys-of-${valueBytes}-bytes.db`), {
    keys,
    perRequest: Math.floor(megabyte / valueBytes),
    flags: [largeQuota],
    pairAt: (index) => ({ key: keyAt(index), value: randomBytes(valueBytes) }),
  });
}

interface Filling {
  readonly keys: number;
  readonly perRequest: number;
  readonly flags: readonly string[];
  readonly pairAt: (index: number) => { key: Buffer; value: Buffer };
}

/** Fills a new etcd and saves its snapshot, unless the file exists. Returns the file. */
export async function snapshotWith(
  file: string,
  { keys, perRequest, flags, pairAt }: Filling,
): Promise<string> {
  if (existsSync(file)) return file;
  await mkdir(dirname(file), { recursive: true });
  const cluster = await startEtcdCluster(1, [...flags, `--max-txn-ops=${perRequest}`]);
  const { clientUrl } = cluster.member(0);
  const client = clientOf(clientUrl);
  try {
    for (let first = 0; first < keys; first += perRequest) {
      const success = Array.from({ length: Math.min(perRequest, keys - first) }, (_, at) => ({
        request_put: pairAt(first + at),
      }));
      await client.kv.txn({ success });
    }
    await runTool('etcdctl', '--endpoints', clientUrl, 'snapshot', 'save', file);
    return file;
  } finally {
    client.close();
    await cluster.stop();
  }
}

/** Writes a small key every 10 ms during `work`, and returns the longest write. */
export async function longestWriteMs(client: Etcd3, work: () => Promise<unknown>): Promise<number> {
  let [longestMs, isDone] = [0, false];
  const write = async () => {
    while (!isDone) {
      const startedAtMs = performance.now();
      await client.put('/probe').value('v');
      longestMs = Math.max(longestMs, performance.now() - startedAtMs);
      await pause(10);
    }
  };
  const stop = () => {
    isDone = true;
  };
  await Promise.all([write(), work().finally(stop)]);
  return longestMs;
}

/** Keeps a copied database from delaying etcd's own syncs. */
export function flushDisk(path: string): Promise<unknown> {
  return promisify(execFile)('sync', ['--file-system', path]);
}
