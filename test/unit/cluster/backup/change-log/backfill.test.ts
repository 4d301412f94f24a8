import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { CompactedError } from '../../../../../src/adapters/etcd/client/etcd-error.ts';
import { type Clock, systemClock } from '../../../../../src/base/clock/clock.ts';
import { backfill } from '../../../../../src/cluster/backup/change-log/backfill.ts';
import { ChangeSpool } from '../../../../../src/cluster/backup/change-log/change-spool.ts';
import { continuityIn } from '../../../../../src/cluster/backup/change-log/continuity-watch.ts';
import { ContinuousBackup } from '../../../../../src/cluster/backup/change-log/continuous-backup.ts';
import type { LogSource } from '../../../../../src/cluster/backup/change-log/log-source.ts';
import { RecordQueue } from '../../../../../src/cluster/backup/change-log/record-queue.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { digestsOf, ScriptedHistory, scanScripted } from '../digests/scripted-history.ts';

const { signal } = new AbortController();
const seeker = { lineages: [], etcdVersion: '3.6.14' };

/** The history that `BackupFixture.log` stores. */
const writesUpTo = (revision: number, valueAt = (one: number) => `${one}`) =>
  Array.from({ length: revision - 1 }, (_, index) => `key=${valueAt(index + 2)}`);

const etcdAt = (...history: Parameters<typeof writesUpTo>): LogSource =>
  new ScriptedHistory(...writesUpTo(...history)).endpoint;

const proofAt = (revision: number) =>
  JSON.stringify(digestsOf(writesUpTo(revision)).range(revision, revision));

const snapshotAt30 = (store: BackupFixture) => store.snapshot(30, { digests: proofAt(30) });

/** The fixture's segments have no digests, like those of an earlier release. */
function addDigest(store: BackupFixture, record: SnapshotRecord, revision: number) {
  store.record(record, { kind: 'verified', atMs: second(revision) });
  const name = store.objects.keys.find((key) => key.includes(`${revision}-verified-`));
  store.objects.put(name ?? '', proofAt(revision));
}

function newReader() {
  const run = { id: 'run', witnessed: new Set<string>() };
  return new DigestReader({ clock: systemClock, scan: scanScripted, runOf: () => run });
}

type WriterDeps = ConstructorParameters<typeof ContinuousBackup>[0];

async function writerOf(store: BackupFixture, overrides: Partial<WriterDeps> = {}) {
  const backup = new ContinuousBackup({
    clock: systemClock,
    files: segmentFilesIn(temporaryDirectory()),
    config: { backupDelayMs: 1, isCompacting: false },
    open: async () => store.view,
    reader: newReader(),
    onProblem: () => undefined,
    ...overrides,
  });
  onTestFinished(() => backup.close());
  return backup;
}

/** Starts a node whose chart never uploads. Its function follows a log until it has a state. */
async function nodeOf(...options: Parameters<typeof writerOf>) {
  const backup = await writerOf(...options);
  return ({ id }: SnapshotRecord, endpoint: LogSource, wanted: Partial<FollowedChanges>) =>
    new Promise<void>((resolve) => {
      backup.follow({ snapshotId: id, endpoint }).subscribe((update) => {
        const fields = new Map(Object.entries(update));
        if (Object.entries(wanted).every(([name, value]) => fields.get(name) === value)) resolve();
      });
    });
}

async function continuityOf(store: BackupFixture) {
  const backup = await store.reader();
  await backup.listLogs('oak');
  return continuityIn(backup, 'oak');
}

const gapCloses = (store: BackupFixture) =>
  expect.poll(async () => (await continuityOf(store)).gaps, { timeout: 10_000 }).toEqual([]);

/** The first change log ends at revision 20. */
async function behindSnapshot(overrides: Partial<SnapshotRecord> = {}) {
  const store = new BackupFixture();
  const first = store.snapshot(10, overrides);
  await store.log(first, 20);
  return { store, first };
}

test('S30: segments that a superseded node never uploads leave no gap', async () => {
  const { store, first } = await behindSnapshot();
  addDigest(store, first, 20);
  const [former, successor] = [await nodeOf(store), await nodeOf(store)];
  await former(first, etcdAt(25), { revision: 25, waits: true });
  const next = store.snapshot(30);
  await store.log(next, 35);
  addDigest(store, next, 35);
  await former(first, etcdAt(35), { isSuperseded: true, waits: true });
  expect((await continuityOf(store)).gaps).toEqual([{ from: 21, to: 29 }]);
  await successor(next, etcdAt(35), { revision: 35 });
  await gapCloses(store);
  expect(await continuityOf(store)).toEqual({ reachableFrom: '2026-11-21T10:30:10Z', gaps: [] });
  const backup = await store.reader();
  expect(await backup.plan({ kind: 'revision', revision: 27 }, seeker)).toMatchObject({
    revision: 27,
  });
  // Nothing shows when these revisions were written.
  expect(await backup.plan({ kind: 'time', timeMs: second(27) }, seeker)).toMatchObject({
    reason: 'notCovered',
  });
});

