import { describe, expect, test } from 'vitest';
import { historiesOfLineage } from '../../../../../machines/backup/graph/histories.ts';
import { rangesOf } from '../../../../../machines/backup/planner/ranges.ts';
import type { RestoreRequest } from '../../../../../machines/backup/planner/types.ts';
import { branchRevision, type PointInTime } from '../../../../../machines/backup/point-in-time.ts';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { ChangeLogTracker } from '../../../../../src/cluster/backup/change-log/change-log-tracker.ts';
import {
  requirePlan,
  runWithPlan,
  SnapshotTooNewError,
} from '../../../../../src/cluster/backup/change-log/follow-plan.ts';
import { changesSince } from '../../../../../src/cluster/backup/key-history/changes-since.ts';
import type { RestoreRequester } from '../../../../../src/cluster/backup/listing/backup-reader.ts';
import { planRestoreTest } from '../../../../../src/cluster/restore/restore-test-entry.ts';
import { readBackupEnd } from '../../../../../src/cluster/shutdown/backup-end.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { buildEntry } from '../../../cluster/backup/listing/build-entries.ts';

const seeker = { lineages: [], etcdVersion: '3.6.14' };
const latest = { kind: 'latest' } as const;
const revision = (revision: number) => ({ kind: 'revision', revision }) as const;
const time = (count: number) => ({ kind: 'time', timeMs: second(count) }) as const;

async function planOf(
  store: BackupFixture,
  request: RestoreRequest,
  overrides: Partial<RestoreRequester> = {},
) {
  return requirePlan(await store.reader(), { request, seeker: { ...seeker, ...overrides } });
}

/** Returns the revision of the plan's snapshot, and the revision that it restores. */
async function planRevisions(...query: Parameters<typeof planOf>) {
  const { entry, revision } = await planOf(...query);
  return [isE2dEntry(entry) && entry.record.revision, revision];
}

/** Snapshots at revisions 10 and 20, with logs up to 30 and 40. */
async function twoLogs() {
  const store = new BackupFixture();
  const [older, newer] = [store.snapshot(10), store.snapshot(20)];
  await store.log(older, 30);
  await store.log(newer, 40);
  return { store, newer };
}

describe('a plan', () => {
  test('uses another path when a segment or a snapshot fails', async () => {
    const { store, newer } = await twoLogs();
    store.objects.put(store.segmentKey(newer, 21), 'damaged');
    const backup = await store.reader();
    const read = await runWithPlan(backup, { request: revision(33), seeker }, async (plan) => {
      const revisions: number[] = [];
      for await (const change of backup.changes(plan.ranges)) revisions.push(change.revision);
      return revisions;
    });
    expect(read).toEqual(Array.from({ length: 13 }, (_, index) => 21 + index));
    const base = await runWithPlan(backup, { request: revision(20), seeker }, async ({ entry }) => {
      if (entry.id === newer.id) throw new SnapshotTooNewError(22);
      return entry;
    });
    expect(base).toMatchObject({ record: { revision: 10 } });
  });
});

describe('S26: latest is refused', () => {
  test('after a gap, by a restore test too', async () => {
    const store = new BackupFixture();
    const only = store.snapshot(10);
    await store.log(only, 40);
    await store.lose(store.segmentKey(only, 21));
    const backup = await store.reader();
    const [entry] = backup.listing.entries.filter(isE2dEntry);
    expect((await planRestoreTest(entry, backup)).problem).toContain('missing revisions 21 to 25');
  });

  test('if a newer snapshot without a log has lost its record', async () => {
    const store = new BackupFixture();
    const [older, newer] = [store.snapshot(10), store.snapshot(20)];
    store.objects.put(`${newer.id}/e2d.json`, 'damaged');
    await expect(planRevisions(store, { ...latest, from: older.id })).rejects.toThrow(newer.id);
    await store.lose(`${newer.id}/e2d.json`);
    await expect(planRevisions(store, latest, { mayFallBack: true })).rejects.toThrow(
      'e2d.json is missing',
    );
    await expect(planRevisions(store, { ...latest, from: older.id })).rejects.toThrow(
      'e2d.json is missing',
    );
  });
});

test('the log and the ranges show what is stored and what is missing', async () => {
  const store = new BackupFixture();
  await store.log(store.snapshot(10), 20);
  await store.log(store.snapshot(18), 23);
  await store.log(store.snapshot(30), 35);
  const backup = await store.reader();
  const [history] = historiesOfLineage(backup.listing.entries, 'oak');
  const since = async (point: PointInTime) => {
    const steps: (number | string)[] = [];
    for await (const step of changesSince(point, history, { backup, seeker })) {
      steps.push(step.kind === 'gap' ? `${step.from}-${step.to}` : step.change.revision);
    }
    return steps;
  };
  expect(await since(revision(16))).toEqual([
    17,
    18,
    19,
    20,
    21,
    22,
    23,
    '24-30',
    31,
    32,
    33,
    34,
    35,
  ]);
  expect(await since(time(33))).toEqual([34, 35]);
  expect(rangesOf(history, backup.contents, backup.requester(seeker))).toMatchObject([
    { fromRevision: 10, toRevision: 23, fromMs: second(10), toMs: second(23) },
    { fromRevision: 30, toRevision: 35, fromMs: second(30), toMs: second(35) },
  ]);
});

