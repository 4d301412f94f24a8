import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { StoredRevision } from '../../../../../../machines/backup/change-log-segments.ts';
import { BackgroundCompaction } from '../../../../../../src/cluster/backup/change-log/background-compaction.ts';
import { requirePlan } from '../../../../../../src/cluster/backup/change-log/follow-plan.ts';
import { listChangeLog } from '../../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import {
  IndexBuilder,
  type KeyFilter,
} from '../../../../../../src/cluster/backup/change-log/segments/key-index.ts';
import {
  encodeMerged,
  readMerged,
} from '../../../../../../src/cluster/backup/change-log/segments/merged-format.ts';
import { readChangeLog } from '../../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { readSegment } from '../../../../../../src/cluster/backup/change-log/segments/read-segment.ts';
import { RunningHash } from '../../../../../../src/cluster/backup/change-log/segments/running-hash.ts';
import { readSegmentEnds } from '../../../../../../src/cluster/backup/digests/stored-proofs.ts';
import type { SnapshotKey } from '../../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { latin1Of } from '../../../../../../src/cluster/backup/key-history/key-selection.ts';
import { BackupReader } from '../../../../../../src/cluster/backup/listing/backup-reader.ts';
import { Catalogue } from '../../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { BusyLog } from '../../../../../support/busy-backup.ts';
import { MemoryStore } from '../../../../../support/memory-store.ts';
import { joined, keyOf } from '../../formats/samples.ts';
import { buildRecord, objectsOf } from '../../listing/build-entries.ts';

const { signal } = new AbortController();
const key = keyOf(7);
const named = (name: string) => (one: string) => one === name;

/** A backup store with one snapshot and its change log. */
class Backup {
  readonly record;
  readonly objects;
  readonly log;
  readonly key: SnapshotKey | null;
  readonly written: StoredRevision[] = [];
  readonly segmentKeys: string[] = [];

  constructor(encryptionKey: SnapshotKey | null = null) {
    this.key = encryptionKey;
    this.record = buildRecord({ revision: 10, encryptionKeyId: encryptionKey?.id ?? null });
    this.objects = new MemoryStore(objectsOf(this.record));
    this.log = new BusyLog(this.record, encryptionKey);
  }

  async add(...changes: readonly StoredRevision[]): Promise<void> {
    const [name, bytes] = await this.log.segment(changes);
    this.objects.put(name, bytes);
    this.segmentKeys.push(name);
    this.written.push(...changes);
  }

  /** Adds segments of two revisions each. */
  async grow(segments: number): Promise<this> {
    for (let at = 0; at < segments; at += 1) {
      await this.add(this.log.anyChange(200), this.log.anyChange(200));
    }
    return this;
  }

  async compacted(segments: number): Promise<this> {
    await this.grow(segments);
    expect(await this.log.compact(this.objects)).toEqual([]);
    return this;
  }

  merged(kind = /-(merged|index)-/): string[] {
    return this.objects.keys.filter((name) => kind.test(name));
  }

  async bytesOf(name: string): Promise<Buffer> {
    return joined(await this.objects.read(name, { signal }));
  }

  /** Returns the changes, and the objects that were read for them. */
  async read(options: { to?: number; filter?: KeyFilter } = {}) {
    const keys = this.key === null ? [] : [keyOf(9), this.key];
    const log = await listChangeLog(this.objects, this.record, { keys, signal });
    const from = this.objects.calls.length;
    const changes: StoredRevision[] = [];
    for await (const run of readChangeLog(this.objects, log, { signal, ...options })) {
      changes.push(...run);
    }
    return { changes, reads: this.objects.calls.slice(from) };
  }

  /** Checks all changes, and the result of a lookup of every tenth key. */
  async expectIntact(): Promise<void> {
    expect(textOf((await this.read()).changes)).toBe(textOf(this.written));
    const matches = (one: string) => one.endsWith('0');
    const needed = (changes: readonly StoredRevision[]) =>
      textOf(changes.filter(({ events }) => events.some((event) => matches(latin1Of(event.key)))));
    expect(needed((await this.read({ filter: { matches } })).changes)).toBe(needed(this.written));
  }
}

/** Comparing text is much faster than comparing buffers. */
function textOf(changes: readonly StoredRevision[]): string {
  return JSON.stringify(changes);
}

