import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { Proof } from '../../../../machines/backup/digests.ts';
import type { RestoreRequest } from '../../../../machines/backup/planner/types.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { EtcdBinaries } from '../../../../src/adapters/etcd/binaries/etcd-binaries.ts';
import { readDatabaseEnd } from '../../../../src/adapters/etcd/data-dir/database-end.ts';
import { runWithPlan } from '../../../../src/cluster/backup/change-log/follow-plan.ts';
import { RunningHash } from '../../../../src/cluster/backup/change-log/segments/running-hash.ts';
import type { KeyChanges } from '../../../../src/cluster/backup/digests/key-digests.ts';
import { digestsOfFile } from '../../../../src/cluster/backup/digests/scan-database.ts';
import type { OpenSnapshots } from '../../../../src/cluster/backup/open-snapshots.ts';
import { fetchPlan } from '../../../../src/cluster/restore/fetch-plan.ts';
import type {
  ExportChanges,
  ReplayRequest,
} from '../../../../src/cluster/restore/offline/replay.ts';
import { replayChanges } from '../../../../src/cluster/restore/offline/replay-changes.ts';
import { BackupFixture, second } from '../../../support/built-backup.ts';
import { writeBuckets } from '../../../support/edit-database.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { storeRevisions } from '../backup/change-log/segments/samples.ts';

// A model of the file. Its digest is its revision, and a replay compacts all that it may.
const file = {
  id: '',
  wrongId: '',
  revision: 0,
  first: 0,
  scans: 0,
  compacts: false,
  losesKeys: false,
  unpacked: {},
};
const digestOf = (revision: number) => String(revision).padStart(16, '0');
const steps = {
  fetchSnapshot: async ({ id, record: { revision } }: E2dEntry) => {
    Object.assign(file, { id, revision, first: revision });
    return { contentSha256: '', hasTrailer: true, ...file.unpacked };
  },
  readDatabaseEnd: async () => ({ revision: file.revision }),
  replayChanges: async ({ changes, forgetBefore, asExport, onBuilt }: ReplayRequest) => {
    for await (const run of changes) file.revision = run.at(-1)?.revision ?? file.revision;
    if (file.compacts) file.first = Math.min(file.revision, forgetBefore?.() ?? 0);
    if (asExport) file.first = file.revision;
    onBuilt?.({ revision: file.revision, keys: 0, sizeBytes: 0 });
    if (file.losesKeys) file.wrongId = file.id;
    return file.revision;
  },
  digestsOfFile: async (_: string, { from }: { from: number }) => {
    file.scans += 1;
    const first = Math.max(from, file.first);
    if (file.id === file.wrongId) return { first, at: () => digestOf(0) };
    let last = file.revision;
    return {
      first,
      at: (at: number) => (at < first || at > last ? null : digestOf(at)),
      apply(changes: KeyChanges) {
        last = Math.max(last, changes.lastRevision);
      },
      forgetBefore() {},
    };
  },
} as unknown as Parameters<typeof fetchPlan>[2];

let store: BackupFixture;
let asExport: ExportChanges | undefined;
const plainExport = { bumpTo: undefined, clearsMembers: false };
beforeEach(() => {
  asExport = undefined;
  store = new BackupFixture();
  Object.assign(file, { wrongId: '', scans: 0, compacts: false, losesKeys: false, unpacked: {} });
});

function proofOf(first: number, last: number, wrongFrom = Infinity): Proof {
  const revisions = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  return { first, digests: revisions.map((one) => digestOf(one < wrongFrom ? one : 0)).join('') };
}

const since = { revision: 15, hash: '0'.repeat(64), digest: digestOf(15) };
const doubtful = { first: 16, digests: '', since };
const pending = { ...doubtful, run: 'one' };
const code = 'E2D_SNAPSHOT_DIGEST';

const snapshotAt = (revision: number, proof = proofOf(revision, revision)) =>
  store.snapshot(revision, { raftIndex: revision, digests: JSON.stringify(proof) });

/** Appends a segment of five revisions for each proof. */
async function log(record: SnapshotRecord, ...proofs: readonly (Proof | undefined)[]) {
  const write = { value: 'same', seen: { fromMs: second(30), toMs: second(30) } };
  for (const proof of proofs) await store.segment(record, Array(5).fill(write), proof);
  return record;
}

function addVerifiedRecord(record: SnapshotRecord, body: string): string {
  store.record(record, { kind: 'verified', atMs: second(31) });
  const key = store.objects.keys.find((one) => one.includes('-verified-')) ?? '';
  store.objects.put(key, body);
  return key;
}

