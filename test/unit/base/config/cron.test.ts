import { expect, test } from 'vitest';
import { longestGapMs } from '../../../../src/base/config/cron.ts';

const hourMs = 3_600_000;

test.each([
  ['*/15 * * * *', hourMs / 4],
  ['0 3 * * *', 24 * hourMs],
  ['0 8-18 * * 1-5', 62 * hourMs],
  ['*/10 6-22 * * *', (7 * hourMs * 60 + 10 * hourMs) / 60],
  ['5,35 8-17 * * 1-5', 62.5 * hourMs],
  ['0 0 1 1 *', 366 * 24 * hourMs],
])('computes the longest gap of %s', (expression, gapMs) => {
  expect(longestGapMs(expression)).toBe(gapMs);
});

test.each(['', 'daily', '0 25 * * *', '* * * *', '* * * * * *', '0 0 31 2 *'])(
  '%j is not a valid schedule',
  (expression) => expect(longestGapMs(expression)).toBeNull(),
);
