import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type {
  Bounds,
  ObjectStore,
} from '../../../../../src/adapters/object-stores/object-store.ts';
import { proofOfSnapshot } from '../../../../../src/cluster/backup/digests/stored-proofs.ts';
import { backupMetaSchema } from '../../../../../src/cluster/backup/listing/backup-meta.ts';
import { snapshotRecordSchema } from '../../../../../src/cluster/backup/listing/snapshot-record.ts';
import {
  type SaveSnapshotOptions,
  saveSnapshot,
} from '../../../../../src/cluster/backup/snapshots/save-snapshot.ts';
import type {
  SaveProgress,
  SnapshotSource,
} from '../../../../../src/cluster/backup/snapshots/snapshot-source.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { buildEntry } from '../listing/build-entries.ts';

const id = '2026-11-21T10:00:00Z-000000012345-a1b2c3';
const [uploadMarker, data, record, meta] = [
  'e2d.begun.json',
  'etcd.backup.gz',
  'e2d.json',
  '_etcd_backup.meta',
].map((name) => `${id}/${name}`) as [string, string, string, string];
const files = [uploadMarker, data, record, meta];

const database = Buffer.alloc(8_192, 'keys');
database.writeUInt32LE(0xed0cdaed, 16);
database.writeUInt32LE(2, 20);
database.writeUInt32LE(4_096, 24);
const content = Buffer.concat([database, createHash('sha256').update(database).digest()]);

const member = { id: 'a1', name: 'one', peerUrls: ['p'], clientUrls: ['c'], learner: false };

/** A source that records its calls and the abort signal of each stream. */
function scriptedSource(pieces: readonly Buffer[] = [content]) {
  const calls: string[] = [];
  const streamSignals: AbortSignal[] = [];
  const source: SnapshotSource = {
    async status() {
      calls.push('status');
      return { revision: 12_345, raftTerm: 3, raftAppliedIndex: 77, version: '3.6.14' };
    },
    async members() {
      calls.push('members');
      return [member, { ...member, id: 'b2', learner: true }];
    },
    async stream({ signal }) {
      calls.push('stream');
      streamSignals.push(signal);
      return { totalBytes: content.length, chunks: Readable.from(pieces) };
    },
    isSilent: async () => false,
  };
  return { source, calls, streamSignals };
}

function optionsFor(objects: ObjectStore, overrides: Partial<SaveSnapshotOptions> = {}) {
  return {
    source: scriptedSource().source,
    store: { objects, single: async () => null },
    describe: {
      lineage: 'line',
      parent: null,
      requiredSize: 3,
      e2dVersion: '0.1.0',
      retention: { allMs: 1, hourlyMs: 2, dailyMs: 3, count: null },
      trigger: 'interval',
    },
    compression: 'none',
    key: null,
    past: { newest: null, isInDoubt: false },
    signal: new AbortController().signal,
    wallTime: () => new Date('2026-11-21T10:00:00.900Z'),
    randomSuffix: () => 'a1b2c3',
    ...overrides,
  } satisfies SaveSnapshotOptions;
}

type Operation = 'create' | 'read' | 'remove';
type Override = (key: string, real: () => Promise<unknown>) => Promise<unknown>;

/** The in-memory backup store with one operation overridden. */
function storeWith(memory: MemoryStore, operation: Operation, override: Override): ObjectStore {
  const intercept = (key: string, real: () => Promise<unknown>) =>
    override(key, real) as Promise<never>;
  return {
    place: memory.place,
    list: (prefix, bounds) => memory.list(prefix, bounds),
    create: (key, body, bounds) => memory.create(key, body, bounds),
    replace: (key, text, bounds) => memory.replace(key, text, bounds),
    read: (key, bounds) => memory.read(key, bounds),
    remove: (key, bounds) => memory.remove(key, bounds),
    close: () => memory.close(),
    ...(operation === 'create' && {
      create: (key: string, body: AsyncIterable<Uint8Array>, bounds: Bounds) =>
        intercept(key, () => memory.create(key, body, bounds)),
    }),
    ...(operation === 'read' && {
      read: (key: string, bounds: Bounds) => intercept(key, () => memory.read(key, bounds)),
    }),
    ...(operation === 'remove' && {
      remove: (key: string, bounds: Bounds) => intercept(key, () => memory.remove(key, bounds)),
    }),
  };
}

