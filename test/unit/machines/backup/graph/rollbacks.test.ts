import { expect, test } from 'vitest';
import {
  isOfUndoneHistory,
  recentRollBack,
  undoneBy,
  undoneHistoryWarnings,
} from '../../../../../machines/backup/graph/rollbacks.ts';
import { planRetention } from '../../../../../machines/backup/retention.ts';
import {
  ordinalAfter,
  type StoredLineageState,
} from '../../../../../machines/backup/stored-lineage.ts';
import {
  buildEntry,
  buildRestoreTest,
  DAY_MS,
  HOUR_MS,
  NOW_MS,
} from '../../../cluster/backup/listing/build-entries.ts';

const abandoned = buildEntry({ takenAtMs: NOW_MS - 2 * HOUR_MS, revision: 900 });
const first = buildEntry({ takenAtMs: NOW_MS - HOUR_MS, revision: 500, ordinal: 1 });
const latest = buildEntry({ takenAtMs: NOW_MS, revision: 600, ordinal: 1 });
const parent = { lineage: 'oak', snapshotId: latest.id, revision: 600 };
const restored = buildEntry({ takenAtMs: NOW_MS, revision: 700, lineage: 'fir', parent });
const oak = { lineage: 'oak', nowMs: NOW_MS };

test('reports a rollback, with the last snapshot before it, for a week', () => {
  const entries = [abandoned, first, latest];
  expect(recentRollBack(entries, oak)).toEqual({ abandoned, since: first });
  expect(recentRollBack(entries, { ...oak, nowMs: NOW_MS + 8 * DAY_MS })).toBeNull();
});

test('still reports the rollback after a later restore', () => {
  const entries = [abandoned, first, latest, restored];
  expect(recentRollBack(entries, { ...oak, lineage: 'fir' })).toMatchObject({ abandoned });
});

test.each([{ replaces: 'oak' }, { leftBehind: 'a1b2c3' }, { isByHand: true as const }])(
  'reports no rollback from before the restore of an operator: %o',
  (how) => {
    const chosen = buildEntry({
      takenAtMs: NOW_MS,
      revision: 700,
      lineage: 'fir',
      parent: { ...parent, ...how },
    });
    expect(
      recentRollBack([abandoned, first, latest, chosen], { ...oak, lineage: 'fir' }),
    ).toBeNull();
  },
);

test('S35: only the snapshots before a rollback are of an undone history', () => {
  const entries = [abandoned, first, latest, restored];
  expect(entries.filter((one) => isOfUndoneHistory(one, entries))).toEqual([abandoned]);
});

test.each([
  [true, 'revert'],
  [false, 'contradiction'],
])('S38: a dispute counts as a revert only with a sign of one: %s', (isRevert, event) => {
  const contradiction = {
    snapshotId: abandoned.id,
    hasMajority: false,
    isRevert,
    isDisputed: true,
  };
  const since = { ...first, record: { ...first.record, contradiction } };
  expect(undoneBy(undoneHistoryWarnings(abandoned, [abandoned, since]))).toBe(event);
});

test('a cluster that diverges from its stored changes also starts a new history', () => {
  const storedState = { newest: abandoned, isInDoubt: false };
  const ordinalAt = (revision: number, changes: StoredLineageState['changes']) =>
    ordinalAfter(changes === undefined ? storedState : { ...storedState, changes }, {
      revision,
      raftTerm: 2,
      raftIndex: 900,
    });
  expect(ordinalAt(950, undefined)).toBe(0);
  expect(ordinalAt(950, { upTo: 950, differ: false })).toBe(0);
  expect(ordinalAt(950, { upTo: 951, differ: false })).toBe(1);
  expect(ordinalAt(960, { upTo: 951, differ: true })).toBe(1);
});

test('reports no rollback once the abandoned history has been restored', () => {
  const from = { lineage: 'oak', snapshotId: abandoned.id, revision: 900 };
  const restoredAbandoned = buildEntry({
    takenAtMs: NOW_MS,
    revision: 990,
    lineage: 'fir',
    parent: from,
  });
  const entries = [abandoned, first, latest, restoredAbandoned];
  expect(recentRollBack(entries, { ...oak, lineage: 'fir' })).toBeNull();
});

test('retention keeps the snapshots that date a rollback, so that the warning can expire', () => {
  const hourly = Array.from({ length: 90 }, (_, n) =>
    buildEntry({ takenAtMs: NOW_MS + n * HOUR_MS, revision: 600 + n, ordinal: 1 }),
  );
  const entries = [abandoned, first, ...hourly];
  const nowMs = NOW_MS + 90 * HOUR_MS;
  const policy = { allMs: HOUR_MS, hourlyMs: 0, dailyMs: 0, count: 3 };
  const { verdicts } = planRetention({ entries, lineage: 'oak', policy, nowMs, force: true });
  const kept = entries.filter(({ id }) => verdicts.some((one) => one.id === id && one.keep));
  expect(kept.length).toBeLessThan(6);
  expect(recentRollBack(kept, { ...oak, nowMs })).toEqual({ abandoned, since: first });
});

test('skips a damaged snapshot of the abandoned history, and keeps the previous one', () => {
  const damaged = buildEntry({
    takenAtMs: NOW_MS - 90 * 60_000,
    revision: 950,
    proof: buildRestoreTest('failed'),
  });
  const entries = [abandoned, damaged, first, latest];
  expect(recentRollBack(entries, oak)).toMatchObject({ abandoned });
  const policy = { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null };
  const { verdicts } = planRetention({ entries, lineage: 'oak', policy, nowMs: NOW_MS });
  expect(verdicts.find(({ id }) => id === abandoned.id)).toMatchObject({ keep: true });
});

test('renumbering after an unreadable snapshot is a rollback only if the revision fell', () => {
  const renumbered = buildEntry({ revision: 950, ordinal: 1_000 });
  expect(recentRollBack([abandoned, renumbered], oak)).toBeNull();
  const lowerRevision = buildEntry({ revision: 500, ordinal: 1_000 });
  expect(recentRollBack([abandoned, lowerRevision], oak)).toMatchObject({ abandoned });
});