describe('a compacted change log', () => {
  test('is read with few requests at each of three levels', async () => {
    const backup = new Backup();
    await backup.add(backup.log.put('/once/\xff\x00', 'value'));
    await backup.compacted(1_728 + 144 + 12);
    const counts = [/merged-1/, /merged-2/, /index-3/].map((kind) => backup.merged(kind).length);
    expect(counts).toEqual([157, 13, 1]);
    const { changes, reads } = await backup.read();
    expect(textOf(changes)).toBe(textOf(backup.written));
    expect(reads).toHaveLength(13 + 1 + 1);
    const lookup = await backup.read({ filter: { matches: named('/once/\xff\x00') } });
    expect(lookup.changes.map(({ revision }) => revision)).toEqual([11, 3_778, 3_779]);
    expect(lookup.reads, 'one index of each level, and two originals').toHaveLength(5);
  });

  test('S26: restores every revision with the hash that the originals give', async () => {
    const backup = await new Backup(key).compacted(26);
    const view = { catalogue: new Catalogue(backup.objects.open()), keys: [key] };
    const reader = await BackupReader.open(view, { signal });
    const seeker = { lineages: [], etcdVersion: '3.9.0' };
    for (const { revision } of backup.written) {
      const { ranges } = await requirePlan(reader, {
        request: { kind: 'revision', revision },
        seeker,
      });
      const read = async (isOriginalsOnly: boolean) => {
        const [changes, from] = [[] as StoredRevision[], backup.objects.calls.length];
        let digest = '';
        const onDigest = (_: unknown, latest: string) => (digest = latest);
        for await (const one of reader.changes(ranges, { onDigest, isOriginalsOnly }))
          changes.push(one);
        const usesMerged = backup.objects.calls.slice(from).some((call) => /merged/.test(call));
        expect(usesMerged).toBe(!isOriginalsOnly && revision > 12);
        return { digest, changes: textOf(changes) };
      };
      const result = await read(false);
      expect(result.changes).toBe(textOf(backup.written.slice(0, revision - 10)));
      expect(result).toEqual(await read(true));
    }
  });

  test('hides key names if it is encrypted', async () => {
    const shows = async (backup: Backup) => {
      const [name = ''] = backup.merged();
      const bytes = await backup.bytesOf(name);
      const index = gunzipSync(bytes.subarray(4, 4 + bytes.readUInt32BE()));
      return [bytes, index].some((one) => one.includes('/registry/'));
    };
    expect(await shows(await new Backup().compacted(12))).toBe(true);
    expect(await shows(await new Backup(key).compacted(12))).toBe(false);
  });

  test('S1: is still refused if two nodes stored conflicting changes', async () => {
    const backup = await new Backup().compacted(12);
    const other = new BusyLog(backup.record, null);
    backup.objects.put(...(await other.segment([other.put('other', 'history')])));
    const conflict = { message: expect.stringContaining('revision 11 is stored twice') };
    await expect(backup.read()).rejects.toMatchObject(conflict);
    await expect(backup.read({ filter: { matches: () => false } })).rejects.toMatchObject(conflict);
  });
});

describe('a lookup', () => {
  const revisionsFor = async (backup: Backup, filter: KeyFilter, to = Infinity) =>
    (await backup.read({ filter, to })).changes.map(({ revision }) => revision);

  test('reads only the segments with a prefix, a path component or a deletion', async () => {
    const backup = new Backup(key);
    await backup.add(backup.log.put('/registry/widgets/shop/a', '1'));
    await backup.add(backup.log.put('/registry/widgets/other/b', '2'));
    await backup.add(backup.log.delete('/registry/widgets/shop/a'));
    await backup.compacted(9);
    const startsWith = (one: string) => one.startsWith('/registry/widgets/');
    const matches = (one: string) => one.includes('/shop/');
    expect(await revisionsFor(backup, { matches: startsWith })).toEqual([11, 12, 13]);
    expect(await revisionsFor(backup, { matches })).toEqual([11, 13]);
    expect(await revisionsFor(backup, { matches, isDeletionsOnly: true })).toEqual([13]);
  });

  test('of the last change finds it before the target, even inside a segment', async () => {
    const backup = new Backup();
    for (let at = 0; at < 12; at += 1) {
      await backup.add(backup.log.put('other', 'x'), backup.log.put('hot', `${at}`));
    }
    await backup.compacted(0);
    const filter = { matches: named('hot'), isLastOnly: true };
    expect(await revisionsFor(backup, filter)).toEqual([33, 34]);
    expect(await revisionsFor(backup, filter, 21)).toEqual([19, 20, 21]);
  });

  test('reads the segments whose keys do not fit into an index', async () => {
    const backup = new Backup();
    const large = (name: string, megabytes: number) =>
      backup.log.put(name.padEnd(megabytes * 2 ** 20, 'x'), '');
    for (const [name, megabytes] of Object.entries({ a: 9, b: 5, c: 5 })) {
      await backup.add(large(name, megabytes));
    }
    await backup.compacted(9);
    expect(await revisionsFor(backup, { matches: () => false })).toEqual([11, 13]);
  });
});

