import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { Etcd3 } from 'etcd3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { createEtcdEndpoint } from '../../../../../src/adapters/etcd/client/create-endpoint.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import type { Bounds, OpenStore } from '../../../../../src/adapters/object-stores/object-store.ts';
import { digestsOfFile } from '../../../../../src/cluster/backup/digests/scan-database.ts';
import { proofOfSnapshot } from '../../../../../src/cluster/backup/digests/stored-proofs.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { unpackSnapshot } from '../../../../../src/cluster/backup/formats/unpack-snapshot.ts';
import { dataKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { snapshotSourceOf } from '../../../../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import {
  type SaveSnapshotOptions,
  saveSnapshot,
} from '../../../../../src/cluster/backup/snapshots/save-snapshot.ts';
import { saveToFile } from '../../../../../src/cluster/backup/snapshots/save-to-file.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../../support/etcd-launcher.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { clouds } from '../../../adapters/object-stores/cloud-fixture.ts';

const run = promisify(execFile);
const { signal } = new AbortController();
const valueBytes = 1024 * 1024;
/** Enough for three parts in an upload to a cloud. */
const valueCount = 12;
/** Twice the memory that a snapshot may use, and more than the buffers on its way can hold. */
const largeValueCount = 96;

let cluster: EtcdCluster;
let endpoint: EtcdEndpoint;
let directory: string;
let etcdctlStatus: Awaited<ReturnType<typeof statusOf>>;

beforeAll(async () => {
  directory = temporaryDirectory('taking');
  cluster = await startEtcdCluster(1);
  endpoint = createEtcdEndpoint(cluster.member(0).clientUrl);
  await fill(0, valueCount);
});

afterAll(async () => {
  endpoint?.close();
  await cluster?.stop();
});

/** Writes the values with these numbers, and records what etcdctl saves afterwards. */
async function fill(from: number, to: number): Promise<void> {
  const client = new Etcd3({ hosts: cluster.member(0).clientUrl });
  const value = randomBytes(valueBytes);
  for (let key = from; key < to; key += 1) {
    value.writeUInt32LE(key);
    await client.put(`/fill/${key}`).value(value);
  }
  client.close();
  etcdctlStatus = await statusOf(await savedByEtcdctl('theirs.db'));
}

async function emptyStore(): Promise<OpenStore> {
  return openFileStore(await mkdtemp(join(directory, 'store-')));
}

function optionsFor(store: OpenStore, more: Partial<SaveSnapshotOptions> = {}) {
  return {
    source: snapshotSourceOf(endpoint),
    store,
    describe: {
      lineage: 'line',
      parent: null,
      requiredSize: 1,
      e2dVersion: '0.1.0',
      retention: { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null },
      trigger: 'request',
    },
    compression: 'none',
    key: null,
    past: { newest: null, isInDoubt: false },
    signal,
    wallTime: () => new Date(),
    randomSuffix: () => randomBytes(3).toString('hex'),
    ...more,
  } satisfies SaveSnapshotOptions;
}

async function runTool(name: string, ...argv: string[]): Promise<string> {
  const path = join(process.env['E2D_ETCD_BIN_DIR'] ?? '', name);
  const { stdout } = await run(path, argv, { env: { PATH: process.env['PATH'] } });
  return stdout;
}

async function statusOf(file: string): Promise<{ hash: number; revision: number }> {
  return JSON.parse(await runTool('etcdutl', 'snapshot', 'status', file, '-w', 'json'));
}

async function savedByEtcdctl(name: string): Promise<string> {
  const file = join(directory, name);
  const { clientUrl } = cluster.member(0);
  await runTool('etcdctl', '--endpoints', clientUrl, 'snapshot', 'save', file);
  return file;
}

/** Lists all keys in a backup store, including those that the catalogue hides. */
async function objectsOf(store: OpenStore) {
  return (await store.objects.list('', { signal })).map(({ key }) => key);
}

