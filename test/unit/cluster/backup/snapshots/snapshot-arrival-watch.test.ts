import { expect, test } from 'vitest';
import {
  SnapshotArrivalWatch,
  type StoreObservation,
} from '../../../../../src/cluster/backup/snapshots/snapshot-arrival-watch.ts';

const minute = 60_000;

/** The result of each check, on a node that takes a snapshot every minute. */
function overdueResults(
  checks: readonly (readonly [atMinute: number, revision: number, newest: number])[],
) {
  const arrivals = new SnapshotArrivalWatch(minute);
  return checks.map(([atMinute, revision, newest]) => {
    const observation: StoreObservation = {
      newest: newest === 0 ? null : { id: `s${newest}`, revision: newest },
      revision,
      nowMs: atMinute * minute,
    };
    return arrivals.overdueMs(observation);
  });
}

test.each<[string, Parameters<typeof overdueResults>[0], boolean]>([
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
])('detects whether a new snapshot is overdue: %s', (_, checks, isOverdue) => {
  expect(overdueResults(checks).at(-1) !== null).toBe(isOverdue);
});