test('S30: a change log that waits for quorum during a snapshot leaves no gap', async () => {
  const { store, first } = await behindSnapshot();
  const follow = await nodeOf(store);
  const linearizableRead = () => Promise.reject(new Error('There is no leader.'));
  await follow(first, { ...etcdAt(25), linearizableRead }, { isStuck: true });
  await follow(snapshotAt30(store), etcdAt(30), { revision: 30 });
  await gapCloses(store);
});

test('S30: a snapshot does not wait for a change log whose end cannot be read', async () => {
  const { store, first } = await behindSnapshot();
  store.objects.fail('read', 'E2D_STORE_FAILED', { prefix: store.segmentKey(first, 16) });
  const backup = await writerOf(store);
  const updates = [];
  backup
    .follow({ snapshotId: first.id, endpoint: etcdAt(25) })
    .subscribe((one) => updates.push(one));
  await expect.poll(() => updates.at(-1)).toMatchObject({ isStuck: true });
  expect([backup.followedId, backup.isStoringWrites]).toEqual([first.id, false]);
});

test('a gap after a damaged segment is reported, and not retried', async () => {
  const { store } = await behindSnapshot();
  for (const key of store.objects.keys.filter((one) => one.includes('-000000000020-')))
    store.objects.put(key, 'damaged');
  const problems: string[] = [];
  const follow = await nodeOf(store, { onProblem: (message) => problems.push(message) });
  await follow(snapshotAt30(store), etcdAt(30), { revision: 30 });
  await expect
    .poll(() => problems, { timeout: 4_000 })
    .toEqual([expect.stringMatching(/^Cannot fill the gap/)]);
});

test('S26: filled-in writes may be as late as the end of the second of the snapshot', async () => {
  const { store } = await behindSnapshot();
  const follow = await nodeOf(store);
  await follow(snapshotAt30(store), etcdAt(30), { revision: 30 });
  await gapCloses(store);
  const backup = await store.reader();
  const plan = await backup.plan({ kind: 'revision', revision: 27 }, seeker);
  const seen = [];
  for await (const change of backup.changes(plan.kind === 'plan' ? plan.ranges : []))
    seen.push(change.seen);
  expect(seen.at(-1)).toMatchObject({ toMs: second(30) + 999 });
});

async function backfillUpTo(
  store: BackupFixture,
  { id }: SnapshotRecord,
  endpoint: LogSource,
  followedId = id,
) {
  const spool = new ChangeSpool(segmentFilesIn(temporaryDirectory()));
  const objects = async () => store.objects;
  const records = new RecordQueue({ objects, isHeld: () => false, onStored: () => undefined });
  const parts = { spool, records, clock: systemClock, delayMs: 1, open: async () => store.view };
  await backfill(id, {
    ...parts,
    followedId,
    isEtcdHistory: () => true,
    reader: newReader(),
    endpoint,
    signal,
    upload: async () => undefined,
  });
  await records.flush(signal);
  return spool.waiting.map(({ name }) => `${name.first}-${name.last}`);
}

test('a gap is filled up to the snapshot, with a record if the users changed in it', async () => {
  const { store } = await behindSnapshot({ usersMark: '1' });
  const next = store.snapshot(30, { usersMark: '2' });
  expect(await backfillUpTo(store, next, etcdAt(40))).toEqual(['21-30']);
  expect(store.objects.keys.filter((key) => key.includes('-users-'))).toHaveLength(1);
});

test('S6: a gap is not filled from another history', async () => {
  const { store } = await behindSnapshot();
  const other = etcdAt(30, () => 'other');
  await expect(backfillUpTo(store, store.snapshot(30), other)).rejects.toThrow('differs');
});

/** The writes of an etcd that was reverted to revision 20, and has had others since. */
const revertedWrites = () =>
  writesUpTo(30, (revision) => (revision > 20 ? 'other' : `${revision}`));
const revertedEtcd = () => new ScriptedHistory(...revertedWrites()).endpoint;

test('S35: a gap is not filled once the backup follows another history', async () => {
  const { store } = await behindSnapshot();
  const [next, followed] = [store.snapshot(30), store.snapshot(35, { lineage: 'elm' })];
  expect(await backfillUpTo(store, next, revertedEtcd(), followed.id)).toEqual([]);
});

