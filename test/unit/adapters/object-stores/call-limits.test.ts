import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import {
  FileCallLimiter,
  fileCallTimeoutMs,
  NoAnswer,
} from '../../../../src/adapters/object-stores/call-limits.ts';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});
afterEach(() => {
  vi.useRealTimers();
});

/** A mock call that hangs until `answer` is called. */
function hanging() {
  let answer = () => {};
  const answered = new Promise<void>((resolve) => {
    answer = resolve;
  });
  return { call: vi.fn(() => answered), answer };
}

test('a third call waits until one of the first two finishes', async () => {
  const limits = new FileCallLimiter();
  const [one, two, three] = [hanging(), hanging(), hanging()];
  const results = [one, two, three].map(({ call }) => limits.make(call));
  expect(three.call).not.toHaveBeenCalled();
  two.answer();
  await results[1];
  expect(three.call).toHaveBeenCalled();
});

test('refuses new calls while one is overdue, and accepts them after it returns', async () => {
  const limits = new FileCallLimiter();
  const [stuck, queued, later] = [hanging(), hanging(), hanging()];
  const late = vi.fn();
  const results = [
    limits.make(stuck.call, late),
    limits.make(stuck.call),
    limits.make(queued.call),
  ];
  const refused = Promise.all(results.map((one) => expect(one).rejects.toThrow(NoAnswer)));
  vi.advanceTimersByTime(fileCallTimeoutMs);
  await refused;
  await expect(limits.make(later.call)).rejects.toThrow(NoAnswer);
  stuck.answer();
  await vi.waitFor(() => expect(late).toHaveBeenCalledOnce());
  expect(queued.call).not.toHaveBeenCalled();
  expect(later.call).not.toHaveBeenCalled();
  expect(await limits.make(async () => 'there again')).toBe('there again');
});

test('runs deferred cleanup calls once the store responds again', async () => {
  const limits = new FileCallLimiter();
  const [stuck, close] = [hanging(), hanging()];
  const refused = expect(limits.make(stuck.call)).rejects.toThrow(NoAnswer);
  vi.advanceTimersByTime(fileCallTimeoutMs);
  await refused;
  await expect(limits.runEventually(close.call)).rejects.toThrow(NoAnswer);
  expect(close.call).not.toHaveBeenCalled();
  stuck.answer();
  await vi.waitFor(() => expect(close.call).toHaveBeenCalledOnce());
});
