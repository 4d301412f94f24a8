import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { historiesOfLineage } from '../../../../../machines/backup/graph/histories.ts';
import { continuityOf, rangesOf } from '../../../../../machines/backup/planner/ranges.ts';
import type { E2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { PlannedBackup, requester } from '../../../../support/planned-backup.ts';
import { NOW_MS } from '../../../cluster/backup/listing/build-entries.ts';

const second = (count: number) => NOW_MS + count * 1_000;
const hour = 3_600;
const tickSeconds = 20;
const firstRevision = 10;

/** What happens in one tick. All but `idle` begin with a write. */
type Tick = 'write' | 'idle' | 'snapshot' | 'save' | 'restart';

interface Story {
  readonly ticks: readonly Tick[];
  /** The clock is off by `seconds` from the first tick on, and is right again at the second. */
  readonly wrong: { readonly from: number; readonly to: number; readonly seconds: number };
  readonly isExternal?: boolean;
}

/** Builds the backup store of a story, and returns the true revision after each tick. */
function backUp({ ticks, wrong, isExternal = false }: Story) {
  const store = new PlannedBackup();
  const lineages: E2dEntry[] = [];
  let revision = firstRevision;
  const snapshot = (takenAtMs: number) => store.snapshot({ ...origin, revision, takenAtMs });
  const originAfter = (previous?: E2dEntry) => {
    const sequence = lineages.length + 1;
    const parent = previous && {
      lineage: previous.record.lineage,
      snapshotId: previous.id,
      revision,
    };
    return isExternal
      ? { lineage: `l${sequence}`, external: { clusterId: '7', endpoints: ['a'], sequence } }
      : { lineage: `l${sequence}`, parent: parent ?? null };
  };
  let origin = originAfter();
  let base = snapshot(second(-tickSeconds));
  lineages.push(base);
  const revisions: number[] = [];
  for (const [index, tick] of ticks.entries()) {
    const offset = wrong.from <= index && index < wrong.to ? wrong.seconds : 0;
    const atMs = second(index * tickSeconds + offset) + 300;
    if (tick !== 'idle') {
      revision += 1;
      store.segment(base, [atMs]);
    }
    if (tick === 'save') snapshot(atMs + 1_000);
    if (tick === 'restart') origin = originAfter(base);
    if (tick === 'snapshot' || tick === 'restart') base = snapshot(atMs + 1_000);
    if (tick === 'restart') lineages.push(base);
    store.idle(base, atMs + 10_000);
    revisions.push(revision);
  }
  const { contents } = store;
  const revisionAt = (timeMs: number) => {
    const outcome = store.plan({ kind: 'time', timeMs }, contents);
    return outcome.kind === 'plan' ? outcome.revision : outcome.message;
  };
  const histories = historiesOfLineage(contents.entries, origin.lineage);
  const ranges = histories.flatMap((one) => rangesOf(one, contents, requester).toReversed());
  const continuity = continuityOf(histories[0], contents, requester);
  return { store, revisions, revisionAt, ranges: ranges.toReversed(), continuity };
}

const during = (tick: number) => second(tick * tickSeconds + 5);
const writes = (count: number) => Array.from({ length: count }, (): Tick => 'write');

describe('S26: a wrong clock', () => {
  test('spoils only the time in which it was wrong', () => {
    const { revisionAt, ranges, continuity } = backUp({
      ticks: [...writes(6), 'save', ...writes(2)],
      wrong: { from: 3, to: 5, seconds: 8 * hour },
    });
    expect(revisionAt(during(2))).toBe(13);
    expect(revisionAt(during(3))).toContain('a clock was wrong');
    expect(revisionAt(during(3) + 8 * hour * 1_000)).toContain('only up to 2026-11-21T10:32');
    expect(revisionAt(during(5))).toBe(16);
    expect(revisionAt(during(8))).toBe(19);
    expect(ranges).toMatchObject([
      { fromRevision: 10, toRevision: 13, fromMs: second(-20), toMs: second(50) + 300 },
      { fromRevision: 14, toRevision: 15, isUndated: true },
      { fromRevision: 16, toRevision: 19, fromMs: second(101), toMs: second(170) + 300 },
    ]);
    expect(continuity).toEqual({ unbrokenFromMs: second(101), gaps: [], followsWrongClock: true });
  });

  test('that was set back and left so makes the repeated times ambiguous', () => {
    const { revisionAt } = backUp({
      ticks: writes(30),
      wrong: { from: 15, to: 30, seconds: -10 * tickSeconds },
    });
    expect(revisionAt(during(3))).toBe(14);
    expect(revisionAt(during(10))).toContain('a clock was wrong');
    expect(revisionAt(during(17))).toBe(38);
  });

  /** Snapshots revision 13 at second 40, and stores revisions from 12 at these times. */
  function aroundSnapshot(seconds: readonly number[]) {
    const store = new PlannedBackup();
    const base = store.snapshot({ revision: 10, takenAtMs: second(10) });
    for (const at of [20, ...seconds]) store.segment(base, [second(at)]);
    store.snapshot({ revision: 13, takenAtMs: second(40) });
    const { contents } = store;
    const [history] = historiesOfLineage(contents.entries, base.record.lineage);
    return { store, continuity: continuityOf(history, contents, requester) };
  }

  test('is not blamed for a change log that was behind during a snapshot', () => {
    const { store, continuity } = aroundSnapshot([50, 51, 52]);
    expect(continuity).toEqual({ unbrokenFromMs: second(10), gaps: [] });
    expect(store.plan({ kind: 'time', timeMs: second(25) })).toMatchObject({ revision: 11 });
    // The snapshot and the log disagree about this time.
    expect(store.plan({ kind: 'time', timeMs: second(45) }).kind).toBe('refusal');
  });

  test.each([
    ['was slow', [130, 240, 350]],
    ['stood still', [hour, hour + 1, hour + 2]],
    ['was completed by a backfill', [400, 40]],
  ])('is not blamed for the long lag of a change log that %s', (_, seconds) => {
    const { store, continuity } = aroundSnapshot(seconds);
    expect(continuity).toEqual({ unbrokenFromMs: second(10), gaps: [] });
    expect(store.plan({ kind: 'time', timeMs: second(15) })).toMatchObject({ revision: 10 });
    expect(store.plan({ kind: 'time', timeMs: second(45) }).kind).toBe('refusal');
  });

  test.each([
    ['was idle after the snapshot', [100, 200, 300, 400, 500], true],
    ['had jumped before the snapshot', [20, 230, 300, 400, 500], false],
  ])('is not taken for a lag if the change log %s', (_, seconds, isIdle) => {
    const store = new PlannedBackup();
    const base = store.snapshot({ revision: 10, takenAtMs: second(10) });
    for (const at of seconds) store.segment(base, [second(at)]);
    if (isIdle) store.idle(base, second(505));
    for (const at of [510, 520]) store.segment(base, [second(at)]);
    store.snapshot({ revision: 16, takenAtMs: second(310) });
    const [history] = historiesOfLineage(store.contents.entries, base.record.lineage);
    expect(continuityOf(history, store.contents, requester).followsWrongClock).toBe(true);
  });

  test('is noticed if the change log steps back with the snapshot', () => {
    expect(aroundSnapshot([50, 39, 60]).continuity.followsWrongClock).toBe(true);
    expect(aroundSnapshot([50, 51, 42, 60]).continuity.followsWrongClock).toBe(true);
  });

  test('inside one segment makes the times of that segment unknown', () => {
    const store = new PlannedBackup();
    const only = store.snapshot({ revision: 10, takenAtMs: second(10) });
    store.segment(only, [11, 8 * hour, 15].map(second));
    store.segment(only, [second(20)]);
    const outcome = store.plan({ kind: 'time', timeMs: second(13) });
    expect(outcome).toMatchObject({ kind: 'refusal', reason: 'notCovered' });
  });

  test('does not hide the change log that continues alongside requested snapshots', () => {
    const { store, revisions } = backUp({
      ticks: ['write', 'snapshot', 'snapshot', ...writes(2), 'snapshot', 'save', 'save', 'write'],
      wrong: { from: 0, to: 4, seconds: 200 },
    });
    expect(store.plan({ kind: 'latest' })).toMatchObject({ revision: revisions.at(-1) });
  });

  test.each([1, 6])('is noticed several snapshots before a restart (tick %i)', (from) => {
    const { revisionAt } = backUp({
      ticks: [...writes(from + 1), 'snapshot', 'snapshot', 'restart', ...writes(3)],
      wrong: { from, to: from + 5, seconds: -200 },
    });
    expect(revisionAt(during(0))).toBe(11);
  });

  test('is noticed although two snapshots were taken since it was set back', () => {
    const { revisionAt } = backUp({
      ticks: [...writes(9), 'snapshot', 'save', ...writes(2)],
      wrong: { from: 6, to: 11, seconds: -200 },
    });
    expect(revisionAt(during(0))).toBe(11);
  });

  test('does not make the next lineage look like a clone', () => {
    const { store } = backUp({
      ticks: [
        'write',
        'restart',
        ...writes(4),
        'save',
        ...writes(3),
        'restart',
        ...writes(2),
        'restart',
      ],
      wrong: { from: 0, to: 3, seconds: 240 },
      isExternal: true,
    });
    expect(store.plan({ kind: 'revision', revision: firstRevision }).kind).toBe('plan');
  });

  test('is noticed in the next lineage once real time reaches its timestamps', () => {
    const { revisionAt } = backUp({
      ticks: ['write', 'restart', ...writes(9)],
      wrong: { from: 0, to: 2, seconds: 200 },
    });
    expect(revisionAt(during(10))).toBe(21);
  });

  const ticksOf = (minLength: number, maxLength: number) =>
    fc.array(
      fc.constantFrom<Tick>('write', 'write', 'write', 'idle', 'snapshot', 'save', 'restart'),
      {
        minLength,
        maxLength,
      },
    );
  const stories = fc
    .record({
      before: ticksOf(0, 12),
      meanwhile: ticksOf(1, 4),
      after: ticksOf(1, 12),
      // Real time reaches the timestamps of the smaller steps within the story.
      seconds: fc.constantFrom(200, 240, 8 * hour, 30 * 24 * hour),
      sign: fc.constantFrom(1, -1),
      isExternal: fc.boolean(),
    })
    .map(({ before, meanwhile, after, seconds, sign, isExternal }): Story => {
      // Without writes, no timestamp is out of order and no time has a wrong answer.
      const ticks = [...before, 'write', ...meanwhile, 'write', ...after] as const;
      const from = before.length;
      const wrong = { from, to: from + meanwhile.length + 1, seconds: sign * seconds };
      return { ticks, wrong, isExternal };
    });

  test('never yields the wrong revision, and the ranges show what works', async () => {
    const property = fc.property(stories, (story) => {
      const { store, revisions, revisionAt, ranges } = backUp(story);
      const { from, to } = story.wrong;
      const dated = ranges.filter(({ isUndated }) => !isUndated);
      for (const [tick, revision] of revisions.entries()) {
        const timeMs = during(tick);
        const answer = revisionAt(timeMs);
        if (tick < from || tick >= to || typeof answer === 'number') expect(answer).toBe(revision);
        const isShown = dated.some(({ fromMs, toMs }) => fromMs <= timeMs && timeMs <= toMs);
        expect(isShown, `tick ${tick}`).toBe(typeof answer === 'number');
        const isListed = ranges.some(
          (one) => one.fromRevision <= revision && revision <= one.toRevision,
        );
        expect(isListed).toBe(true);
      }
      const first = store.plan({ kind: 'revision', revision: firstRevision });
      expect(first).toMatchObject({ revision: firstRevision });
      const latest = store.plan({ kind: 'latest' });
      expect(latest).toMatchObject({ revision: revisions.at(-1) });
    });
    await fc.assert(property, { numRuns: 150 });
  });
});
