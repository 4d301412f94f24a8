import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { replayChanges } from '../../../../src/cluster/restore/offline/replay-changes.ts';
import {
  compareKeys,
  readPointKeys,
} from '../../../../src/cluster/unmanaged-restore/local-cluster.ts';
import { writeBuckets } from '../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const { signal } = new AbortController();

function put(name: string, value: string, more: { version?: number; leaseId?: string } = {}) {
  const pair = { key: Buffer.from(name), value: Buffer.from(value) };
  return { kind: 'put', ...pair, createRevision: 2, version: 1, ...more } as const;
}

/** Reads a bumped export, whose last revision has a deletion. */
async function keysWith(leasedValue: string) {
  const file = await exportOf([
    [put('kept', 'a'), put('gone', 'a'), put('released', 'a', { leaseId: '7' })],
    [put('leased', leasedValue, { leaseId: '7' }), put('released', 'b', { version: 2 })],
    [{ kind: 'delete', key: Buffer.from('gone') }],
  ]);
  return readPointKeys(file, signal);
}

async function exportOf(transactions: StoredEvent[][], isCompacted = true) {
  async function* changes() {
    const [seen, leases] = [{ fromMs: 0, toMs: 0 }, [{ id: '7', grantedSeconds: 60 }]];
    yield transactions.map((events, at) => ({ revision: 2 + at, seen, leases, events }));
  }
  const workDir = temporaryDirectory('point-keys');
  const file = join(workDir, 'db');
  await writeBuckets(file, { alarm: {}, key: {}, lease: {}, meta: {} });
  await replayChanges({
    ...{ file, workDir, signal, integrity: 'known', changes: changes() },
    asExport: isCompacted ? { bumpTo: 1_000, clearsMembers: true } : undefined,
    binaries: () => expect.unreachable('etcd is needed'),
  });
  return file;
}

test('a restore point counts its live keys, and marks those without a lease', async () => {
  const { count, marks } = await keysWith('a');
  expect(count).toBe(3);
  expect([...marks.keys()]).toEqual(['kept', 'released']);
});

test('S4: its fingerprint depends on every value', async () => {
  const { fingerprint } = await keysWith('a');
  expect((await keysWith('a')).fingerprint).toBe(fingerprint);
  expect((await keysWith('b')).fingerprint).not.toBe(fingerprint);
});

const names = Array.from({ length: 100 }, (_, index) => `key-${index}`);
const allPuts = names.map((name) => put(name, 'a'));

test('of many keys, it keeps an even sample, but counts and hashes all', async () => {
  const read = async (last: StoredEvent) =>
    readPointKeys(await exportOf([allPuts, [last]]), signal, 20);
  const keys = await read(put('/registry/pods/web', 'a'));
  expect(keys).toMatchObject({ count: 101, isKubernetes: true });
  expect([...keys.marks.keys()]).toEqual(names.filter((_, index) => index % 8 === 0));
  expect((await read(put('/registry/pods/web', 'b'))).fingerprint).not.toBe(keys.fingerprint);
  expect(await read(put('other', 'a'))).toMatchObject({ isKubernetes: false });
});

test('keys with a lease do not thin out the sample', async () => {
  const leased = names.map((name) => put(name, 'a', { leaseId: '7' }));
  const file = await exportOf([leased, [put('x', 'a'), put('y', 'a')]]);
  expect([...(await readPointKeys(file, signal, 20)).marks.keys()]).toEqual(['x', 'y']);
});

test("only the newest version of a member's key is counted and compared", async () => {
  const keys = await readPointKeys(await exportOf([allPuts]), signal, 20);
  const compare = async (later: StoredEvent[]) =>
    compareKeys(await exportOf([allPuts, later], false), keys);
  const overwrites = names.map((name) => put(name, 'b', { version: 2 }));
  const deletions = names.map((name) => ({ kind: 'delete', key: Buffer.from(name) }) as const);
  expect(await compare(overwrites.slice(0, 80))).toEqual({ hasBackupKeys: true, keyCount: 100 });
  expect(await compare(overwrites.slice(0, 95))).toEqual({ hasBackupKeys: false, keyCount: 100 });
  expect(await compare(deletions.slice(0, 95))).toEqual({ hasBackupKeys: false, keyCount: 5 });
});