/** Restores as a node does by itself, and returns the verified revision. */
async function restore(
  request: RestoreRequest = { kind: 'latest' },
  skipsVerification = false,
  using = steps,
) {
  const [backup, workDir] = [await store.reader(), temporaryDirectory()];
  const seeker = { lineages: [], etcdVersion: '3.6.14', mayFallBack: true };
  const fetched = await runWithPlan(backup, { request, seeker }, (plan) =>
    fetchPlan(
      plan,
      {
        ...{ backup, workDir, to: join(workDir, 'content'), signal: new AbortController().signal },
        skipsVerification,
        asExport,
        snapshots: store.view as unknown as OpenSnapshots,
        binaries: async () => ({ version: seeker.etcdVersion }) as EtcdBinaries,
      },
      using,
    ),
  );
  return fetched.verifiedRevision;
}

test.each([10, 13, 20])('S35: revision %i is verified with one scan', async (revision) => {
  await log(snapshotAt(10), proofOf(11, 15), proofOf(16, 20));
  expect(await restore({ kind: 'revision', revision })).toBe(revision);
  expect(file.scans).toBe(1);
});

test('a backup of an earlier release restores unverified', async () => {
  await log(store.snapshot(10), undefined);
  expect(await restore()).toBeNull();
  expect(file).toMatchObject({ revision: 15, scans: 0 });
});

test('a snapshot whose scan failed restores unverified', async () => {
  snapshotAt(10, { first: 10, digests: '' });
  expect(await restore()).toBeNull();
});

test.each([pending, undefined])('S35: an end without digests is compared earlier', async (end) => {
  file.compacts = true;
  await log(snapshotAt(10), proofOf(11, 15), end, end);
  expect(await restore().catch(String)).toBe(15);
  expect(file.revision).toBe(25);
});

test('S35: a replay must not change the keys of the snapshot', async () => {
  file.losesKeys = true;
  await log(snapshotAt(10), undefined);
  for (const compacts of [false, true]) {
    Object.assign(file, { compacts, wrongId: '' });
    expect(await restore().catch((error) => error.code)).toBe(code);
  }
});

test("S35: the snapshot's digest follows the changes through the real builder", async () => {
  const { id: snapshotId, lineage } = snapshotAt(1, { first: 1, digests: 'A'.repeat(16) });
  const from = { snapshotId, lineage, revision: 1 };
  const hash = RunningHash.from(from, null);
  const keyAt = (revision: number) => Buffer.from(`key-${revision}`);
  for (const revision of [2, 3, 4, 5]) {
    const [key, seen] = [keyAt(revision), { fromMs: second(30), toMs: second(30) }];
    const put = { kind: 'put', key, value: key, version: 1, createRevision: revision } as const;
    const events = revision === 4 ? [put, { kind: 'delete', key: keyAt(2) } as const] : [put];
    await storeRevisions(store.objects, [{ revision, seen, leases: [], events }], {
      from,
      key: null,
      hash,
    });
  }
  const real = {
    ...{ readDatabaseEnd, digestsOfFile },
    replayChanges: (request: ReplayRequest) => replayChanges({ ...request, batchBytes: 1 }),
    fetchSnapshot: (_: E2dEntry, __: OpenSnapshots, { to }: { to: string }) =>
      writeBuckets(to, { alarm: {}, key: {}, lease: {}, meta: {} }).then(() => ({})),
  } as typeof steps;
  expect(await restore({ kind: 'revision', revision: 5 }, false, real)).toBe(1);
});

test('a replay still compacts if only the snapshot has a digest', async () => {
  file.compacts = true;
  await log(snapshotAt(10), undefined);
  expect(await restore()).toBe(10);
  expect(file.first).toBe(15);
});

test.each([11, 13, 16, 20])('S28: a mismatch names the point before revision %i', async (wrong) => {
  const { id } = await log(snapshotAt(10), proofOf(11, 15, wrong), proofOf(16, 20, wrong));
  const revision = wrong - 1;
  await expect(restore()).rejects.toMatchObject({ code, restorePoints: [`${id}@${revision}`] });
  expect(await restore({ kind: 'revision', revision, from: id })).toBe(revision);
});

