import { beforeEach, expect, test, vi } from 'vitest';
import { baseSlots, maxSlots, Slots } from '../../runner/slots.ts';

beforeEach(() => void vi.useFakeTimers());

function queueFiles(idleShare) {
  const slots = new Slots(() => ({ idle: idleShare * Date.now(), total: Date.now() }));
  const started = [];
  const free = Array.from({ length: 20 }, (_, file) => slots.request(() => started.push(file)));
  return { started, free };
}

test('a busy machine starts the next waiting file only when one ends', () => {
  const { started, free } = queueFiles(0);
  vi.advanceTimersByTime(60_000);
  free[baseSlots]();
  expect(started).toHaveLength(baseSlots);
  free[0]();
  free[0]();
  expect(started.slice(baseSlots)).toEqual([baseSlots + 1]);
});

test('an idle machine starts more files, one at a time and up to a limit', () => {
  const { started } = queueFiles(0.5);
  vi.advanceTimersToNextTimer();
  expect(started).toHaveLength(baseSlots + 1);
  vi.advanceTimersByTime(60_000);
  expect(started).toHaveLength(maxSlots);
});
