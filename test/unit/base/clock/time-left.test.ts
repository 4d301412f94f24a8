import { expect, test } from 'vitest';
import { TimeLeft } from '../../../../src/base/clock/time-left.ts';

test('the time that etcd takes to load does not count as the speed of a replay', () => {
  const times = [0, 30_000, 35_000];
  const timeLeft = new TimeLeft(() => times.shift() ?? 0);
  const suffixes = [0, 10, 510].map((done) => timeLeft.suffixFor('Replaying', done, 1_010));
  expect(suffixes).toEqual(['', '', ', about 5s left']);
});
