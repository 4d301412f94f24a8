import { describe, expect, test } from 'vitest';
import { planRetention, type RetentionRequest } from '../../../../machines/backup/retention.ts';
import {
  buildEntry,
  buildRestoreTest,
  DAY_MS,
  defaultPolicy,
  type EntryOverrides,
  etcdManagerEntry,
  HOUR_MS,
  NOW_MS,
  singleEntry,
} from '../../cluster/backup/listing/build-entries.ts';

const MINUTE_MS = 60_000;

function at(time: string, given: EntryOverrides = {}) {
  const takenAtMs = Date.parse(time);
  return buildEntry({ takenAtMs, revision: Math.floor(takenAtMs / 1000), ...given });
}

/** Returns snapshots taken `stepMs` apart, newest first. */
function snapshotsEvery(stepMs: number, count: number, { untilMs = NOW_MS, revision = 900 } = {}) {
  return Array.from({ length: count }, (_, n) =>
    buildEntry({ takenAtMs: untilMs - n * stepMs, revision: revision - n }),
  );
}

function plan(entries: RetentionRequest['entries'], given: Partial<RetentionRequest> = {}) {
  return planRetention({ entries, lineage: 'oak', policy: defaultPolicy, nowMs: NOW_MS, ...given });
}

/** Maps the timestamp of each snapshot to its retention verdict. */
function verdictsByTime(
  entries: RetentionRequest['entries'],
  given: Partial<RetentionRequest> = {},
) {
  const { verdicts, refusal } = plan(entries, given);
  expect(refusal).toBeNull();
  return Object.fromEntries(
    verdicts.map(({ id, keep, reason }) => [
      id.slice(0, 20),
      `${keep ? 'keep' : 'drop'}: ${reason}`,
    ]),
  );
}

test('keeps the base snapshot of the change log, even when newer snapshots exist', () => {
  const entries = snapshotsEvery(MINUTE_MS, 6);
  const [, , , since] = entries;
  const given = { policy: { ...defaultPolicy, hourlyMs: 0, count: 2 }, force: true };
  const chained = new Set([since?.id ?? '']);
  const { verdicts, unchained } = plan(entries, { ...given, chained });
  const kept = verdicts.filter(({ keep }) => keep).map(({ id }) => id);
  expect(kept).toEqual([entries[0]?.id, entries[1]?.id, since?.id]);
  expect(unchained).toEqual([]);
});

test('the tiers keep everything, then the first of each hour, then the first of each day', () => {
  const daily = Array.from({ length: 367 }, (_, n) => NOW_MS - n * DAY_MS)
    .map((timeMs) => `${new Date(timeMs).toISOString().slice(0, 11)}00:10:00Z`)
    .map((time) => at(time));
  const lastHour = snapshotsEvery(10 * MINUTE_MS, 8).map(({ takenAt }) => at(takenAt));
  const entries = [
    ...daily,
    ...lastHour,
    at('2026-11-21T09:19:00Z'),
    at('2026-11-21T09:05:00Z'),
    at('2026-11-13T10:40:00Z'),
    at('2026-11-13T10:10:00Z'),
  ];
  expect(verdictsByTime(entries)).toMatchObject({
    '2026-11-21T10:30:00Z': 'keep: Newest snapshot of its lineage.',
    '2026-11-21T09:30:00Z': 'keep: All snapshots of the last 1 h are kept.',
    '2026-11-21T09:20:00Z':
      'keep: Its timestamp is older than 1 h, but newer snapshots do not confirm that age yet.',
    '2026-11-21T09:19:00Z': 'drop: Not the first snapshot of its hour (2026-11-21 09:00 UTC).',
    '2026-11-21T09:05:00Z':
      'keep: First snapshot of its hour (2026-11-21 09:00 UTC), kept for 7 d.',
    '2026-11-13T10:40:00Z': 'drop: Not the first snapshot of its hour (2026-11-13 10:00 UTC).',
    '2026-11-13T10:10:00Z': 'drop: Not the first snapshot of its day (2026-11-13 UTC).',
    '2026-11-13T00:10:00Z': 'keep: First snapshot of its day (2026-11-13 UTC), kept for 365 d.',
    '2025-11-22T00:10:00Z': 'keep: First snapshot of its day (2025-11-22 UTC), kept for 365 d.',
    '2025-11-20T00:10:00Z': 'drop: Older than 365 d.',
  });
});

