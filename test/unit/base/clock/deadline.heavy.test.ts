import { execFile } from 'node:child_process';
import { getEventListeners, once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { anySignal, deadline, hasExpired } from '../../../../src/base/clock/deadline.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

afterEach(() => void vi.useRealTimers());

describe('a deadline', () => {
  test.for<[string, (parent: AbortSignal) => AbortSignal]>([
    ['alone', () => deadline(200)],
    ['with a parent', (parent) => deadline(200, parent)],
    ['as a parent', () => deadline(3_600_000, deadline(200))],
    ['combined with another signal', (parent) => anySignal([parent, deadline(200)])],
    ['combined twice', (parent) => deadline(3_600_000, anySignal([parent, deadline(200)]))],
  ])('fires after garbage collection: %s', { timeout: 60_000 }, async ([, create]) => {
    // Only the listener refers to the signal, as in a request that never gets a response.
    const reason = new Promise((resolve) => {
      create(new AbortController().signal).addEventListener('abort', function (this: AbortSignal) {
        resolve(this.reason);
      });
    });
    await setImmediate();
    collectGarbage();
    expect(await reason).toMatchObject({ name: 'TimeoutError' });
  });

  test('leaves no listener or timer after it expires', () => {
    vi.useFakeTimers();
    const parent = new AbortController().signal;
    const signals = Array.from({ length: 100 }, (_, index) => deadline(100 + index, parent));
    vi.advanceTimersByTime(149);
    expect(signals.filter(hasExpired)).toHaveLength(50);
    expect(getEventListeners(parent, 'abort')).toHaveLength(1);
    vi.advanceTimersByTime(50);
    expect(signals.filter((signal) => signal.aborted)).toHaveLength(100);
    expect(getEventListeners(parent, 'abort')).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('aborts with its parent, and leaves no listener or timer', () => {
    vi.useFakeTimers();
    const parent = new AbortController();
    const before = [deadline(100, parent.signal), deadline(200, parent.signal)];
    parent.abort('stopped');
    const signals = [...before, deadline(100, parent.signal)];
    expect(signals.map((signal) => signal.reason)).toEqual(['stopped', 'stopped', 'stopped']);
    expect(signals.filter(hasExpired)).toEqual([]);
    expect(getEventListeners(parent.signal, 'abort')).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
  });

  test('has not expired when only its parent has', async () => {
    const parent = deadline(1);
    const child = deadline(3_600_000, parent);
    await once(child, 'abort');
    expect([hasExpired(parent), hasExpired(child)]).toEqual([true, false]);
  });

  test('does not fire early when it exceeds the maximum timer delay', () => {
    vi.useFakeTimers();
    const signal = deadline(2 ** 32);
    vi.advanceTimersByTime(3_600_000);
    expect(signal.aborted).toBe(false);
  });

  test('does not keep the process alive', async () => {
    const source = new URL('../../../../src/base/clock/deadline.ts', import.meta.url);
    const script = `(await import('${source}')).deadline(3_600_000); console.log('created')`;
    const args = ['--import', 'tsx', '--input-type=module', '--eval', script];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
    expect(stdout).toBe('created\n');
  });
});