async function saveAndCompare(form: Pick<SaveSnapshotOptions, 'compression' | 'key'>) {
  const store = await emptyStore();
  const record = await saveSnapshot(optionsFor(store, { ...form }));
  const to = join(directory, `${record.id}.db`);
  const unpacked = await unpackSnapshot(
    await store.objects.read(`${record.id}/etcd.backup.gz`, { signal }),
    { to, keys: form.key === null ? [] : [form.key], signal },
  );
  expect(unpacked.contentSha256).toBe(record.content.sha256);
  expect(await statusOf(to)).toEqual(etcdctlStatus);
  expect(record.revision).toBe(etcdctlStatus.revision);
  const { revision } = record;
  const digests = await digestsOfFile(to, { from: revision, signal });
  const proof = proofOfSnapshot(record, 'key' in form && form.key ? [form.key] : []);
  expect(proof).toEqual({ first: revision, digests: digests.at(revision) });
  return { store, record };
}

describe('a snapshot in a file', () => {
  test('equals what etcdctl saves, and replaces the previous file', async () => {
    const path = join(directory, 'local.db');
    await writeFile(path, 'the one before');
    const saved = await saveToFile({
      source: snapshotSourceOf(endpoint),
      path,
      compression: 'none',
      signal,
    });
    expect(await statusOf(path)).toEqual(etcdctlStatus);
    expect(saved).toMatchObject({ path, revision: valueCount + 1 });
    expect((await readFile(path)).length).toBe(saved.sizeBytes);
  });

  test('can be compressed', async () => {
    const path = join(directory, 'local.db.gz');
    await saveToFile({ source: snapshotSourceOf(endpoint), path, compression: 'gzip', signal });
    const unzipped = join(directory, 'unzipped.db');
    await writeFile(unzipped, gunzipSync(await readFile(path)));
    expect(await statusOf(unzipped)).toMatchObject({ revision: valueCount + 1 });
  });

  test.each(['streaming', 'checking'] as const)(
    'leaves the previous file unchanged if it is aborted while %s',
    async (at) => {
      const outputDir = await mkdtemp(join(directory, 'file-'));
      const path = join(outputDir, 'local.db');
      await writeFile(path, 'the one before');
      const controller = new AbortController();
      const saving = saveToFile({
        source: snapshotSourceOf(endpoint),
        path,
        compression: 'none',
        signal: controller.signal,
        onProgress: ({ phase }) => phase === at && controller.abort(new Error('stopped')),
      });
      await expect(saving).rejects.toThrow('stopped');
      expect(await readdir(outputDir)).toEqual(['local.db']);
      expect(await readFile(path, 'utf8')).toBe('the one before');
    },
  );
});

describe('a snapshot of a real etcd', () => {
  const key = new SnapshotKey(randomBytes(32));

  test.each([
    ['encrypted', { compression: 'none', key }],
    ['compressed', { compression: 'gzip', key: null }],
  ] as const)('equals what etcdctl saves: %s', async (_, form) => {
    await saveAndCompare(form);
  });

  test.each(clouds)('can be stored in $name', async ({ start }) => {
    const { store, end } = await start();
    onTestFinished(() => end().then(() => void vi.unstubAllEnvs()));
    const record = await saveSnapshot(optionsFor(store));
    const { entries } = await new Catalogue(store).list({ signal });
    expect(entries).toMatchObject([{ id: record.id, storedBytes: record.stored.sizeBytes }]);
    const to = join(directory, `${record.id}.db`);
    const stored = await store.objects.read(dataKey(record.id), { signal });
    const unpacked = await unpackSnapshot(stored, { to, keys: [], signal });
    expect(unpacked).toMatchObject({ contentSha256: record.content.sha256, hasTrailer: true });
  });

  test('gets a unique ID when two are taken concurrently', async () => {
    const store = await emptyStore();
    const [one, other] = await Promise.all([
      saveSnapshot(optionsFor(store)),
      saveSnapshot(optionsFor(store)),
    ]);
    expect(one.id).not.toBe(other.id);
    const { entries } = await new Catalogue(store).list({ signal });
    expect(entries.map(({ id }) => id).sort()).toEqual([one.id, other.id].sort());
  });
});