describe('saving a snapshot', () => {
  test('writes the data, reads it back, and then publishes the metadata', async () => {
    const memory = new MemoryStore();
    await saveSnapshot(optionsFor(memory));
    expect(memory.calls).toEqual([
      `create ${uploadMarker}`,
      `create ${data}`,
      `read ${data}`,
      `create ${record}`,
      `create ${meta}`,
    ]);
  });

  test('queries etcd’s status and members before it streams the snapshot', async () => {
    const { source, calls } = scriptedSource();
    await saveSnapshot(optionsFor(new MemoryStore(), { source }));
    expect(calls).toEqual(['status', 'members', 'stream', 'status']);
  });

  test('records how far clients wrote before etcd fixed the content', async () => {
    const { source, calls } = scriptedSource();
    const status: SnapshotSource['status'] = async (bounds) => ({
      ...(await source.status(bounds)),
      revision: calls.includes('stream') ? 12_350 : 12_345,
    });
    const options = optionsFor(new MemoryStore(), { source: { ...source, status } });
    expect(await saveSnapshot(options)).toMatchObject({ revision: 12_345, revisionAtMost: 12_350 });
  });

  const scanThat = (add: () => Promise<never>) => () => ({ add, finish: add, discard: vi.fn() });

  test('continues without digests if the keys cannot be read, and reports that (S19)', async () => {
    const full = new Error('the disk is full');
    const [onScanFailed, memory] = [vi.fn(), new MemoryStore()];
    const options = optionsFor(memory, {
      scan: scanThat(() => Promise.reject(full)),
      onScanFailed,
    });
    expect(proofOfSnapshot(await saveSnapshot(options), [])).toMatchObject({ digests: '' });
    expect(onScanFailed).toHaveBeenCalledExactlyOnceWith(full);
    expect(memory.keys).toHaveLength(files.length);
  });

  test('leaves nothing if it is aborted while it reads the keys', async () => {
    const controller = new AbortController();
    const scan = scanThat(async () => {
      controller.abort(new Error('the leader changed'));
      throw new Error('aborted');
    });
    const memory = new MemoryStore();
    const saving = saveSnapshot(optionsFor(memory, { scan, signal: controller.signal }));
    await expect(saving).rejects.toThrow('the leader changed');
    expect(memory.keys).toEqual([]);
  });

  test('copies the machine id of a dead member from the previous snapshot', async () => {
    const known = { ...member, peerUrls: ['p'], clientUrls: ['c'], machine: 'i-1' };
    const past = { newest: buildEntry({ members: [known] }), isInDoubt: false };
    const options = optionsFor(new MemoryStore(), { past });
    const machineIds = async (machines?: Readonly<Record<string, string>>) => {
      const describe = { ...options.describe, ...(machines && { machines }) };
      const saved = await saveSnapshot({
        ...options,
        describe,
        store: optionsFor(new MemoryStore()).store,
      });
      return saved.members.map(({ machine }) => machine);
    };
    expect(await machineIds({ q: 'i-2' })).toEqual(['i-1', undefined]);
    expect(await machineIds({ p: '' }), 'it lives, and does not say').toEqual([
      undefined,
      undefined,
    ]);
    expect(await machineIds(), 'nobody says').toEqual([undefined, undefined]);
  });

  test('writes metadata for both e2d and etcd-manager', async () => {
    const memory = new MemoryStore();
    const saved = await saveSnapshot(optionsFor(memory));
    const stored = Buffer.from(await bytesOf(memory, data));
    expect(saved).toMatchObject({
      id,
      takenAt: '2026-11-21T10:00:00Z',
      lineage: 'line',
      revision: 12_345,
      raftTerm: 3,
      raftIndex: 77,
      stored: { sizeBytes: stored.length, sha256: sha256(stored) },
      content: { sizeBytes: content.length, sha256: sha256(content) },
      compression: 'none',
      encryptionKeyId: null,
      hashKv: null,
      trigger: 'interval',
    });
    const text = memory.text(record) ?? '';
    expect(snapshotRecordSchema.parse(JSON.parse(text))).toEqual(saved);
    expect(backupMetaSchema.parse(JSON.parse(memory.text(meta) ?? ''))).toEqual({
      etcdVersion: '3.6.14',
      takenAtSeconds: Date.parse('2026-11-21T10:00:00Z') / 1_000,
      clusterSpec: { memberCount: 1, etcdVersion: '3.6.14' },
    });
    expect(JSON.parse(memory.text(uploadMarker) ?? '')).toEqual({
      lineage: 'line',
      begunAt: '2026-11-21T10:00:00Z',
    });
  });

  test('reports progress', async () => {
    const updates: SaveProgress[] = [];
    const onProgress = (progress: SaveProgress) => updates.push(progress);
    await saveSnapshot(optionsFor(new MemoryStore(), { onProgress }));
    expect(updates.map(({ phase }) => phase)).toEqual(['streaming', 'checking']);
    const [streamed, checked] = updates;
    expect(streamed).toMatchObject({ doneBytes: content.length, totalBytes: content.length });
    expect(checked?.doneBytes).toBe(checked?.totalBytes);
  });
});

