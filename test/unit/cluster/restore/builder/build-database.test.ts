import { readdir, readFile, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { StoredEvent } from '../../../../../machines/backup/change-log-segments.ts';
import { encodeMeta, newestMetaIn } from '../../../../../src/adapters/etcd/data-dir/bolt-file.ts';
import { findDatabaseDefect } from '../../../../../src/adapters/etcd/data-dir/check-database.ts';
import { readCompactionMark } from '../../../../../src/adapters/etcd/data-dir/database-end.ts';
import { RecordIndex } from '../../../../../src/cluster/restore/builder/record-index.ts';
import { recordName } from '../../../../../src/cluster/restore/builder/stored-form.ts';
import { fitQuota } from '../../../../../src/cluster/restore/fit-quota.ts';
import { prepareExport } from '../../../../../src/cluster/restore/offline/prepare-export.ts';
import type { ReplayRequest } from '../../../../../src/cluster/restore/offline/replay.ts';
import { replayChanges } from '../../../../../src/cluster/restore/offline/replay-changes.ts';
import { type Buckets, readBuckets, writeBuckets } from '../../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

const { signal } = new AbortController();

const put = (name: string, version = 1, bytes = 10): StoredEvent => {
  const [key, value] = [Buffer.from(name), Buffer.alloc(bytes, version)];
  return { kind: 'put', key, value, version, createRevision: 2 };
};
const deletion = (name: string): StoredEvent => ({ kind: 'delete', key: Buffer.from(name) });

async function emptyDatabase(more: Buckets = {}, pageSize?: number) {
  const workDir = temporaryDirectory('builder');
  const file = join(workDir, 'db');
  await writeBuckets(file, { alarm: {}, key: {}, lease: {}, meta: {}, ...more }, pageSize);
  const request = { file, workDir, signal, binaries: () => expect.unreachable('etcd is needed') };
  /** The first transaction gets revision 2. */
  const replay = (transactions: StoredEvent[][], options: Partial<ReplayRequest> = {}) => {
    async function* changes() {
      const seen = { fromMs: 0, toMs: 0 };
      yield transactions.map((events, at) => ({ revision: 2 + at, seen, leases: [], events }));
    }
    return replayChanges({ ...request, integrity: 'known', changes: changes(), ...options });
  };
  const compact = () => prepareExport({ ...request, bumpTo: undefined });
  return { ...request, replay, compact };
}

test.each([1024, 65_536])('unknown buckets are copied, with pages of %i bytes', async (size) => {
  const many = Array.from({ length: 1_200 }, (_, at) => [`k${at}`, Buffer.alloc(at % 900, at)]);
  const vendor = { inner: Object.fromEntries(many), empty: {}, large: Buffer.alloc(300_000, 1) };
  const { file, workDir, replay } = await emptyDatabase({ vendor }, size);
  expect(await replay([[put('a')]])).toBe(2);
  expect((await readBuckets(file))['vendor']).toEqual(vendor);
  expect(await findDatabaseDefect(file, signal)).toBeNull();
  expect(await readdir(workDir)).toEqual(['db']);
});

test('S4: the history does not depend on how often the database was rewritten', async () => {
  const writes = Array.from({ length: 30 }, (_, at) => [put('a', at + 1, 20_000)]);
  const build = async (padding: number) => {
    const { file, replay } = await emptyDatabase({ vendor: { padding: Buffer.alloc(padding) } });
    await replay(writes, { batchBytes: 240_000, forgetBefore: () => Infinity });
    expect(await readCompactionMark(file)).toBe(25);
    return (await readBuckets(file))['key'] ?? {};
  };
  const rewrittenOften = await build(0);
  expect(Object.keys(rewrittenOften)).toHaveLength(7);
  expect(await build(2_000_000)).toEqual(rewrittenOften);
});

test.each([
  [undefined, 1_000_000],
  [1_000, 1_000_000],
  [1_000, 1],
])(
  'a replay writes the same export as a second pass (bump %s, batches of %i)',
  async (bumpTo, batchBytes) => {
    const writes = [[put('a'), put('b')], [put('a', 2, 50_000)], [put('c')], [deletion('b')]];
    const asExport = { bumpTo, clearsMembers: true };
    const buckets = { alarm: { full: Buffer.of(1) }, members: { old: Buffer.of(1) } };
    const [once, twice] = [await emptyDatabase(buckets), await emptyDatabase(buckets)];
    await once.replay(writes, { batchBytes, asExport });
    await twice.replay(writes, { batchBytes });
    await prepareExport({ ...twice, ...asExport });
    expect(await readBuckets(once.file)).toEqual(await readBuckets(twice.file));
  },
);

test.each([
  ['skips a version', [put('a', 3)]],
  ['creates a key that exists', [put('a')]],
  ['deletes a missing key', [put('b'), deletion('c')]],
  ['has no events', []],
])('S26: a change that %s is refused', async (_, events) => {
  const { replay } = await emptyDatabase();
  const outcome = await replay([[put('a')], events]).catch((error) => error);
  expect(outcome).toMatchObject({ code: 'E2D_CHAIN_BROKEN', lastGoodRevision: 2 });
});

// 0.5.0 makes a request of 90 bytes of each change. A full last batch keeps its history.
test.each([
  [180, 3],
  [181, 4],
])('S4: batches end where they do in 0.5.0, with %i bytes', async (batchBytes, mark) => {
  const { file, replay } = await emptyDatabase();
  const writes = [1, 2, 3, 4].map((version) => [put('a', version)]);
  await replay(writes, { batchBytes, forgetBefore: () => Infinity });
  expect(await readCompactionMark(file)).toBe(mark);
});

test.each(['key', 'meta'])('a page of "%s" that claims gigabytes is not read', async (bucket) => {
  const { file, replay } = await emptyDatabase({ [bucket]: { damaged: Buffer.of(1) } });
  const bytes = await readFile(file);
  const meta = { ...(newestMetaIn(bytes) ?? expect.unreachable()), pageCount: 500_000 };
  bytes.set(encodeMeta(meta, 2), 4096 + 16);
  const damaged = bytes.subarray(bytes.indexOf('damaged') & -4096).subarray(0, 4096);
  // Move the page to the end, so that it overlaps no other.
  const [from, to] = [damaged.readUInt32LE(0), bytes.length / 4096];
  bytes.writeUInt32LE(to, bytes.indexOf(`${bucket}${String.fromCharCode(from)}`) + bucket.length);
  damaged.writeUInt32LE(to, 0);
  damaged.writeUInt32LE(490_000, 12);
  await writeFile(file, [bytes, damaged]);
  await truncate(file, meta.pageCount * 4096);
  const before = process.resourceUsage().maxRSS;
  await expect(replay([[put('a')]])).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
  expect(process.resourceUsage().maxRSS - before).toBeLessThan(500_000);
});

test('damage in any bucket is blamed on the snapshot', async () => {
  const value = Buffer.from('x');
  const { file, replay } = await emptyDatabase({ authUsers: { alice: value, bob: value } });
  await writeFile(file, (await readFile(file, 'latin1')).replace('alice', 'zlice'), 'latin1');
  await expect(replay([[put('a')]])).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
});

test('an export keeps the live keys, and every record of its last revision', async () => {
  const { file, replay, compact } = await emptyDatabase();
  await replay([[put('a'), put('b'), put('c')], [deletion('c')], [deletion('a'), put('a')]]);
  await compact();
  const names = [recordName(2, 1), recordName(4, 0, true), recordName(4, 1)];
  expect(Object.keys((await readBuckets(file))['key'] ?? {})).toEqual(
    names.map((name) => name.toString('latin1')),
  );
});

test('S35: an export that has lost a key is refused', async () => {
  const { replay, compact } = await emptyDatabase();
  await replay([[put('a')], [put('b')]]);
  const bug = vi.spyOn(RecordIndex.prototype, 'isLiveAt').mockReturnValue(false);
  onTestFinished(() => bug.mockRestore());
  expect(await compact().catch((error) => error.code)).toBe('E2D_RESTORE_FAILED');
});

test.each([
  ['3.5.4', 3],
  ['3.5.5', 1],
])('S4: a revision of 10 MB is a batch as in 0.5.0, with etcd %s', async (etcdVersion, mark) => {
  const { file, replay } = await emptyDatabase();
  const writes = [[put('a')], [put('b', 1, 10_000_000)], [put('c')]];
  await replay(writes, { etcdVersion, forgetBefore: () => Infinity });
  expect(await readCompactionMark(file)).toBe(mark);
});

test('keys that differ only in their length, order or last byte are told apart', async () => {
  const { replay } = await emptyDatabase();
  const long = [255, 256, 300].flatMap((length) =>
    ['a', 'b'].map((end) => 'x'.repeat(length) + end),
  );
  const names = ['\0', '\0\0', 'ab', 'ba', 'aa', 'bb', ...long];
  expect(await replay([1, 2].map((version) => names.map((name) => put(name, version))))).toBe(3);
});

test.each([
  ['a bump', true, 3, 100_000, 1],
  ['a larger quota', true, 3, 10_000_000, 10],
  ['no bump and one member', false, 1, 100_000, 1],
  ['no bump and several members', false, 3, 100_000, 10],
])('S4: a restored history and its quota: %s', async (_, isBumped, memberCount, quota, records) => {
  const { replay, ...request } = await emptyDatabase();
  await replay(Array.from({ length: 10 }, (_, at) => [put('a', at + 1, 20_000)]));
  const alarm = { nospace: Buffer.alloc(0) };
  await writeBuckets(request.file, { ...(await readBuckets(request.file)), alarm });
  const etcdArgs = [`--quota-backend-bytes=${quota}`];
  await fitQuota({ ...request, isBumped, memberCount, etcdArgs });
  const buckets = await readBuckets(request.file);
  expect(Object.keys(buckets['key'] ?? {})).toHaveLength(records);
  expect(buckets['alarm']).toEqual(alarm);
});
