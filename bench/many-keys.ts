/** The case of `restore-keys.ts` that restores a deleted prefix with many keys. */
import { createHash } from 'node:crypto';
import { Etcd3 } from 'etcd3';
import { BackupProcess } from '../test/support/backup-process.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import type { Row } from './compare.ts';
import { measureCommand, type Use } from './measure-command.ts';

const prefix = '/app/sessions/';
const valueBytes = 200;
const keysPerRequest = 5_000;
const etcdFlags = [`--max-txn-ops=${keysPerRequest}`, `--quota-backend-bytes=${8 * 2 ** 30}`];

const keyOf = (index: number) => Buffer.from(`${prefix}${String(index).padStart(10, '0')}`);
const contentOf = (key: Buffer) =>
  createHash('shake256', { outputLength: valueBytes }).update(key).digest();

interface Scenario {
  readonly keys: number;
  /** False to write the keys after the snapshot, so that their values are in the change log. */
  readonly isInSnapshot: boolean;
  readonly runs: number;
}

/** Deletes all keys in one request, restores them from `e2d backup`, and compares every value. */
export async function measureManyKeys({ keys, isInSnapshot, runs }: Scenario): Promise<Row[]> {
  const { shelf, remove } = fileTestStore();
  const etcd = await startEtcdCluster(1, etcdFlags);
  const { clientUrl } = etcd.member(0);
  const client = new Etcd3({ hosts: clientUrl });
  const flags = ['--etcd-endpoints', clientUrl, ...shelf.access];
  const uses: Use[] = [];
  let backup: BackupProcess | undefined;
  try {
    if (isInSnapshot) await fill(client, keys);
    while (uses.length < runs) {
      backup ??= new BackupProcess(flags);
      await backup.hasStored(1);
      if (!isInSnapshot && uses.length === 0) await fill(client, keys);
      const { header } = await client.delete().prefix(prefix);
      await backup.hasStored(Number(header.revision));
      uses.push(
        await measureCommand(['snapshot', 'restore-keys', '--prefix', prefix, '--yes', ...flags]),
      );
      await requireAllKeys(client, keys);
    }
  } finally {
    client.close();
    await backup?.destroy();
    await etcd.stop();
    remove();
  }
  const source = isInSnapshot ? 'a snapshot' : 'the change log';
  const row = (what: string, field: keyof Use, unit: string, limit = Infinity): Row => ({
    measure: `${what} to restore ${keys} keys of ${valueBytes} bytes from ${source}`,
    unit,
    e2d: uses.map((use) => use[field]),
    reference: null,
    goal: limit === Infinity ? 'none' : `at most ${limit} ${unit}`,
    met: (value) => value <= limit,
  });
  return [
    row('peak resident memory', 'peakMb', 'MB', keys <= 200_000 ? 300 : 1_000),
    row('longest silence', 'silenceS', 's', 10),
    row('CPU time', 'cpuS', 's'),
    row('time', 'wallS', 's'),
  ];
}

async function fill(client: Etcd3, keys: number): Promise<void> {
  for (let at = 0; at < keys; at += keysPerRequest) {
    const success = Array.from({ length: Math.min(keysPerRequest, keys - at) }, (_, offset) => {
      const key = keyOf(at + offset);
      return { request_put: { key, value: contentOf(key) } };
    });
    await client.kv.txn({ compare: [], success, failure: [] });
  }
}

async function requireAllKeys(client: Etcd3, keys: number): Promise<void> {
  for (let at = 0; at < keys; at += keysPerRequest) {
    const end = Math.min(keys, at + keysPerRequest);
    const { kvs } = await client.kv.range({ key: keyOf(at), range_end: keyOf(end) });
    const isExact = kvs.every(
      ({ key, value }, offset) => key.equals(keyOf(at + offset)) && value.equals(contentOf(key)),
    );
    if (kvs.length !== end - at || !isExact) throw new Error(`Keys ${at} to ${end} differ.`);
  }
}