describe('S26: the originals replace a merged object', () => {
  test.each([
    ['encrypted', key],
    ['not encrypted', null],
  ])('that is damaged or truncated anywhere, %s', async (_, encryptionKey) => {
    const backup = await new Backup(encryptionKey).compacted(12);
    const [name = ''] = backup.merged();
    const intact = await backup.bytesOf(name);
    for (let at = 0; at < intact.length; at += at < 4 ? 1 : Math.ceil(intact.length / 23)) {
      const flipped = Buffer.from(intact);
      flipped.writeUInt8(intact.readUInt8(at) ^ 4, at);
      for (const damaged of [flipped, intact.subarray(0, at)]) {
        backup.objects.put(name, damaged);
        await backup.expectIntact();
      }
    }
  });

  test('that holds a valid segment of another history', async () => {
    const [backup, other] = [new Backup(), new Backup()];
    await backup.add(backup.log.put('key', 'right'), backup.log.put('key', 'right'));
    await other.add(other.log.put('key', 'wrong'));
    await backup.compacted(11);
    const [name = ''] = backup.merged();
    const { index, copies } = await readMerged(await backup.objects.read(name, { signal }), null);
    const wrong = [await other.bytesOf(other.segmentKeys[0] ?? ''), ...copies.slice(1)];
    const segments = index.segments.map((one, at) => ({ ...one, bytes: wrong[at]?.length ?? 0 }));
    backup.objects.put(
      name,
      Buffer.concat(await encodeMerged({ ...index, segments }, wrong, null)),
    );
    await backup.expectIntact();
  });

  test('whose index is not encrypted with the key of the change log', async () => {
    const backup = await new Backup(key).compacted(12);
    const [name = ''] = backup.merged();
    const { index, copies } = await readMerged(await backup.objects.read(name, { signal }), key);
    const empty = { ...new IndexBuilder().index, segments: index.segments };
    backup.objects.put(name, Buffer.concat(await encodeMerged(empty, copies, null)));
    await backup.expectIntact();
  });

  test.each(['E2D_STORE_MISSING', 'E2D_STORE_DENIED'])('that fails with %s', async (code) => {
    const backup = await new Backup().compacted(144);
    backup.objects.fail('read', code, { prefix: backup.merged(/merged-2/)[0] ?? '' });
    expect((await backup.read()).reads, 'the level below is used first').toHaveLength(13);
    await backup.expectIntact();
    for (const prefix of backup.merged()) backup.objects.fail('read', code, { prefix });
    await backup.expectIntact();
  });
});

describe('a deleted segment', () => {
  const keys = [keyOf(9), key];
  const remove = (backup: Backup, at: number) =>
    backup.objects.remove(backup.segmentKeys[at] ?? '', { signal });

  async function planLatest({ objects }: Backup) {
    const from = objects.calls.length;
    const reader = await BackupReader.open(
      { catalogue: new Catalogue(objects.open()), keys },
      { signal },
    );
    const plan = await reader.plan({ kind: 'latest' }, { lineages: [], etcdVersion: '3.9.0' });
    return {
      reader,
      plan,
      merged: new Set(objects.calls.slice(from).filter((call) => /merged/.test(call))),
    };
  }

  test.each([
    ['nowhere', [], 0],
    ['at the start', [0], 1],
    ['in two merged objects', [11, 12], 2],
    ['at the end', [22, 23], 1],
  ])('is read from its copy: %s', async (_, deleted, mergedReads) => {
    for (const encryptionKey of [key, null]) {
      const backup = await new Backup(encryptionKey).compacted(24);
      const source = { objects: backup.objects, keys, signal };
      const { segments } = await listChangeLog(backup.objects, backup.record, source);
      const readEnds = () => Promise.all(segments.map((one) => readSegmentEnds(one, source)));
      const ends = await readEnds();
      for (const at of deleted) await remove(backup, at);
      const { reader, plan, merged } = await planLatest(backup);
      expect([plan.kind, merged.size]).toEqual(['plan', mergedReads]);
      const changes: StoredRevision[] = [];
      for await (const change of reader.changes(plan.ranges)) changes.push(change);
      expect(textOf(changes)).toBe(textOf(backup.written));
      await reader.checkOriginals(plan.ranges);
      expect(await readEnds()).toEqual(ends);
    }
  });

  test('S26: is a gap once no level has an intact copy', async () => {
    const backup = await new Backup().compacted(145);
    await remove(backup, 143);
    const outcomes = [];
    for (const level of [/merged-1/, /merged-2/]) {
      const name = backup.merged(level).at(-1) ?? '';
      backup.objects.put(name, (await backup.bytesOf(name)).subarray(0, -9));
      outcomes.push((await planLatest(backup)).plan);
    }
    expect(outcomes).toMatchObject([{ kind: 'plan' }, { reason: 'gap' }]);
  });

  test('S1: is not left out because its copy is unreachable', async () => {
    const backup = await new Backup().compacted(12);
    await remove(backup, 11);
    backup.objects.fail('read', 'E2D_STORE_UNREACHABLE', { prefix: backup.merged()[0] ?? '' });
    await expect(planLatest(backup)).rejects.toThrow('E2D_STORE_UNREACHABLE');
  });
});