test('a count keeps the newest of those that the tiers keep', () => {
  const entries = [
    at('2026-11-21T10:25:00Z'),
    at('2026-11-21T09:20:00Z'),
    at('2026-11-21T09:10:00Z'),
    at('2026-11-21T08:10:00Z'),
  ];
  expect(verdictsByTime(entries, { policy: { ...defaultPolicy, allMs: 0, count: 2 } })).toEqual({
    '2026-11-21T10:25:00Z': 'keep: Newest snapshot of its lineage.',
    '2026-11-21T09:20:00Z': 'drop: Not the first snapshot of its hour (2026-11-21 09:00 UTC).',
    '2026-11-21T09:10:00Z':
      'keep: First snapshot of its hour (2026-11-21 09:00 UTC), kept for 7 d.',
    '2026-11-21T08:10:00Z': 'drop: Only the newest 2 snapshots are kept.',
  });
});

const minimalPolicy = { allMs: 0, hourlyMs: 0, dailyMs: 0, count: 1 };

test('always keeps the newest, and the newest intact, restore-tested and verified ones', () => {
  const entries = [
    at('2026-11-21T05:00:00Z', { storedBytes: 0 }),
    at('2026-11-21T04:00:00Z'),
    at('2026-11-21T03:00:00Z', { proof: buildRestoreTest('failed') }),
    at('2026-11-21T02:00:00Z', { proof: buildRestoreTest('proven') }),
    at('2026-11-21T01:00:00Z', { proof: buildRestoreTest('proven') }),
    at('2026-11-21T00:00:00Z'),
  ];
  const given = { policy: minimalPolicy, underTestId: entries[5]?.id ?? null, force: true };
  expect(verdictsByTime(entries, given)).toEqual({
    '2026-11-21T05:00:00Z': 'keep: Newest snapshot of its lineage.',
    '2026-11-21T04:00:00Z': 'keep: Newest snapshot of its lineage without a known defect.',
    '2026-11-21T03:00:00Z': 'drop: Older than 0 s.',
    '2026-11-21T02:00:00Z': 'keep: Newest restore-tested snapshot of its lineage.',
    '2026-11-21T01:00:00Z': 'drop: Older than 0 s.',
    '2026-11-21T00:00:00Z': 'keep: Its restore test is running.',
  });
});

test('the newest snapshot is the one written last, not the one with the latest timestamp', () => {
  const entries = [at('2026-11-21T05:00:00Z', { revision: 1 }), at('2026-11-20T05:00:00Z')];
  expect(verdictsByTime(entries, { policy: minimalPolicy })).toMatchObject({
    '2026-11-20T05:00:00Z': 'keep: Newest snapshot of its lineage.',
    '2026-11-21T05:00:00Z': 'drop: Older than 0 s.',
  });
});

