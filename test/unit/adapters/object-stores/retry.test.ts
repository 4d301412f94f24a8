import { describe, expect, test } from 'vitest';
import { untilAborted, withRetries } from '../../../../src/adapters/object-stores/retry.ts';

const neverAborted = new AbortController().signal;
const quick = { signal: neverAborted, mayPass: () => true, minMs: 1, maxMs: 3 };

/** Fails `times` times, then returns the number of calls. */
function failing(times: number) {
  let calls = 0;
  return async () => {
    calls++;
    if (calls <= times) throw new Error(`failure ${calls}`);
    return calls;
  };
}

describe('retrying', () => {
  test('repeats the work until it succeeds', async () => {
    expect(await withRetries(failing(0), quick)).toBe(1);
    expect(await withRetries(failing(3), quick)).toBe(4);
  });

  test('throws the last error after the maximum number of attempts', async () => {
    expect(await withRetries(failing(4), { ...quick, attempts: 5 })).toBe(5);
    await expect(withRetries(failing(5), { ...quick, attempts: 5 })).rejects.toThrow('failure 5');
  });

  test('does not retry after a permanent error', async () => {
    const mayPass = (error: unknown) => error instanceof Error && error.message !== 'failure 2';
    await expect(withRetries(failing(9), { ...quick, mayPass })).rejects.toThrow('failure 2');
  });

  test('rejects with the abort reason in the middle of a long delay', async () => {
    const controller = new AbortController();
    const reason = new Error('shut down');
    const hour = 3_600_000;
    const mayPass = () => {
      setImmediate(() => controller.abort(reason));
      return true;
    };
    const bounds = { signal: controller.signal, mayPass, minMs: hour, maxMs: hour };
    await expect(withRetries(failing(9), bounds)).rejects.toBe(reason);
    await expect(withRetries(failing(0), bounds)).rejects.toBe(reason);
  });

  test('reports the abort rather than the failure that it caused', async () => {
    const controller = new AbortController();
    const reason = new Error('shut down');
    const work = async () => {
      controller.abort(reason);
      throw new Error('socket closed');
    };
    await expect(withRetries(work, { ...quick, signal: controller.signal })).rejects.toBe(reason);
  });
});

describe('waiting until an abort', () => {
  test('passes on the result or error of the work', async () => {
    expect(await untilAborted(Promise.resolve(7), neverAborted)).toBe(7);
    await expect(untilAborted(Promise.reject(new Error('no')), neverAborted)).rejects.toThrow('no');
  });

  test('does not wait for work that hangs', async () => {
    const controller = new AbortController();
    const reason = new Error('shut down');
    const waiting = untilAborted(new Promise(() => undefined), controller.signal);
    controller.abort(reason);
    await expect(waiting).rejects.toBe(reason);
    await expect(untilAborted(Promise.resolve(7), controller.signal)).rejects.toBe(reason);
  });
});
