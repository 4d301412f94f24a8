import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { filter, firstValueFrom } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { pause } from '../../../../../src/base/clock/pause.ts';
import { E2dError } from '../../../../../src/base/errors/e2d-error.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
import { KeyDigests } from '../../../../../src/cluster/backup/digests/key-digests.ts';
import { storedDigestAt } from '../../../../../src/cluster/backup/digests/proof-reader.ts';
import { openProof, sealProof } from '../../../../../src/cluster/backup/digests/sealed-proof.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { StoreManager } from '../../../../../src/cluster/backup/manager.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { load } from '../../../base/config/machine.ts';
import { digestsOf, ScriptedHistory, scanScripted } from './scripted-history.ts';

const { signal } = new AbortController();
const key = new SnapshotKey(Buffer.alloc(32, 5));
const patience = { timeout: 20_000, interval: 5 };

/** An e2d next to one etcd process. It uploads only when the test says so. */
async function writerOf(
  objects: MemoryStore,
  etcd: ScriptedHistory,
  id: string,
  seen: string[] = [],
) {
  const { snapshots } = await load({ flags: { 'snapshot-backup-url': 'file:///backups' } });
  const config = { ...snapshots, backupDelayMs: 1 };
  const catalogue = new Catalogue({ objects, single: async () => null });
  const none = async () => null;
  const manager = new StoreManager({
    config,
    clock: systemClock,
    openSnapshots: async () => ({ config, catalogue, keys: [key], encryptionKey: key, close() {} }),
    record: { read: none, write: none, path: none, missingMount: none },
    files: segmentFilesIn(temporaryDirectory()),
    environment: { scan: scanScripted },
    runOf: () => ({ id, witnessed: new Set(seen) }),
    onProblem: () => undefined,
    etcdVersion: async () => '3.6.14',
    lineage: async () => 'oak',
  } as never);
  onTestFinished(() => manager.close());
  const owner = { lineage: 'oak', endpoint: etcd.endpoint };
  let state: FollowedChanges | undefined;
  const take = (request = {}) =>
    manager.take({ ...owner, trigger: 'interval', requiredSize: 1, ...request }, signal);
  return {
    manager,
    take,
    async follow() {
      const taken = await take({ mayContinue: true, startsLog: true });
      manager.followChanges(taken.id, etcd.endpoint).subscribe((latest) => {
        state = latest;
      });
      return taken;
    },
    async store(...writes: string[]) {
      etcd.put(...writes);
      await vi.waitUntil(() => state?.revision === etcd.revision, patience);
      await manager.storeChanges(signal, { areLast: false });
    },
    verdict: () =>
      vi.waitUntil(() => state?.ended ?? (state?.verifiedRevision && 'verified'), patience),
    isStuck: () => vi.waitUntil(() => state?.isStuck, patience),
    stop: () => manager.storeChanges(signal, { areLast: true, owner }),
    ordinals: async () =>
      (await catalogue.list({ signal })).entries
        .filter(isE2dEntry)
        .map(({ record }) => record.ordinal),
  };
}

const stored = ['start=1', 'price=old', 'job=done'];
const reverted = ['start=1', 'price=new', 'job=done'];

/** A snapshot at revision 2, and one segment each for revisions 3 and 4. */
async function backedUp() {
  const [objects, etcd] = [new MemoryStore(), new ScriptedHistory('start=1')];
  const first = await writerOf(objects, etcd, 'first');
  const { id } = await first.follow();
  await first.verdict();
  await first.store('price=old');
  await first.store('job=done');
  const source = { objects, keys: [key], signal };
  const log = () =>
    listChangeLog(objects, JSON.parse(objects.text(`${id}/e2d.json`) ?? ''), source);
  return {
    objects,
    etcd,
    first,
    records: () =>
      objects.keys
        .flatMap((name) => /\d-(\w*verified|pending|diverged)/.exec(name)?.[0] ?? [])
        .sort(),
    digestAt: async (revision: number) =>
      storedDigestAt(await log(), await log(), revision, source),
    /** Starts the next writer, whose read does not end until `release`. */
    async next(writes: string[], seen: string[] = []) {
      const other = new ScriptedHistory(...writes);
      const release = other.holdSnapshots();
      const writer = await writerOf(objects, other, crypto.randomUUID(), seen);
      expect(await writer.follow()).toMatchObject({ kind: 'continued' });
      return { ...writer, release, etcd: other };
    },
  };
}

