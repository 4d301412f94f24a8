import { expect, test } from 'vitest';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { ChangeLogTracker } from '../../../../../src/cluster/backup/change-log/change-log-tracker.ts';
import { ContinuityWatch } from '../../../../../src/cluster/backup/change-log/continuity-watch.ts';
import { BackupFixture } from '../../../../support/built-backup.ts';

const { signal } = new AbortController();

/** A complete log up to revision 120. Each next listing misses the segment at one of `missed`. */
async function racingStore(missed: readonly number[]) {
  const store = new BackupFixture();
  const snapshot = store.snapshot(100);
  await store.log(snapshot, 120);
  const { listing } = await store.reader();
  const hidden = missed.map((first) => store.segmentKey(snapshot, first));
  const list = store.objects.list.bind(store.objects);
  store.objects.list = async (prefix, bounds) => {
    const found = await list(prefix, bounds);
    const key = found.some((one) => one.key === hidden[0]) ? hidden.shift() : undefined;
    return found.filter((one) => one.key !== key);
  };
  return { store, id: snapshot.id, listing };
}

const cases = [
  ['one listing misses a segment', [106], null],
  ['two listings miss different segments', [106, 111], null],
  ['two listings miss the same segment', [106, 106], 105],
] as const;

test.each(cases)('the gap that the tracker reports if %s', async (_, missed, gapAfter) => {
  const { store, id, listing } = await racingStore(missed);
  const tracker = new ChangeLogTracker();
  await tracker.refresh(store.objects, listing.entries.filter(isE2dEntry), { signal });
  expect(tracker.gapIn(id)?.afterRevision ?? null).toBe(gapAfter);
});

test.each(cases)('the gap that the continuity watch reports if %s', async (_, missed, gapAfter) => {
  const { store, id, listing } = await racingStore(missed);
  const watch = new ContinuityWatch(systemClock, () => id);
  const gap = await watch.refresh(store.view, listing, { lineage: 'oak', signal });
  expect(gap?.afterRevision ?? null).toBe(gapAfter);
});