describe('a rollback is detected by comparing with the newest snapshot of the lineage', () => {
  const now = { revision: 12_345, raftTerm: 3, raftIndex: 77 };
  test.each([
    ['goes on', { revision: 12_000, raftTerm: 2, raftIndex: 60 }, 4],
    ['rests', now, 4],
    ['is at a lower revision', { ...now, revision: 12_346 }, 5],
    ['has a higher revision but a lower Raft term', { ...now, revision: 9, raftTerm: 4 }, 5],
    ['has a higher revision but a lower Raft index', { ...now, revision: 9, raftIndex: 78 }, 5],
  ])('when the cluster %s', async (_, before, ordinal) => {
    const newest = buildEntry({ ...before, ordinal: 4 });
    const ordinalWith = async (isInDoubt: boolean) => {
      const past = { newest, isInDoubt };
      return (await saveSnapshot(optionsFor(new MemoryStore(), { past }))).ordinal;
    };
    expect(await ordinalWith(false)).toBe(ordinal);
    expect(await ordinalWith(true)).toBeGreaterThan(100);
  });
});

describe('a snapshot that fails', () => {
  const codes = ['E2D_STORE_UNREACHABLE', 'E2D_STORE_FULL'];
  const cases = files.flatMap((key) => codes.map((code) => [key, code] as const));

  test.each(cases)('while %s is written (%s) is removed', async (key, code) => {
    const memory = new MemoryStore();
    memory.fail('create', code, { prefix: key });
    const { source, streamSignals } = scriptedSource();
    await expect(saveSnapshot(optionsFor(memory, { source }))).rejects.toMatchObject({ code });
    expect(memory.keys).toEqual([]);
    expect(streamSignals.every(({ aborted }) => aborted)).toBe(true);
  });

  test.each(files)('although %s was written is removed, metadata first', async (failing) => {
    const memory = new MemoryStore();
    const store = storeWith(memory, 'create', async (key, real) => {
      await real();
      if (key === failing) throw new Error('the answer was lost');
    });
    await expect(saveSnapshot(optionsFor(store))).rejects.toThrow('the answer was lost');
    expect(memory.keys).toEqual([]);
    const written = files.slice(0, files.indexOf(failing) + 1);
    const removals = memory.calls.filter((call) => call.startsWith('remove'));
    expect(removals).toEqual(written.reverse().map((key) => `remove ${key}`));
  });

  test('stays complete if its metadata cannot be removed', async () => {
    const memory = new MemoryStore();
    memory.fail('remove', 'E2D_STORE_UNREACHABLE', { prefix: meta });
    const store = storeWith(memory, 'create', async (key, real) => {
      await real();
      if (key === meta) throw new Error('the answer was lost');
    });
    const left: string[] = [];
    const onLeftBehind = (key: string) => left.push(key);
    await expect(saveSnapshot(optionsFor(store, { onLeftBehind }))).rejects.toThrow('lost');
    expect(memory.keys).toEqual([...files].sort());
    expect(left).toEqual([...files].reverse());
  });

  test.each(files.slice(0, 3))(
    'is not published when nothing can be removed (at %s)',
    async (key) => {
      const memory = new MemoryStore();
      memory.fail('create', 'E2D_STORE_FAILED', { prefix: files[files.indexOf(key) + 1] ?? '' });
      memory.fail('remove', 'E2D_STORE_FAILED');
      const left: string[] = [];
      const onLeftBehind = (one: string) => left.push(one);
      const saving = saveSnapshot(optionsFor(memory, { onLeftBehind }));
      await expect(saving).rejects.toMatchObject({ code: 'E2D_STORE_FAILED' });
      expect(memory.keys).not.toContain(meta);
      expect(left).toContain(key);
    },
  );

  test.each([
    ['with a bit flipped', (bytes: Buffer) => bytes.fill(bytes.readUInt8(99) ^ 1, 99, 100)],
    ['cut short', (bytes: Buffer) => bytes.subarray(0, -1)],
    ['longer', (bytes: Buffer) => Buffer.concat([bytes, bytes.subarray(0, 1)])],
    ['empty', (bytes: Buffer) => bytes.subarray(0, 0)],
  ])('because it reads back %s is removed', async (_, damage) => {
    const memory = new MemoryStore();
    const store = storeWith(memory, 'read', async () =>
      Readable.from([damage(Buffer.from(await bytesOf(memory, data)))]),
    );
    const saving = saveSnapshot(optionsFor(store));
    await expect(saving).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
    expect(memory.keys).toEqual([]);
  });

  test('because it cannot be read back is removed', async () => {
    const memory = new MemoryStore();
    memory.fail('read', 'E2D_STORE_UNREACHABLE');
    const saving = saveSnapshot(optionsFor(memory));
    await expect(saving).rejects.toMatchObject({ code: 'E2D_STORE_UNREACHABLE' });
    expect(memory.keys).toEqual([]);
  });

  test.each([
    ['is truncated', [content.subarray(0, 4_000)]],
    ['does not match its own hash', [content.subarray(0, -1), Buffer.of(0)]],
    ['is empty', []],
  ])('because etcd’s stream %s is removed', async (_, pieces) => {
    const memory = new MemoryStore();
    const { source } = scriptedSource(pieces);
    const saving = saveSnapshot(optionsFor(memory, { source }));
    await expect(saving).rejects.toMatchObject({ code: expect.stringMatching(/^E2D_SNAPSHOT_/) });
    expect(memory.keys).toEqual([]);
  });

  test.each(['status', 'members'] as const)('at %s has written nothing', async (call) => {
    const memory = new MemoryStore();
    const source = { ...scriptedSource().source, [call]: () => Promise.reject(new Error(call)) };
    const saving = saveSnapshot(optionsFor(memory, { source }));
    await expect(saving).rejects.toThrow(call);
    expect(memory.calls).toEqual([]);
  });

  test.each(['create', 'read'] as const)(
    'because it is aborted during a %s is removed',
    async (operation) => {
      for (const key of operation === 'create' ? files : [data]) {
        const memory = new MemoryStore();
        const controller = new AbortController();
        const store = storeWith(memory, operation, (at, real) => {
          if (at === key) controller.abort(new Error('the leader changed'));
          return real();
        });
        const saving = saveSnapshot(optionsFor(store, { signal: controller.signal }));
        await expect(saving).rejects.toThrow('the leader changed');
        expect(memory.keys).toEqual([]);
      }
    },
  );

  test('because its id already exists leaves the existing one intact', async () => {
    const memory = new MemoryStore();
    await saveSnapshot(optionsFor(memory));
    const before = memory.keys.map((key) => memory.text(key));
    const saving = saveSnapshot(optionsFor(memory));
    await expect(saving).rejects.toMatchObject({ code: 'E2D_STORE_EXISTS' });
    expect(memory.keys.map((key) => memory.text(key))).toEqual(before);
  });
});

