import { expect, test } from 'vitest';
import {
  SnapshotArrivalWatch,
  type StoreObservation,
} from '../../../../src/backup/snapshots/arrivals.ts';

const minute = 60_000;

/** The result of each check, on a node that takes a snapshot every minute. */
function told(looks: readonly (readonly [atMinute: number, revision: number, newest: number])[]) {
  const arrivals = new SnapshotArrivalWatch(minute);
  return looks.map(([atMinute, revision, newest]) => {
    const look: StoreObservation = {
      newest: newest === 0 ? null : { id: `s${newest}`, revision: newest },
      revision,
      nowMs: atMinute * minute,
    };
    return arrivals.overdueMs(look);
  });
}

test.each<[string, Parameters<typeof told>[0], boolean]>([
  [
    'every snapshot arrived on time',
    [
      [0, 5, 4],
      [2, 9, 8],
      [5, 19, 18],
    ],
    false,
  ],
  [
    'the first write follows hours without writes',
    [
      [0, 5, 5],
      [300, 5, 5],
      [301, 6, 5],
    ],
    false,
  ],
  [
    'writes continue but no snapshot arrives',
    [
      [0, 6, 5],
      [1, 7, 5],
      [4, 9, 5],
    ],
    true,
  ],
  [
    'no snapshot was ever taken',
    [
      [0, 6, 0],
      [4, 9, 0],
    ],
    true,
  ],
  [
    'a late snapshot has arrived',
    [
      [0, 6, 5],
      [4, 9, 5],
      [5, 10, 9],
    ],
    false,
  ],
])('detects whether a new snapshot is overdue: %s', (_, looks, isOverdue) => {
  expect(told(looks).at(-1) !== null).toBe(isOverdue);
});