test.each([
  ['before', 1_000],
  ['after', 0],
])('S35: a gap is not filled if a revert may be hidden %s its snapshot', async (_, ordinal) => {
  // An unreadable snapshot raises the ordinal by 1,000, with or without a revert.
  const { store } = await behindSnapshot();
  const [next, followed] = [
    store.snapshot(30, { ordinal }),
    store.snapshot(35, { ordinal: 1_000 }),
  ];
  expect(await backfillUpTo(store, next, revertedEtcd(), followed.id)).toEqual([]);
});

test('S35: a gap is not filled while the backup follows an older snapshot', async () => {
  const { store, first } = await behindSnapshot();
  expect(await backfillUpTo(store, store.snapshot(30), revertedEtcd(), first.id)).toEqual([]);
});

test('S35: a gap is not filled while etcd may have been reverted', async () => {
  const { store, first } = await behindSnapshot();
  addDigest(store, first, 20);
  const etcd = revertedEtcd();
  // Only a backfill uploads here, and it does so before anything else.
  const upload = vi.spyOn(ContinuousBackup.prototype, 'store');
  onTestFinished(() => upload.mockRestore());
  const snapshot = async (...args) => {
    await setTimeout(300);
    return etcd.snapshot(...args);
  };
  const follow = await nodeOf(store);
  const ended = "etcd's history differs from the one in the backup store";
  await follow(snapshotAt30(store), { ...etcd, snapshot }, { ended });
  expect(upload).not.toHaveBeenCalled();
});

/** Reverts etcd during the first upload of a backfill, and waits until the node has noticed. */
async function revertDuringUpload(firstUpload: () => Promise<null>, watchError?: CompactedError) {
  const { store, first } = await behindSnapshot();
  addDigest(store, first, 20);
  const etcd = new ScriptedHistory(...writesUpTo(30));
  let run = { id: 'before', witnessed: new Set<string>() };
  const upload = vi.spyOn(ContinuousBackup.prototype, 'store').mockImplementationOnce(() => {
    [etcd.writes, run] = [revertedWrites(), { ...run, id: 'after' }];
    etcd.breakWatches(watchError);
    return firstUpload();
  });
  onTestFinished(() => upload.mockRestore());
  const clock: Clock = {
    ...systemClock,
    // Retries come sooner, but deadlines do not.
    setTimeout: (task, ms) => systemClock.setTimeout(task, ms <= 5_000 ? ms / 100 : ms),
  };
  const reader = new DigestReader({ clock, scan: scanScripted, runOf: () => run });
  const follow = await nodeOf(store, { clock, reader });
  const ended = watchError
    ? 'etcd compacted revisions before e2d could read them'
    : "etcd's history differs from the one in the backup store";
  await follow(snapshotAt30(store), etcd.endpoint, { ended });
  // This is long enough for the attempt to end, and for several retries.
  await setTimeout(500);
  return { store, first, upload };
}

test('S35: a backfill is not retried after etcd was reverted', async () => {
  const { upload } = await revertDuringUpload(() =>
    Promise.reject(new Error('The store is down.')),
  );
  expect(upload).toHaveBeenCalledOnce();
});

test.each([
  ['during the attempt', undefined],
  ['once the watch has ended', new CompactedError(31)],
])('S35: a gap is not filled if etcd is reverted %s', async (_, watchError) => {
  const { store, first } = await revertDuringUpload(async () => null, watchError);
  const log = await listChangeLog(store.objects, first, { keys: [], signal });
  expect(log.end.revision).toBe(20);
});

test('S34: a gap is not filled unencrypted once the snapshots are encrypted', async () => {
  const { store } = await behindSnapshot();
  const next = store.snapshot(30, { encryptionKeyId: '0123456789abcdef' });
  expect(await backfillUpTo(store, next, etcdAt(30))).toEqual([]);
});

test('S30: a change log that has lost a segment is not reported as complete', async () => {
  const { store, first } = await behindSnapshot();
  const segment = store.objects.keys.find((key) => /^e2d\.chain.*\.gz$/.test(key));
  addDigest(store, first, 20);
  const backup = await writerOf(store);
  const owner = { lineage: 'oak', endpoint: etcdAt(25) };
  expect(await backup.storeNow(signal, owner)).toBe(25);
  await store.objects.remove(segment ?? '', { signal });
  await expect(backup.storeNow(signal, owner)).rejects.toMatchObject({ restorableUpTo: 10 });
});

test('S30: a change log that has lost its last segment is not reported as complete', async () => {
  const { store, first } = await behindSnapshot();
  addDigest(store, first, 20);
  const backup = await writerOf(store);
  const owner = { lineage: 'oak', endpoint: etcdAt(25) };
  expect(await backup.storeNow(signal, owner)).toBe(25);
  await store.lose(store.segmentKey(first, 21));
  await expect(backup.storeNow(signal, owner)).rejects.toMatchObject({ restorableUpTo: 20 });
});
