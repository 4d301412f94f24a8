import { randomFillSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { startEtcdCluster } from '../../test/support/etcd-launcher.ts';
import { clientOf, runTool } from '../digest-database.ts';

/** e2d's default. */
export const quotaFlag = `--quota-backend-bytes=${8 * 2 ** 30}`;
const keysPerRequest = 500;

/** Two values fill a page of the database. */
export const keyCountOf = (megabytes: number) => Math.round((megabytes * 1e6) / 2_048);

export const keyAt = (index: number) => `/registry/pods/team-${index % 47}/pod-${index}`;

/** The size of a small Pod. It compresses to about a quarter. */
export function newValue(): Buffer {
  return randomFillSync(Buffer.alloc(1_800, '"f:metadata":{"f:labels":{}},'), 0, 400);
}

/** Returns a snapshot of about this size. It is created unless the directory has it. */
export async function filledSnapshot(directory: string, megabytes: number): Promise<string> {
  const file = join(directory, `${megabytes}-mb.db`);
  if (existsSync(file)) return file;
  // A low snapshot count lets etcd delete old WAL files.
  const flags = [quotaFlag, `--max-txn-ops=${keysPerRequest}`, '--snapshot-count=200'];
  const cluster = await startEtcdCluster(1, flags);
  const { clientUrl } = cluster.member(0);
  const [client, keys] = [clientOf(clientUrl), keyCountOf(megabytes)];
  try {
    for (let first = 0; first < keys; first += keysPerRequest) {
      const success = Array.from({ length: Math.min(keysPerRequest, keys - first) }, (_, at) => ({
        request_put: { key: Buffer.from(keyAt(first + at)), value: newValue() },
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