async function bytesOf(memory: MemoryStore, key: string): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  const { signal } = new AbortController();
  for await (const part of await memory.read(key, { signal })) parts.push(part);
  return Buffer.concat(parts);
}

function sha256(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

describe('S19: a backup store that blocks etcd', () => {
  test.each([
    ['etcd is unresponsive', true, 15_000, 'etcd is unresponsive until the transfer ends'],
    ['the upload has almost stalled', false, 601_000, 'only 0 MiB was written in ten minutes'],
  ])('causes the snapshot to be aborted once %s', async (_, isSilent, afterMs, why) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { source, streamSignals } = scriptedSource();
    const memory = new MemoryStore();
    const objects = Object.assign(
      storeWith(memory, 'create', (_key, real) => real()),
      {
        create: (key: string, body: AsyncIterable<Uint8Array>, bounds: Bounds) =>
          key === data
            ? once(bounds.signal, 'abort').then(() => Promise.reject(new Error('ended')))
            : memory.create(key, body, bounds),
      },
    );
    const options = optionsFor(objects, { source: { ...source, isSilent: async () => isSilent } });
    const saving = expect(saveSnapshot(options)).rejects.toThrow(why);
    await expect.poll(() => streamSignals).toHaveLength(1);
    await vi.advanceTimersByTimeAsync(afterMs);
    await saving;
    expect(streamSignals[0]?.aborted).toBe(true);
  });
});
