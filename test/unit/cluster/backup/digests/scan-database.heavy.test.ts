import { readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { HashThread } from '../../../../../src/cluster/backup/digests/hash-thread.ts';
import { databaseScanIn } from '../../../../../src/cluster/backup/digests/scan-database.ts';
import { expectedDigest } from '../../../../support/expected-digest.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import {
  branch,
  bucket,
  database,
  deletion,
  leaf,
  pageBytes,
  put,
  record,
  revisionKey,
  root,
} from './bolt-pages.ts';

const live = new AbortController().signal;

async function startThread(): Promise<HashThread> {
  const thread = (await HashThread.start(live)) ?? expect.unreachable();
  onTestFinished(() => thread.stop());
  return thread;
}

async function scanned(bytes: Buffer, { from = 0, step = 1_000, signal = live } = {}) {
  const scan = databaseScanIn()({ from, signal });
  onTestFinished(() => scan.discard());
  for (let at = 0; at < bytes.length; at += step) await scan.add(bytes.subarray(at, at + step));
  return (await scan.finish()).range(0, Infinity);
}

const history = [put(2, 'a', ''), put(3, 'b', 'v', '-7'), deletion(3, 'a'), put(4, 'c')];
const records = history.map(record);
const [early, late] = [leaf(records.slice(0, 2)), leaf(records.slice(2))];
const rangeOf = (...revisions: number[]) => ({
  first: revisions[0],
  digests: revisions.map((revision) => expectedDigest(history, revision)).join(''),
});

test('an empty database is at revision 1', async () => {
  expect(await scanned(database({ 3: root([]) }))).toEqual(rangeOf(1));
});

test('the digests begin at the wanted revision, and always include the last', async () => {
  const withTrailer = Buffer.concat([database({ 3: root(records) }), Buffer.alloc(32, 1)]);
  expect(await scanned(withTrailer, { from: 3 })).toEqual(rangeOf(3, 4));
  expect(await scanned(withTrailer, { from: Infinity })).toEqual(rangeOf(4));
});

test('free pages do not count, and do not hide the pages that they claim', async () => {
  const stale = leaf([record(put(9, 'stale', 'x'.repeat(40 * pageBytes)))]);
  const invalid = leaf([[revisionKey(5), Buffer.from('no record')]]);
  const free = { 2: root(4), 4: stale, 6: invalid, 7: branch([4, 7]) };
  const bytes = database({ ...free, 3: root(9), 5: late, 9: branch([30, 5]), 30: early });
  for (const step of [13, pageBytes, 2 ** 20]) {
    expect(await scanned(bytes, { step })).toEqual(rangeOf(1, 2, 3, 4));
  }
});

test('a value that looks like a page is only a value', async () => {
  const { event } = put(2, 'a', 'x'.repeat(3 * pageBytes));
  const bytes = database({ 3: root(4), 4: leaf([record({ revision: 2, event })]), 5: late });
  const value = bytes.subarray(bytes.indexOf('xxxx')).subarray(0, 3 * pageBytes);
  const written = { revision: 2, event: { ...event, value } };
  expect(await scanned(bytes, { from: 2 })).toEqual({
    first: 2,
    digests: expectedDigest([written]),
  });
});

test('an unfinished compaction ends the history', async () => {
  const meta = { finishedCompactRev: revisionKey(2), scheduledCompactRev: revisionKey(3) };
  const bytes = database({
    3: branch([4, 5]),
    4: leaf([['key', bucket(records.slice(1))]]),
    5: leaf([['meta', bucket(6)]]),
    6: leaf(Object.entries(meta)),
  });
  expect(await scanned(bytes)).toEqual(rangeOf(3, 4));
});

test('a bumped revision keeps the digest, with or without its keyless record', async () => {
  const bump = revisionKey(5e9);
  for (const keys of [records, [...records, [bump, Buffer.of()] as const]]) {
    const bytes = database({ 3: root(keys, [['scheduledCompactRev', bump]]) });
    expect(await scanned(bytes)).toEqual(rangeOf(5e9));
  }
});