describe('compaction', () => {
  test('S6, S18: only adds objects, and continues after a crash at any merge', async () => {
    const [backup, uninterrupted] = [await new Backup().grow(150), new Backup()];
    await uninterrupted.compacted(150);
    for (const prefix of uninterrupted.merged()) {
      backup.objects.fail('create', 'E2D_STORE_UNREACHABLE', { prefix, times: 1 });
    }
    for (const _ of uninterrupted.merged()) {
      await expect(backup.log.compact(backup.objects)).rejects.toThrow('E2D_STORE_UNREACHABLE');
      await backup.expectIntact();
    }
    await backup.compacted(0);
    expect(backup.objects.keys).toEqual(uninterrupted.objects.keys);
    expect(backup.objects.calls.filter((call) => /^(remove|replace)/.test(call))).toEqual([]);
  });

  test('can run on two nodes at once', async () => {
    const backup = await new Backup(key).grow(24);
    await Promise.all([backup.compacted(0), backup.compacted(0)]);
    expect(backup.merged()).toHaveLength(2);
    await backup.expectIntact();
  });

  test('leaves out a damaged segment, so that readers still report it', async () => {
    const backup = await new Backup(key).grow(12);
    const [, damaged = ''] = backup.segmentKeys;
    backup.objects.put(damaged, (await backup.bytesOf(damaged)).subarray(0, -20));
    expect(await backup.log.compact(backup.objects)).toEqual([expect.stringContaining(damaged)]);
    expect(backup.merged()).toHaveLength(1);
    for (const options of [{}, { filter: { matches: () => false } }]) {
      await expect(backup.read(options)).rejects.toMatchObject({ lastGoodRevision: 12 });
    }
  });

  test('reads the events of a revision one by one, and keeps none', async () => {
    const backup = await new Backup().grow(1);
    const { start } = backup.log;
    const events: unknown[] = [];
    const onEvent = (event: unknown) => events.push(event);
    const stored = await backup.objects.read(backup.segmentKeys[0] ?? '', { signal });
    const options = { start, hash: RunningHash.from(start, null), keys: [], onEvent };
    for await (const revision of readSegment(stored, options)) expect(revision.events).toEqual([]);
    expect(events).toEqual(backup.written.flatMap((revision) => revision.events));
  });

  test.each([200 * 1024, 20 * 2 ** 20])(
    'writes only an index for segments of %i bytes',
    async (sizeBytes) => {
      const backup = await new Backup().grow(12);
      const list = backup.objects.list.bind(backup.objects);
      backup.objects.list = async (...args) =>
        (await list(...args)).map((one) => ({ ...one, sizeBytes }));
      await backup.compacted(0);
      expect(backup.merged()).toEqual([
        expect.stringMatching(/000000000011-index-1-000000000034$/),
      ]);
      await backup.expectIntact();
    },
  );

  test('S19: runs once in twelve segments, and reports a failing backup store once', async () => {
    const backup = await new Backup().grow(5);
    const { objects, log } = backup;
    const problems: string[] = [];
    const parts = { objects, start: log.start, key: null, onStored: () => {} };
    const onProblem = (message: string) => problems.push(message);
    const compaction = new BackgroundCompaction({ ...parts, onProblem }, signal);
    const upload = async (count: number) => {
      for (let at = 0; at < count; at += 1)
        await backup.grow(1).then(() => compaction.noteSegment());
    };
    await upload(11);
    expect(objects.calls).toEqual([]);
    await upload(1 + 7);
    expect(backup.merged()).toHaveLength(2);
    expect(objects.calls, 'each merge lists, reads and writes').toHaveLength(2 * (1 + 12 + 1));
    objects.fail('create', 'E2D_STORE_FULL');
    await upload(24);
    expect(problems).toEqual([expect.stringContaining('E2D_STORE_FULL')]);
    objects.heal();
    await upload(12);
    expect(backup.merged()).toHaveLength(5);
  });
});
