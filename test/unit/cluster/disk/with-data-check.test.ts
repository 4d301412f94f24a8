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