describe('one wrong clock', () => {
  const threeDays = { allMs: 3 * DAY_MS, hourlyMs: 0, dailyMs: 0, count: null };
  const prunedCount = (
    entries: RetentionRequest['entries'],
    given: Partial<RetentionRequest> = {},
  ) => plan(entries, { force: true, ...given }).verdicts.filter(({ keep }) => !keep).length;
  /** Each policy keeps all of its entries. */
  const stores = [
    { name: 'the usual policy', policy: defaultPolicy, entries: snapshotsEvery(7 * MINUTE_MS, 8) },
    { name: 'three days', policy: threeDays, entries: snapshotsEvery(HOUR_MS, 72) },
  ];
  const clockSkews = [
    ['some hours ahead', 5 * HOUR_MS],
    ['ahead', 400 * DAY_MS],
    ['ahead by decades', 9_000 * DAY_MS],
    ['behind', -400 * DAY_MS],
  ] as const;

  describe.each(stores)('causes no extra pruning under $name', ({ policy, entries }) => {
    test.each(clockSkews)('on the node that prunes, %s', (_, skewMs) => {
      expect(prunedCount(entries, { policy, nowMs: NOW_MS + skewMs })).toBe(0);
    });

    test.each(clockSkews)('on a node that takes a snapshot, %s, and then prunes', (_, skewMs) => {
      const skewed = buildEntry({ takenAtMs: NOW_MS + skewMs, revision: 901 });
      expect(prunedCount([skewed, ...entries], { policy, nowMs: NOW_MS + skewMs })).toBe(0);
    });

    test.each(clockSkews)('that was corrected after one snapshot, %s', (_, skewMs) => {
      const skewed = buildEntry({ takenAtMs: NOW_MS + skewMs, revision: 901 });
      const newest = buildEntry({ takenAtMs: NOW_MS, revision: 902 });
      expect(prunedCount([newest, skewed, ...entries], { policy })).toBe(0);
    });

    test.each(clockSkews)('on a node that takes every second snapshot, %s', (_, skewMs) => {
      const alternating = entries.map(({ takenAt, record: { revision } }, n) =>
        buildEntry({ takenAtMs: Date.parse(takenAt) + (n % 2 === 0 ? skewMs : 0), revision }),
      );
      expect(prunedCount(alternating, { policy })).toBe(0);
      expect(prunedCount(alternating, { policy, nowMs: NOW_MS + skewMs })).toBe(0);
    });
  });

  test('together with a second wrong clock costs one day at most', () => {
    const skewed = buildEntry({ takenAtMs: NOW_MS + 400 * DAY_MS, revision: 901 });
    const entries = [skewed, ...snapshotsEvery(HOUR_MS, 72)];
    const nowMs = NOW_MS + 900 * DAY_MS;
    expect(prunedCount(entries, { policy: threeDays, nowMs })).toBeLessThanOrEqual(24);
  });

  test.each([
    ['a day later', 24, 24 + 1],
    ['while there is nothing newer', 0, 288],
  ])(
    'that was a year ahead for a day has its snapshots pruned like others, %s',
    (_, hours, kept) => {
      const ahead = snapshotsEvery(5 * MINUTE_MS, 288, { untilMs: NOW_MS + 365 * DAY_MS });
      const nowMs = NOW_MS + hours * HOUR_MS;
      const newer = snapshotsEvery(HOUR_MS, hours, { untilMs: nowMs, revision: 2_000 });
      const { verdicts, refusal } = plan([...newer, ...ahead], { nowMs });
      expect(refusal).toBeNull();
      expect(verdicts.filter(({ keep }) => keep)).toHaveLength(kept + newer.length);
    },
  );

  test.each([-400 * DAY_MS, 400 * DAY_MS])(
    'does not stop earlier snapshots from being pruned on time (%i ms)',
    (skewMs) => {
      const before = snapshotsEvery(7 * MINUTE_MS, 8);
      const skewed = buildEntry({ takenAtMs: NOW_MS + skewMs, revision: 901 });
      const nowMs = NOW_MS + 2 * HOUR_MS;
      const since = snapshotsEvery(7 * MINUTE_MS, 16, { untilMs: nowMs, revision: 1_000 });
      const { verdicts } = plan([...since, skewed, ...before], { nowMs });
      const ids = before.map(({ id }) => id);
      const remaining = verdicts.filter(({ id, keep }) => keep && ids.includes(id));
      expect(remaining.map(({ id }) => id.slice(11, 16))).toEqual(['10:02', '09:41']);
    },
  );
});

test('a long period without writes does not age snapshots', () => {
  const nowMs = NOW_MS + 30 * DAY_MS;
  const newest = buildEntry({ takenAtMs: nowMs, revision: 901 });
  const { verdicts } = plan([newest, ...snapshotsEvery(7 * MINUTE_MS, 8)], { nowMs });
  expect(verdicts.filter(({ keep }) => !keep)).toEqual([]);
});

test('a rolled-back cluster keeps the newest snapshot and the last one from before', () => {
  const earlier = at('2026-11-21T04:00:00Z', { revision: 800, raftTerm: 7 });
  const abandoned = at('2026-11-21T05:00:00Z', { revision: 900, raftTerm: 7 });
  const afterRollback = at('2026-11-21T06:00:00Z', { revision: 500, raftTerm: 3, ordinal: 1 });
  expect(
    verdictsByTime([earlier, abandoned, afterRollback], { policy: minimalPolicy }),
  ).toMatchObject({
    '2026-11-21T06:00:00Z': 'keep: Newest snapshot of its lineage.',
    '2026-11-21T05:00:00Z': 'keep: Last snapshot before a revert.',
    '2026-11-21T04:00:00Z': 'drop: Older than 0 s.',
  });
});

test('a snapshot known to be bad does not displace a good one', () => {
  const entries = [
    at('2026-11-21T10:25:00Z'),
    at('2026-11-20T05:20:00Z'),
    at('2026-11-20T05:10:00Z'),
    at('2026-11-20T05:00:00Z', { proof: buildRestoreTest('failed') }),
  ];
  const policy = { ...defaultPolicy, allMs: 0 };
  const kept = plan(entries, { policy }).verdicts.filter(({ keep }) => keep);
  expect(kept.map(({ id }) => id.slice(11, 16))).toEqual(['10:25', '05:10', '05:00']);
});

test('ignores other lineages, etcd-manager backups and the single-object snapshot', () => {
  const other = at('2020-11-21T10:29:00Z', { lineage: 'fir' });
  const own = at('2026-11-21T10:25:00Z');
  const { verdicts } = plan([own, other, etcdManagerEntry, singleEntry], { policy: minimalPolicy });
  expect(verdicts.map(({ id }) => id)).toEqual([own.id]);
});

