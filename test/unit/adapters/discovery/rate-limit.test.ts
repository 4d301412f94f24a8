import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { RateLimit } from '../../../../src/adapters/discovery/request-json.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';

beforeEach(() => void vi.useFakeTimers({ now: new Date('2030-01-01T00:00:00Z') }));
afterEach(() => void vi.useRealTimers());

test('allows a burst, then one request per interval across all callers', async () => {
  const limit = new RateLimit(systemClock);
  const stop = new AbortController();
  let requests = 0;
  const poll = async () => {
    for (;;) {
      await limit.pace(15_000, stop.signal);
      requests += 1;
    }
  };
  const callers = Promise.allSettled([poll(), poll()]);
  await vi.advanceTimersByTimeAsync(0);
  expect(requests).toBe(12);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(requests).toBe(12 + 240);
  stop.abort();
  await callers;
});

test.for([
  [{ 'retry-after': '120' }, 120],
  [{ 'retry-after': 'Tue, 01 Jan 2030 00:01:30 GMT' }, 90],
  [{ 'retry-after': 'Wed, 01 Jan 2020 00:00:30 GMT', date: 'Wed, 01 Jan 2020 00:00:00 GMT' }, 30],
  [{ 'retry-after': '99999999' }, 3_600],
  [{ 'retry-after': 'soon' }, 0],
  [{}, 0],
] as const)('backs off for %j', ([headers, seconds]) => {
  const limit = new RateLimit(systemClock);
  limit.backOff(headers);
  let waited = 0;
  for (; limit.isBackingOff; waited += 1) vi.advanceTimersByTime(1_000);
  expect(waited).toBe(seconds);
});
