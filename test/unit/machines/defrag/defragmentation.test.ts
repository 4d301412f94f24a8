import { describe, expect, test } from 'vitest';
import {
  databasesOf,
  expectedStallMs,
  hasReleasedSpace,
  isFragmented,
  measuredDefragSpeed,
  shouldDefragmentAutomatically,
} from '../../../../machines/defrag/defragmentation.ts';
import { member, status } from '../../../support/builders.ts';

const megabyte = 1_000_000;

test.each([
  ['less than half of a large database is free', 1_000, 600, false],
  ['half of a large database is free', 1_000, 500, true],
  ['most of a small database is free', 100, 1, false],
  ['the free space equals the minimum gain', 101, 1, false],
  ['the free space just exceeds the minimum gain', 102, 1, true],
])('decides whether a database is fragmented: %s', (_, size, inUse, expected) => {
  const usage = { sizeBytes: size * megabyte, inUseBytes: inUse * megabyte };
  expect(isFragmented(usage)).toBe(expected);
});

describe('the databases of a cluster', () => {
  const members = ['b', 'a', 'c'].map((name) => member(name));
  const usage = { dbSizeBytes: 900 * megabyte, dbSizeInUseBytes: 200 * megabyte };
  const noHistory = () => ({ bytesPerSecond: null, formerSizeBytes: null });

  test('are ordered by name, with the leader last', () => {
    const statuses = Object.fromEntries(
      ['a', 'b', 'c'].map((name) => [`m${name}`, status(name, { ...usage, leaderId: 'mb' })]),
    );
    const names = databasesOf({ members, statuses }, noHistory).map(({ name }) => name);
    expect(names).toEqual(['a', 'c', 'b']);
  });

  test('are not defragmented if they grow back within a day', () => {
    const statuses = { ma: status('a', usage), mb: status('b', usage) };
    const previousSizes: Readonly<Record<string, number>> = {
      ma: 850 * megabyte,
      mb: 500 * megabyte,
    };
    const latestOf = (id: string) => ({
      bytesPerSecond: id === 'ma' ? 10 * megabyte : null,
      formerSizeBytes: previousSizes[id] ?? null,
    });
    const [b, a] = databasesOf({ members, statuses }, latestOf);
    expect([a, b].map((one) => one && shouldDefragmentAutomatically(one))).toEqual([false, true]);
    // Each disk has its own measured speed.
    expect([a, b].map((one) => one?.expectedMs)).toEqual([20_500, 5_500]);
  });

  test('exclude learners and members that report no size', () => {
    const learner = member('d', { learner: true });
    const statuses = { ma: status('a', usage), mc: status('c'), md: status('d', usage) };
    const found = databasesOf({ members: [...members, learner], statuses }, noHistory);
    expect(found.map(({ name }) => name)).toEqual(['a']);
  });
});

test('estimates a stall from the bytes in use, at a low speed until one is measured', () => {
  const inUseBytes = 400 * megabyte;
  expect(expectedStallMs({ inUseBytes }, null)).toBe(10_500);
  const speed = measuredDefragSpeed({ inUseBytes, stallMs: 2_000 });
  expect(expectedStallMs({ inUseBytes: 2 * inUseBytes }, speed)).toBe(4_500);
});

test('does not measure the speed on a small database', () => {
  expect(measuredDefragSpeed({ inUseBytes: megabyte, stallMs: 400 })).toBeNull();
});

test('counts a run as a gain if it reclaims more than half of the free space', () => {
  const before = { memberId: 'ma', name: 'a', sizeBytes: 900, inUseBytes: 100, expectedMs: 500 };
  const gains = [100, 499, 500, 900].map((laterBytes) =>
    hasReleasedSpace({ ...before, laterBytes, stallMs: 1 }),
  );
  expect(gains).toEqual([true, true, false, false]);
});