describe('a policy change that would prune most of the retained snapshots', () => {
  const every10Minutes = (count: number) =>
    Array.from({ length: count }, (_, n) =>
      buildEntry({
        takenAtMs: NOW_MS - n * 10 * MINUTE_MS,
        revision: 1000 - n,
        retention: { allMs: DAY_MS, hourlyMs: DAY_MS, dailyMs: DAY_MS, count: null },
      }),
    );

  test('is refused, and all snapshots are kept', () => {
    const { verdicts, refusal } = plan(every10Minutes(6), { policy: minimalPolicy });
    expect(refusal).toBe(
      'Nothing is pruned (S6). The current policy would delete 5 of the 6 snapshots of ' +
        'lineage oak. The previous policy would still keep them.',
    );
    expect(verdicts.every(({ keep }) => keep)).toBe(true);
    expect(verdicts[5]?.reason).toBe('Kept only because pruning was refused. Older than 0 s.');
  });

  test('is applied when an operator forces it', () => {
    const { verdicts, refusal } = plan(every10Minutes(6), { policy: minimalPolicy, force: true });
    expect(refusal).toBeNull();
    expect(verdicts.filter(({ keep }) => keep)).toHaveLength(1);
  });

  test('is allowed if it prunes fewer than five', () => {
    expect(plan(every10Minutes(5), { policy: minimalPolicy }).refusal).toBeNull();
  });

  test('is allowed if it prunes at most half', () => {
    const entries = every10Minutes(12);
    const planWithCount = (count: number) =>
      plan(entries, { policy: { ...policyOf(entries), count } });
    expect(planWithCount(6).refusal).toBeNull();
    expect(planWithCount(5).refusal).not.toBeNull();
  });

  test('is not confused with normal expiry under the original policy', () => {
    const nowMs = NOW_MS + 30 * DAY_MS;
    const since = [0, 1, 2].map((days) =>
      buildEntry({
        takenAtMs: nowMs - days * DAY_MS,
        revision: 2000 - days,
        retention: minimalPolicy,
      }),
    );
    const { verdicts, refusal } = plan([...since, ...every10Minutes(12)], {
      policy: minimalPolicy,
      nowMs,
    });
    expect(refusal).toBeNull();
    expect(verdicts.filter(({ keep }) => !keep)).toHaveLength(14);
  });

  test('is also refused when it is a lower count', () => {
    const entries = every10Minutes(12);
    expect(plan(entries, { policy: { ...policyOf(entries), count: 2 } }).refusal).toContain('10');
  });
});

function policyOf(entries: readonly ReturnType<typeof buildEntry>[]) {
  return entries[0]?.record.retention ?? defaultPolicy;
}

test('prunes a day of per-minute snapshots to all of the last hour plus one per hour', () => {
  const entries = snapshotsEvery(MINUTE_MS, 1440, { revision: 5000 });
  const { verdicts, refusal } = plan(entries);
  expect(refusal).toBeNull();
  const kept = verdicts.filter(({ keep }) => keep).map(({ id }) => Date.parse(id.slice(0, 20)));
  const old = kept.filter((timeMs) => NOW_MS - timeMs > HOUR_MS);
  expect(kept.length - old.length).toBe(61);
  // One of them is 61 minutes old, because the longest gap does not count towards the age.
  expect(old).toHaveLength(25);
  expect(old.filter((timeMs) => timeMs % HOUR_MS === 0)).toHaveLength(23);
});

test.each([
  { versions: [2, 1, 1], kept: [0, 1] },
  { versions: [2, 2, 1], kept: [0] },
  { versions: [2, 2, 2, 1, 1], tested: 4, kept: [0, 2, 4] },
  { versions: [1, 2, 1], kept: [0] },
  { versions: [2, 1], isRestored: false, kept: [0] },
] as const)('S1: of the versions $versions, what 0.5.0 needs is kept', (given) => {
  const { versions, tested, isRestored, kept } = { tested: -1, isRestored: true, ...given };
  const parent = isRestored ? { lineage: 'elm', snapshotId: 'any', revision: 1 } : null;
  const entries = versions.map((version, n) =>
    buildEntry({
      ...{ version, parent, takenAtMs: NOW_MS - n * MINUTE_MS, revision: 900 - n },
      ...(n === tested && { proof: buildRestoreTest('proven') }),
    }),
  );
  const { verdicts } = plan(entries, { policy: { ...defaultPolicy, count: 1 }, force: true });
  expect(verdicts.flatMap(({ keep }, n) => (keep ? [n] : []))).toEqual(kept);
});