test('an export is built in one pass only if its last revision has a digest', async () => {
  asExport = plainExport;
  await log(snapshotAt(10), proofOf(11, 15), pending);
  expect(await restore({ kind: 'revision', revision: 15 })).toBe(15);
  expect(file).toMatchObject({ first: 15, revision: 15, scans: 1 });
  expect(await restore()).toBe(15);
  expect(file).toMatchObject({ first: 10, revision: 20, scans: 2 });
});

test('S35: a mismatch in an export names the last intact point too', async () => {
  asExport = plainExport;
  const { id } = await log(snapshotAt(10), proofOf(11, 15, 13), proofOf(16, 20, 13));
  const outcome = await restore().catch((error) => error);
  expect(outcome).toMatchObject({ code, restorePoints: [`${id}@12`] });
});

test('S35: a wrong snapshot is not given up without an operator', async () => {
  const { id } = snapshotAt(10);
  snapshotAt(20, proofOf(20, 20, 20));
  await expect(restore()).rejects.toMatchObject({ code, restorePoints: [id] });
});

test('a wrong snapshot is replaced by a plan that loses nothing', async () => {
  await log(snapshotAt(10), proofOf(11, 15), proofOf(16, 20));
  file.wrongId = snapshotAt(15).id;
  expect(await restore({ kind: 'revision', revision: 15 })).toBe(15);
  expect(file.scans).toBe(2);
});

test.each([
  ['are damaged', 'damaged'],
  ['are of other revisions', JSON.stringify(proofOf(9, 9))],
])('S35: a snapshot is refused if its digests %s', async (_, digests) => {
  store.snapshot(10, { digests });
  const remedy = expect.stringContaining('--skip-verification');
  await expect(restore()).rejects.toMatchObject({ code, remedy, restorePoints: [] });
});

test('S35: a marked snapshot needs digests', async () => {
  file.unpacked = { hasDigests: true, encryptionKeyId: null };
  store.snapshot(10);
  await expect(restore()).rejects.toMatchObject({ code });
});

test('S35: a marked snapshot refuses digests in plain text', async () => {
  file.unpacked = { hasDigests: true, encryptionKeyId: 'key' };
  snapshotAt(10);
  await expect(restore()).rejects.toMatchObject({ code });
});

test('S35: without its records, a doubtful end is restored only by name', async () => {
  const record = await log(snapshotAt(10), proofOf(11, 15), doubtful);
  const key = addVerifiedRecord(record, JSON.stringify(proofOf(16, 20)));
  expect(await restore()).toBe(20);
  await store.lose(key);
  const restorePoints = [`${record.id}@15`, `${record.id}@20`];
  await expect(restore()).rejects.toMatchObject({ restorePoints });
  expect(await restore({ kind: 'revision', revision: 20 })).toBe(15);
});

test('a later writer that has compared etcd ends the doubt', async () => {
  await log(snapshotAt(10), proofOf(11, 15), doubtful, { first: 21, digests: '' });
  expect(await restore()).toBe(15);
});

test('S35: a forged verified record is refused', async () => {
  const record = await log(snapshotAt(10), proofOf(11, 15), doubtful);
  addVerifiedRecord(record, 'forged');
  await expect(restore()).rejects.toMatchObject({ code, restorePoints: [`${record.id}@15`] });
});

test('S28: an operator can get the data unverified if its verified record is damaged', async () => {
  const record = await log(snapshotAt(10), proofOf(11, 15), doubtful);
  store.record(record, { kind: 'unverified', atMs: second(30) });
  addVerifiedRecord(record, 'damaged');
  const remedy = expect.stringContaining(`get ${record.id}@20 --skip-verification`);
  await expect(restore()).rejects.toMatchObject({ code, remedy });
  expect(await restore({ kind: 'revision', revision: 20, from: record.id }, true)).toBeNull();
  expect(file.revision).toBe(20);
});

test('S35: the offer of a point says that a revert undid its history', async () => {
  const undone = snapshotAt(10);
  store.snapshot(12, { ordinal: 1, digests: 'damaged' });
  await expect(restore()).rejects.toMatchObject({
    code,
    remedy: expect.stringContaining(`all writes since that revert, use ${undone.id}`),
  });
});

test('S4: the batches of a replay depend on the etcd that took the snapshot', async () => {
  await log(store.snapshot(10, { etcdVersion: '3.5.7' }), undefined);
  const versions: unknown[] = [];
  const replaying = (request: ReplayRequest) => {
    versions.push(request.etcdVersion);
    return steps?.replayChanges(request);
  };
  await restore(undefined, false, { ...steps, replayChanges: replaying } as typeof steps);
  expect(versions).toEqual(['3.5.7']);
});