const overlapping = Array.from({ length: 60 }, () => leaf([['a', Buffer.alloc(60 * pageBytes)]]));

test.each([
  ['its header is invalid', Buffer.alloc(0)],
  ['it ends within page 4', database({ 3: root(4), 4: early }).subarray(0, -1)],
  ["it lacks etcd's buckets", database({ 3: leaf([]) })],
  ['page 2 is invalid', database({ 3: root(2) })],
  ['page 9 is invalid', database({ 3: root(9) })],
  ['page 4 is invalid', database({ 3: root(4), 4: branch([4]) })],
  ['page 5 is invalid', database({ 3: root(5), 5: leaf([[revisionKey(9), records[0]![1]]]) })],
  ['revision numbers is invalid', database({ 3: root([['a', Buffer.of()]]) })],
  ['unordered', database({ 3: root(4), 4: branch([5, 6]), 5: late, 6: early })],
  ['overlap', database(Object.fromEntries(overlapping.map((page, at) => [3 + at, page])))],
])('a damaged database is refused: %s', async (problem, bytes) => {
  await expect(scanned(bytes)).rejects.toThrow(problem);
});

test('a scan can be cancelled', async () => {
  const signal = AbortSignal.abort(new Error('cancelled'));
  await expect(scanned(database({ 3: root([]) }), { signal })).rejects.toThrow('cancelled');
});

test('a large scan uses a file without a name, or memory if it cannot create one', async () => {
  const directory = temporaryDirectory('scan');
  const openFiles = async () => {
    const links = (await readdir('/proc/self/fd')).map((fd) =>
      readlink(`/proc/self/fd/${fd}`).catch(() => ''),
    );
    return (await Promise.all(links)).filter((path) => path.startsWith(directory)).length;
  };
  const many = Array.from({ length: 75_000 }, (_, at) => put(2 + at, `key-${at % 5_000}`));
  const ids = Array.from({ length: 75 }, (_, at) => 1_500 - 20 * at);
  const leaves = ids.map((id, at) => [id, leaf(many.slice(1e3 * at, 1e3 * (at + 1)).map(record))]);
  const bytes = database({ 3: root(4), 4: branch(ids), ...Object.fromEntries(leaves) });
  for (const [place, thread] of [
    [directory, null],
    [directory, await startThread()],
    [join(directory, 'missing'), null],
  ] as const) {
    const scan = databaseScanIn(place, thread)({ from: 0, signal: live });
    await scan.add(bytes);
    expect([await readdir(directory), await openFiles()]).toEqual([
      [],
      Number(place === directory),
    ]);
    const digests = await scan.finish();
    await scan.discard();
    expect(await openFiles()).toBe(0);
    for (const at of [9_000, 75_001]) expect(digests.at(at)).toBe(expectedDigest(many, at));
  }
});

test('S35: a second thread gives the same digests, also after an invalid free page', async () => {
  const thread = await startThread();
  const tryAdd = vi.spyOn(thread, 'tryAdd');
  // The second value exceeds a batch, and the others fill more than all batches.
  const sizes = [0, 600_000, ...Array(8).fill(300_000)];
  const large = sizes.map((size, at) => put(5 + at, `large-${at}`, `${at}`.repeat(size), '-7'));
  const invalid = leaf([record(put(9, 'stale')), [revisionKey(10), Buffer.from('no record')]]);
  const used = { 5: branch([6, 7, 8]), 6: early, 7: late, 8: leaf(large.map(record)) };
  const scan = databaseScanIn(undefined, thread)({ from: 0, signal: live });
  onTestFinished(() => scan.discard());
  await scan.add(database({ 3: root(5), 4: invalid, ...used }));
  const digests = await scan.finish();
  for (let at = 1; at <= 14; at += 1)
    expect(digests.at(at)).toBe(expectedDigest([...history, ...large], at));
  const [yes, no] = [true, false];
  const taken = tryAdd.mock.results.map(({ value }) => value);
  expect(taken).toEqual([yes, yes, yes, no, yes, yes, no, yes, yes, yes, yes, no, no, no, no]);
});