test('S35: each revision gets its digest, and a snapshot and a stop need no further read', async () => {
  const { etcd, first, digestAt, records } = await backedUp();
  await first.manager.storeReceived(signal);
  etcd.put('last=1');
  expect(await first.stop()).toMatchObject({ revision: 5 });
  for (const revision of [3, 4, 5])
    expect(await digestAt(revision)).toBe(digestsOf(etcd.writes).at(revision));
  expect([etcd.snapshots, records()]).toEqual([1, []]);
});

test('S35: a revert is noticed although the last segment is the same', async () => {
  const { next, records } = await backedUp();
  const writer = await next(reverted);
  await writer.store('later=1');
  writer.release();
  expect(await writer.verdict()).toContain('differs');
  expect(records()).toEqual(['5-diverged', '5-unverified']);
  await writer.take();
  expect(await writer.ordinals()).toEqual([1, 0]);
});

test.each([
  ['a revert is possible', [], '5-unverified'],
  ['the cluster kept running', ['first'], '5-pending'],
])('S35: writes are stored during the read, and marked if %s', async (_, seen, mark) => {
  const { next, records, digestAt } = await backedUp();
  const writer = await next(stored, seen);
  await writer.store('a=1');
  await writer.store('a=2');
  expect([records(), await digestAt(6)]).toEqual([[mark], null]);
  writer.release();
  expect(await writer.verdict()).toBe('verified');
  await writer.store('a=3');
  expect(records()).toEqual([mark, '6-verified']);
  for (const revision of [5, 6, 7])
    expect(await digestAt(revision)).toBe(digestsOf(writer.etcd.writes).at(revision));
});

test('S35: changes are reported as verified only once the backup store says so', async () => {
  const { objects, next, records } = await backedUp();
  const writer = await next(stored);
  await writer.store('a=1');
  const create = vi.spyOn(objects, 'create').mockRejectedValue(new Error('busy'));
  const recordsThen = writer.verdict().then(records);
  writer.release();
  const attempts = () => create.mock.calls.filter(([name]) => name.includes('-verified-'));
  await vi.waitUntil(() => attempts().length > 1, patience);
  create.mockRestore();
  await writer.store('a=2');
  expect(await recordsThen).toContain('5-verified');
});

test.each([
  ['behind the backup', reverted.slice(0, 2)],
  ['at its end', reverted],
])('S35: a revert is recorded before any new segment, with etcd %s', async (_, writes) => {
  const { next, records } = await backedUp();
  const writer = await next(writes);
  writer.release();
  await writer.verdict();
  expect(records()).toEqual(['5-diverged']);
  expect(await writer.manager.read(['oak'], signal)).toHaveProperty('point');
});

test.each([
  ['lags', stored.slice(0, 2), 'same', 0],
  ['lags at the snapshot', ['start=1'], 'same', 0],
  ['is behind every digest', [], 'unknown', 0],
  ['is ahead', [...stored, 'a=1'], 'same', 0],
  ['has compacted the end', [...reverted, 'a=1'], 'unknown', 5],
  ['was reverted, and is at the snapshot', ['start=2'], 'different', 0],
  ['was reverted, and is behind', reverted.slice(0, 2), 'different', 0],
  ['was reverted, and has caught up', reverted, 'different', 0],
])('S35: a stopping member that %s is compared', async (_, writes, verdict, compacted) => {
  const etcd = new ScriptedHistory(...writes);
  etcd.compacted = compacted;
  const { manager } = await writerOf((await backedUp()).objects, etcd, 'second');
  const owner = { lineage: 'oak', endpoint: etcd.endpoint };
  expect(await manager.compareStopped(owner, signal)).toBe(verdict);
});

test('S35: an unverified segment is not stored without its mark', async () => {
  const { objects, next } = await backedUp();
  const create = objects.create.bind(objects);
  objects.create = (name, ...rest) =>
    name.includes('-unverified-') ? Promise.reject(new Error('busy')) : create(name, ...rest);
  await (await next(stored)).store('a=1').catch(() => undefined);
  expect(objects.keys.filter((name) => name.includes('-000000000005-'))).toEqual([]);
});