// The database stays large from here on.
describe('a snapshot of a large database', () => {
  beforeAll(() => fill(valueCount, largeValueCount));

  test('equals what etcdctl saves, and appears in the catalogue with its record', async () => {
    const { store, record } = await saveAndCompare({ compression: 'none', key: null });
    const { entries, problems, unfinished } = await new Catalogue(store).list({ signal });
    expect(entries).toMatchObject([{ kind: 'e2d', id: record.id, record, proof: null }]);
    expect({ problems, unfinished }).toEqual({ problems: [], unfinished: [] });
  });

  test('S19: is aborted if it blocks a defragmentation', async () => {
    const store = await emptyStore();
    let defragmented: Promise<void> | undefined;
    const stuck: OpenStore = {
      ...store,
      objects: Object.assign(Object.create(store.objects), {
        place: store.objects.place,
        async create(key: string, body: AsyncIterable<Uint8Array>, bounds: Bounds) {
          if (!key.endsWith('.gz')) return store.objects.create(key, body, bounds);
          for await (const _ of body) {
            defragmented = endpoint.defragment({ signal });
            await once(bounds.signal, 'abort');
          }
          return null;
        },
      }),
    };
    await expect(saveSnapshot(optionsFor(stuck))).rejects.toThrow('etcd is defragmenting');
    await defragmented;
    await endpoint.linearizableRead({ timeoutMs: 60_000 });
  });

  test('does not buffer data for a slow backup store', async () => {
    const store = await emptyStore();
    let startMb = 0;
    let peakMb = 0;
    const slow: OpenStore = {
      ...store,
      objects: Object.assign(Object.create(store.objects), {
        place: store.objects.place,
        async create(key: string, body: AsyncIterable<Uint8Array>) {
          for await (const _ of key.endsWith('.gz') ? body : []) {
            startMb ||= externalMemoryMb();
            await new Promise((resolve) => setTimeout(resolve, 1));
            peakMb = Math.max(peakMb, externalMemoryMb());
          }
          if (key.endsWith('.gz')) throw new Error('enough');
        },
      }),
    };
    await expect(saveSnapshot(optionsFor(slow))).rejects.toThrow('enough');
    expect(startMb).toBeGreaterThan(0);
    expect(peakMb - startMb).toBeLessThan(48);
  });
});

function externalMemoryMb(): number {
  return process.memoryUsage().external / 2 ** 20;
}

describe('an unfinished snapshot', () => {
  test('leaves nothing behind when it is cancelled midway', async () => {
    const store = await emptyStore();
    const controller = new AbortController();
    const saving = saveSnapshot(
      optionsFor(store, {
        signal: controller.signal,
        onProgress: ({ doneBytes, totalBytes }) => {
          if (doneBytes > (totalBytes ?? 0) / 2) controller.abort(new Error('no longer leader'));
        },
      }),
    );
    await expect(saving).rejects.toThrow('no longer leader');
    expect(await objectsOf(store)).toEqual([]);
  });

  // This test comes last, because it kills the etcd that all tests share.
  test('leaves nothing behind when etcd is killed midway', async () => {
    const store = await emptyStore();
    let killed: Promise<void> | undefined;
    const saving = saveSnapshot(
      optionsFor(store, {
        onProgress: ({ phase }) => {
          if (phase === 'streaming') killed ??= cluster.member(0).kill();
        },
      }),
    );
    await expect(saving).rejects.toMatchObject({ name: 'EtcdError', code: 'unavailable' });
    await killed;
    expect(await objectsOf(store)).toEqual([]);
  });
});
