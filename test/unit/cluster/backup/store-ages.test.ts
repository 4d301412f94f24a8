import { expect, test } from 'vitest';
import { agesOf } from '../../../../src/cluster/backup/store-watch.ts';
import { buildEntry, buildRestoreTest, HOUR_MS, NOW_MS } from './listing/build-entries.ts';

const clock = { nowMs: () => 50_000, wallTime: () => new Date(NOW_MS) };

test('a snapshot that failed its restore test is not the newest verified one', () => {
  const takenBefore = (hours: number) => ({ takenAtMs: NOW_MS - hours * HOUR_MS });
  const own = [
    buildEntry(takenBefore(1)),
    buildEntry({ ...takenBefore(2), proof: buildRestoreTest('failed') }),
    buildEntry({ ...takenBefore(3), proof: buildRestoreTest('proven') }),
  ];
  expect(agesOf({ own, changes: null, atMs: 20_000 }, clock)).toEqual({
    newestAgeMs: HOUR_MS,
    provenAgeMs: 3 * HOUR_MS,
    storeReadMs: 30_000,
  });
  expect(agesOf({ own: [], changes: null, atMs: 0 }, clock)).toMatchObject({
    newestAgeMs: null,
    provenAgeMs: null,
  });
});