test.each([
  ['a=1', 'verified'],
  ['a=2', 'differs'],
])('S35: the unverified changes of a lost writer are compared: %s', async (write, verdict) => {
  const { next } = await backedUp();
  await (await next(stored)).store('a=1');
  const writer = await next([...stored, write]);
  writer.release();
  expect(await writer.verdict()).toContain(verdict);
});

test.each([
  ['a=1', 'verified'],
  ['a=2', 'differs'],
])(
  'S35: a compaction during the read does not hide unverified changes: %s',
  async (write, verdict) => {
    const { next } = await backedUp();
    await (await next(stored)).store('a=1');
    const writer = await next([...stored, write]);
    await writer.store('b=1', 'b=2');
    expect(writer.etcd.snapshots).toBe(1);
    writer.etcd.compacted = writer.etcd.revision;
    writer.release();
    expect(await writer.verdict()).toContain(verdict);
  },
);

test('S35: a log is not continued if etcd has compacted the point to compare', async () => {
  const { objects } = await backedUp();
  const etcd = new ScriptedHistory(...reverted, 'later=1');
  etcd.compacted = 5;
  const writer = await writerOf(objects, etcd, 'second');
  await writer.follow();
  expect(await writer.verdict()).toContain('cannot compare');
});

test('S35: a broken watch is compared again, even if no restart was noticed', async () => {
  const { etcd, first } = await backedUp();
  etcd.writes = [...reverted];
  etcd.breakWatches();
  await first.isStuck();
  expect(await first.verdict()).toContain('differs');
});

test('S30: a stop during the read stores every write first, and then verifies them', async () => {
  const { objects, next, records } = await backedUp();
  const writer = await next(stored);
  await writer.store('a=1');
  const stopping = writer.stop();
  writer.etcd.put('a=2');
  await vi.waitUntil(() => objects.keys.some((name) => name.includes('-000000000006-')), patience);
  writer.release();
  expect(await stopping).toMatchObject({ revision: 6 });
  expect([records(), writer.etcd.snapshots]).toEqual([['5-unverified', '6-verified'], 1]);
});

test.each([
  ['the same keys', stored, [0]],
  ['other keys', reverted, [1, 0]],
])(
  'S35: a snapshot is due at the position of the last one, with %s',
  async (_, writes, ordinals) => {
    const objects = new MemoryStore();
    await (await writerOf(objects, new ScriptedHistory(...stored), 'first')).take();
    const writer = await writerOf(objects, new ScriptedHistory(...writes), 'second');
    await writer.take();
    expect(await writer.ordinals()).toEqual(ordinals);
  },
);

test('S35: a slow upload at a stop does not cancel the read', async () => {
  const { objects, next, records } = await backedUp();
  const writer = await next(stored);
  await writer.store('a=1');
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const create = objects.create.bind(objects);
  objects.create = async (name, ...rest) => {
    if (name.includes('-000000000006-')) {
      await vi.advanceTimersByTimeAsync(16_000);
      writer.release();
    }
    return create(name, ...rest);
  };
  const stopping = writer.stop();
  writer.etcd.put('a=2');
  await stopping;
  expect([records(), writer.etcd.snapshots]).toEqual([['5-unverified', '6-verified'], 1]);
});

test('S36: the snapshot before a stop starts no stream during the read', async () => {
  const writer = await (await backedUp()).next(stored);
  await writer.store('a=1');
  const memberList = vi.spyOn(writer.etcd.endpoint, 'memberList');
  const taking = writer.take();
  for (const write of ['a=2', 'a=3', 'a=4']) await writer.store(write);
  expect([memberList.mock.calls.length, writer.etcd.snapshots]).toEqual([0, 1]);
  writer.release();
  expect(await taking).toMatchObject({ kind: 'taken' });
});

test('the digests of earlier change logs do not stay in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const built = vi.spyOn(KeyDigests, 'of');
  onTestFinished(() => built.mockRestore());
  const etcd = new ScriptedHistory('start=1');
  const { manager, take } = await writerOf(new MemoryStore(), etcd, 'first');
  for (let round = 0; round < 5; round += 1) {
    etcd.put(`round=${round}`);
    const { id } = await take({ startsLog: true });
    const states = manager.followChanges(id, etcd.endpoint);
    await firstValueFrom(states.pipe(filter((state) => state.verifiedRevision !== undefined)));
    await manager.storeChanges(signal, { areLast: false });
  }
  const tables = built.mock.results.map(({ value }) => new WeakRef(value));
  built.mockClear();
  expect(tables).toHaveLength(5);
  const countKept = () => {
    collectGarbage();
    return tables.filter((table) => table.deref() !== undefined).length;
  };
  await expect.poll(countKept, { timeout: 20_000, interval: 500 }).toBe(1);
});