test('the log shows the changes between a time and a snapshot from the same second', async () => {
  const store = new BackupFixture();
  const seen = { fromMs: second(20.5), toMs: second(20.5) };
  await store.segment(store.snapshot(10), [{ value: 'a', seen }]);
  store.snapshot(11, { takenAtMs: second(20) });
  const backup = await store.reader();
  const [history] = historiesOfLineage(backup.listing.entries, 'oak');
  const steps = [];
  for await (const step of changesSince(time(20.2), history, { backup, seeker })) steps.push(step);
  expect(steps).toMatchObject([{ change: { revision: 11 } }]);
});

test('the log since the time of a snapshot does not need the key of the previous one', async () => {
  const store = new BackupFixture();
  await store.log(store.snapshot(10, { encryptionKeyId: 'lost' }), 20);
  await store.log(store.snapshot(20, { takenAtMs: second(20) }), 21);
  const backup = await store.reader();
  const [history] = historiesOfLineage(backup.listing.entries, 'oak');
  const stepsSince = async (since: PointInTime) => {
    const steps = [];
    for await (const step of changesSince(since, history, { backup, seeker })) steps.push(step);
    return steps;
  };
  expect(await stepsSince(time(20))).toMatchObject([
    { kind: 'gap', from: 11, to: 20, missingKeyId: 'lost' },
    { change: { revision: 21 } },
  ]);
  await expect(stepsSince(time(19))).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_KEY' });
  // A retired key is not asked for either.
  Object.assign(backup.listing, { retiredKeys: [{ keyId: 'lost', upToMs: second(19) }] });
  expect(await stepsSince(time(19))).toEqual(await stepsSince(time(20)));
});

test('S29: a backup with a gap does not count as complete at a shutdown', async () => {
  const store = new BackupFixture();
  const only = store.snapshot(10);
  await store.log(only, 30);
  const end = () => readBackupEnd(store.view, 'oak', new AbortController());
  expect(await end()).toMatchObject({ revision: 30, isRestorable: true });
  await store.lose(store.segmentKey(only, 16));
  expect(await end()).toMatchObject({ revision: 30, isRestorable: false });
  store.snapshot(30);
  expect(await end()).toMatchObject({ revision: 30, isRestorable: true });
});

test('a node sees the end of a log that continued, and forgets it after a rollback', async () => {
  const store = new BackupFixture();
  const watch = new ChangeLogTracker();
  const poll = async (lineage: string) => {
    const { entries } = (await store.reader()).listing;
    const own = entries.filter(isE2dEntry).filter(({ record }) => record.lineage === lineage);
    return (await watch.refresh(store.objects, own, new AbortController()))?.revision;
  };
  await store.log(store.snapshot(10), 30);
  for (const at of [21, 22, 23, 24, 25, 26]) store.snapshot(at);
  expect(await poll('oak')).toBe(30);
  const since = store.snapshot(27, { ordinal: 1, takenAtMs: second(50) });
  expect(await poll('oak')).toBeUndefined();
  await store.log(since, 32);
  expect(await poll('oak')).toBe(32);
  await store.log(store.snapshot(5, { lineage: 'elm', takenAtMs: second(60) }), 10);
  expect(await poll('elm')).toBe(10);
});

test('a node sees the log that follows a snapshot dated in the future', async () => {
  const store = new BackupFixture();
  const watch = new ChangeLogTracker();
  const poll = async () => {
    const own = (await store.reader()).listing.entries.filter(isE2dEntry);
    return (await watch.refresh(store.objects, own, new AbortController()))?.revision;
  };
  await store.log(store.snapshot(10, { takenAtMs: second(30_000) }), 20);
  expect(await poll()).toBe(20);
  const next = store.snapshot(20);
  for (const revision of [25, 30]) {
    await store.log(next, revision);
    expect(await poll()).toBe(revision);
  }
});

test('changes that a restore discarded stay in the former lineage', () => {
  const entry = buildEntry({ revision: 100 });
  const successor = (revision: number, overrides = {}) =>
    buildEntry({
      lineage: 'elm',
      revision: 1_000_000_200,
      parent: { lineage: 'oak', snapshotId: entry.id, revision, ...overrides },
    });
  expect(branchRevision(entry, { entries: [entry], restored: null })).toBe(null);
  expect(branchRevision(entry, { entries: [successor(140), entry], restored: null })).toBe(140);
  expect(branchRevision(entry, { entries: [successor(90), entry], restored: null })).toBe(null);
  expect(
    branchRevision(entry, { entries: [successor(140, { isByHand: true })], restored: null }),
  ).toBe(null);
  const restored = { id: entry.id, lineage: 'elm', revision: 1_000_000_120 };
  expect(branchRevision(entry, { entries: [entry], restored })).toBe(120);
  expect(
    branchRevision(entry, { entries: [entry], restored: { ...restored, lineage: 'oak' } }),
  ).toBe(null);
});

test('S1: a restore that a machine remembers ends the history only once it is marked as chosen', async () => {
  const store = new BackupFixture();
  const only = store.snapshot(10);
  await store.log(only, 20);
  const installed = { id: only.id, lineage: 'elm', revision: 1_000_000_015 };
  expect(await planRevisions(store, latest, { lastSeen: installed })).toEqual([10, 20]);
  const lastSeen = { ...installed, isChosen: true };
  expect(await planRevisions(store, latest, { lastSeen })).toEqual([10, 15]);
});
