import { readdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { UsageOverTime } from '../../../../src/cluster/usage/over-time/types.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { stableLeader, startEtcdCluster } from '../../../support/etcd-launcher.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const base64 = (text: string) => Buffer.from(text).toString('base64');
const groups: Readonly<Record<string, string>> = {
  '/registry/configmaps/shop/': 'configmaps in shop',
  '/registry/configmaps/blog/': 'configmaps in blog',
  '/registry/example.com/widgets/shop/': 'widgets.example.com in shop',
  '/app/': '/app/',
};
const pinned = '/registry/configmaps/shop/pinned';

interface Write {
  readonly key: string;
  readonly group: string;
  readonly isDeletion: boolean;
  readonly writtenBytes: number;
  readonly growthBytes: number;
}

/** Writes to etcd, and works out from its own requests what each one changed. */
class Client {
  writes: Write[] = [];
  revision = 0;
  readonly #url: string;
  readonly #random: SeededRandom;
  readonly #sizes = new Map<string, number>();

  constructor(url: string, seed: number) {
    this.#url = url;
    this.#random = new SeededRandom(seed);
  }

  async call(path: string, body: object): Promise<void> {
    const request = { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${this.#url}/v3/kv/${path}`, request);
    const text = await response.text();
    expect(response.ok, text).toBe(true);
    this.revision = Number(JSON.parse(text).header.revision);
  }

  put(key: string, value: string): Promise<void> {
    return this.call('put', this.#putRequest(key, value));
  }

  async writeRandomly(count: number): Promise<void> {
    for (let step = 0; step < count; step += 1) {
      const prefix = this.#random.pick(Object.keys(groups));
      const key = `${prefix}é${this.#random.integer(0, 12)}`;
      const value = () => 'v'.repeat(this.#random.integer(0, 2_000));
      const choice = this.#random.integer(0, 9);
      if (choice < 2) {
        // Deletes up to four keys at once: é1 also selects é10 to é12.
        for (const one of this.#sizes.keys()) if (one.startsWith(key)) this.#record(one, null);
        await this.call('deleterange', { key: base64(key), range_end: base64(`${key}~`) });
      } else if (choice < 4) {
        const puts = [key, `${prefix}other`].map((one) => this.#putRequest(one, value()));
        await this.call('txn', { success: puts.map((put) => ({ request_put: put })) });
      } else await this.put(key, value());
    }
  }

  #putRequest(key: string, value: string) {
    this.#record(key, Buffer.byteLength(key + value));
    return { key: base64(key), value: base64(value) };
  }

  #record(key: string, bytes: number | null): void {
    this.writes.push({
      key,
      group: Object.entries(groups).find(([prefix]) => key.startsWith(prefix))?.[1] ?? '',
      isDeletion: bytes === null,
      writtenBytes: bytes ?? Buffer.byteLength(key),
      growthBytes: (bytes ?? 0) - (this.#sizes.get(key) ?? 0),
    });
    if (bytes === null) this.#sizes.delete(key);
    else this.#sizes.set(key, bytes);
  }

  /** Makes writes that the report must not count. */
  async uncounted(write: () => Promise<void>): Promise<void> {
    const counted = [...this.writes];
    await write();
    this.writes = counted;
  }
}

function sumOf(writes: readonly Write[]) {
  return {
    writes: writes.length,
    deletions: writes.filter(({ isDeletion }) => isDeletion).length,
    writtenBytes: writes.reduce((sum, one) => sum + one.writtenBytes, 0),
    growthBytes: writes.reduce((sum, one) => sum + one.growthBytes, 0),
    likelyWriters: expect.any(Array),
  };
}

function sumsBy(field: 'key' | 'group', writes: readonly Write[]) {
  const sumFor = (name: string) => sumOf(writes.filter((one) => one[field] === name));
  return Object.fromEntries(writes.map((one) => [one[field], sumFor(one[field])]));
}

function configMap(manager: string, level: string): string {
  const metadata = { managedFields: [{ manager, time: new Date().toISOString() }] };
  return JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { level } });
}

test.each([66])(
  'counts what a client wrote, across snapshots and a gap (seed %i)',
  async (seed) => {
    const [etcd, store] = [await startEtcdCluster(1, stableLeader), fileTestStore()];
    const copies: BackupProcess[] = [];
    onTestFinished(async () => {
      await Promise.all(copies.map((copy) => copy.destroy()));
      await etcd.stop();
      store.remove();
    });
    const { access } = store.shelf;
    const flags = ['--etcd-endpoints', etcd.member(0).clientUrl, ...access];
    const client = new Client(etcd.member(0).clientUrl, seed);
    const startBackup = async () => {
      const copy = new BackupProcess([...flags, '--snapshot-verify-interval', 'off']);
      copies.push(copy);
      await copy.hasStored(client.revision);
      return copy;
    };

    // Some earlier sizes are only in the snapshot, and others only in the change log.
    await client.put('/registry/namespaces/kube-system', '');
    await client.put(pinned, configMap('helm', 'an older version in the same snapshot'));
    await client.put(pinned, configMap('helm', 'info'));
    await client.writeRandomly(60);
    const first = await startBackup();
    await client.writeRandomly(20);
    await first.hasStored(client.revision);
    const sinceMs = Date.now();
    await waitUntil(() => Date.now() > sinceMs, { what: 'the period has begun', withinMs: 1_000 });
    client.writes = [];
    await client.put(pinned, configMap('kubectl-edit', 'debug'));
    await client.writeRandomly(60);
    await callE2dJson('snapshot', 'save', ...access, '--state-dir', first.stateDir);
    await client.writeRandomly(60);
    await first.hasStored(client.revision);
    await first.end();
    await client.uncounted(() => client.writeRandomly(30));
    await client.call('compaction', { revision: client.revision, physical: true });
    const next = await startBackup();
    await client.writeRandomly(60);
    await next.hasStored(client.revision);
    await next.end();

    const since = ['--since', new Date(sinceMs).toISOString()];
    const read = async (...more: string[]) =>
      (await callE2dJson('usage', ...since, ...flags, ...more))['overTime'] as UsageOverTime;
    const { total, groups: counted, busiestKeys, timeline, gaps } = await read();
    expect(total).toEqual(sumOf(client.writes));
    expect(total?.likelyWriters).toEqual([{ name: 'kubectl-edit', writes: 1 }]);
    expect(Object.fromEntries(counted.map(({ name, ...one }) => [name, one]))).toEqual(
      sumsBy('group', client.writes),
    );
    expect(Object.fromEntries(busiestKeys.map(({ key, ...one }) => [key, one]))).toEqual(
      sumsBy('key', client.writes),
    );
    for (const field of ['writes', 'writtenBytes', 'growthBytes'] as const)
      expect(timeline.reduce((sum, one) => sum + (one[field] ?? 0), 0)).toBe(total?.[field]);
    expect(gaps.map(({ reason }) => reason)).toContain('not-recorded');
    expect((await read('--prefix', '/app/')).total).toEqual(
      sumsBy('group', client.writes)['/app/'],
    );

    const text = await callE2d('usage', ...since, ...flags);
    expect(text.out).toMatch(/^Gap: .*not in the change log$/m);
    const log = await callE2d('snapshot', 'log', ...since, '--key', pinned, '--yaml', ...access);
    expect(log.out).toMatch(/likely writer: kubectl-edit\n.*- +level: info\n +\+ +level: debug\n/s);

    for (const path of await readdir(store.directory, { recursive: true }))
      if (path.endsWith('etcd.backup.gz')) await truncate(join(store.directory, path), 100);
    const damaged = await callE2d('usage', ...since, ...flags);
    expect(damaged).toMatchObject({ exit: 1, out: '' });
    expect(damaged.err).toContain('Cannot count the writes after snapshot');
    for (const args of [
      ['--since', '0'],
      [import.meta.filename, ...since],
      ['2h', '--since', '1h'],
    ])
      expect(await callE2d('usage', ...args, ...access)).toMatchObject({ exit: 2, out: '' });
  },
);