test('S35: a sealed proof reveals nothing, and opens only unchanged and in its place', () => {
  const proof = digestsOf(stored).range(2, 4);
  const sealed = sealProof(proof, 'one', key);
  expect(openProof(sealed, 'one', key)).toEqual(proof);
  expect(sealed + Buffer.from(sealed, 'base64')).not.toContain(proof.digests);
  expect(sealProof(proof, 'one', key)).not.toBe(sealed);
  const changed = Buffer.from(sealed, 'base64');
  changed[21] ^= 1;
  expect(() => openProof(changed.toString('base64'), 'one', key)).toThrow('changed or damaged');
  expect(() => openProof(sealed, 'other', key)).toThrow('changed or damaged');
  expect(() => openProof(sealProof(proof, 'one', null), 'one', key)).toThrow('changed or damaged');
});

test('S30: after a snapshot had to give way to etcd, an old change log continues', async () => {
  const { objects, etcd, first } = await backedUp();
  await first.manager.close();
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 48 * 3_600_000 });
  onTestFinished(() => void vi.useRealTimers());
  const second = await writerOf(objects, etcd, 'second');
  const postponed = new E2dError('near the quota', { code: 'E2D_READ_POSTPONED' });
  vi.spyOn(etcd.endpoint, 'snapshot').mockRejectedValueOnce(postponed);
  await expect(second.follow()).rejects.toBe(postponed);
  expect(await second.follow()).toMatchObject({ kind: 'continued' });
  await second.store('later=1');
});

test('S36: digests are read once at a time, with growing pauses', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { endpoint } = new ScriptedHistory(...stored);
  const startsMs: number[] = [];
  const snapshot = async () => {
    startsMs.push(Date.now());
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    return endpoint.snapshot({ signal });
  };
  const clock = { ...systemClock, nowMs: Date.now, setTimeout, clearTimeout };
  const reader = new DigestReader({ clock, scan: scanScripted });
  const read = () => reader.read({ ...endpoint, snapshot }, { from: 4, upTo: 4, signal });
  await Promise.all([...Array.from({ length: 10 }, read), vi.advanceTimersByTimeAsync(60_000)]);
  expect(startsMs.map((ms) => ms / 1_000)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 9, 12]);
  const stopped = { ...endpoint, snapshot, isStopped: true } as const;
  const reads = [read(), reader.read(stopped, { from: 4, upTo: 4, signal })];
  await Promise.all([...reads, vi.advanceTimersByTimeAsync(60_000)]);
  expect(startsMs.slice(10), 'a stopped database needs no pause').toEqual([60_000, 61_000]);
});

test.each([
  ['is cancelled after its only caller has left', null, 16_000],
  ['continues for a caller that was already waiting', 500, 60_000],
  ['continues for a caller that arrives soon afterwards', 10_000, 60_000],
])('S36: a read %s', async (_, secondCallerMs, expectedEndMs) => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const clock = { ...systemClock, nowMs: Date.now, setTimeout, clearTimeout };
  const { endpoint } = new ScriptedHistory(...stored);
  const endsMs: number[] = [];
  const snapshot = async (bounds) => {
    await pause(60_000, clock, bounds.signal).finally(() => endsMs.push(Date.now()));
    return endpoint.snapshot(bounds);
  };
  const runOf = () => ({ id: 'first', witnessed: new Set() });
  const reader = new DigestReader({ clock, scan: scanScripted, runOf });
  const read = (stop) => reader.read({ ...endpoint, snapshot }, { from: 4, upTo: 4, signal: stop });
  const first = new AbortController();
  setTimeout(() => first.abort(), 1_000);
  await Promise.all([
    expect(read(first.signal)).rejects.toThrow(),
    secondCallerMs && pause(secondCallerMs, clock, signal).then(() => read(signal)),
    vi.advanceTimersByTimeAsync(200_000),
  ]);
  expect(endsMs).toEqual([expectedEndMs]);
});
