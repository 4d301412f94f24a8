import { asyncScheduler } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { withCheck$ } from '../../../../src/cluster/disk/with-data-check.ts';
import { hostCheck } from '../../../support/builders.ts';

test('S1: a failed check is repeated with back-off until it succeeds', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const result = { damaged: 'database', problem: 'x' } as const;
  const seconds: number[] = [];
  const checkData = async () => {
    if (seconds.push(Date.now() / 1_000) < 9) throw new Error('EMFILE');
    return result;
  };
  const survey = hostCheck({ data: { kind: 'unreadable', problem: 'x' } });
  const seen: unknown[] = [];
  withCheck$(survey, { host: { checkData }, scheduler: asyncScheduler }, false).subscribe(
    ({ check, checkError }) => seen.push(checkError ?? check),
  );
  await vi.advanceTimersByTimeAsync(600_000);
  expect(seconds).toEqual([0, 1, 3, 7, 15, 31, 63, 123, 183]);
  expect(seen).toEqual(['pending', 'EMFILE', result]);
});

const oldCopy = { kind: 'readable', member: null, reached: 9 };

test.each([
  ['a damaged old copy', { data: oldCopy }, 'database', ['readable', 'unreadable']],
  ['an intact old copy', { data: oldCopy }, null, ['readable']],
  ['a copy that may be in use', { data: oldCopy, occupied: 'taken' }, 'database', ['readable']],
  ['current data', { data: { kind: 'readable', member: null } }, 'database', ['readable']],
])('S28: reports %s, which etcd has not opened', async (_, survey, damaged, kinds) => {
  const host = { checkData: async () => ({ damaged, problem: 'x' }) };
  const seen: string[] = [];
  const checks$ = withCheck$(hostCheck(survey), { host, scheduler: asyncScheduler }, false);
  await checks$.forEach(({ data }) => void seen.push(data.kind));
  expect(seen).toEqual(kinds);
});
