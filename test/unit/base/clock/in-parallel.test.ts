import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { inParallel } from '../../../../src/base/clock/in-parallel.ts';

const signal = new AbortController().signal;

test('keeps the order of results and respects the concurrency limit', async () => {
  const property = fc.property(
    fc.array(fc.integer({ min: 0, max: 5 }), { maxLength: 20 }),
    fc.integer({ min: 1, max: 6 }),
    async (turns, atMost) => {
      let [running, maxRunning] = [0, 0];
      const work = async (item: number): Promise<number> => {
        running += 1;
        maxRunning = Math.max(maxRunning, running);
        for (let turn = 0; turn < item; turn++) await setImmediate();
        running -= 1;
        return item * 2;
      };
      const doubled = turns.map((item) => item * 2);
      expect(await inParallel(turns, work, { atMost, signal })).toEqual(doubled);
      expect(maxRunning).toBeLessThanOrEqual(atMost);
    },
  );
  await fc.assert(property, { numRuns: 100 });
});

test('leaves nothing on a long-lived signal', async () => {
  const parent = new AbortController().signal;
  await inParallel([1], async (item) => item, { atMost: 1, signal: parent });
  expect(getEventListeners(parent, 'abort')).toEqual([]);
  // Node.js keeps the signals of `AbortSignal.any` in a set under a symbol.
  const sets = Object.getOwnPropertySymbols(parent)
    .filter(({ description }) => /Depend.ntSignals/.test(description))
    .map((symbol) => parent[symbol]?.size ?? 0);
  expect(Math.max(0, ...sets)).toBe(0);
});

test('many requests can listen to the signal without a Node warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const work = async (_: number, workSignal: AbortSignal) => {
    for (let at = 0; at < 20; at += 1) workSignal.addEventListener('abort', () => at);
  };
  await inParallel([1], work, { atMost: 1, signal });
  expect(warn).not.toHaveBeenCalled();
  warn.mockRestore();
});

describe('the first failure', () => {
  test('aborts the other items and is thrown after they finish', async () => {
    const ended: string[] = [];
    const work = async (item: string, workSignal: AbortSignal): Promise<void> => {
      await setImmediate();
      if (item === 'bad') throw new Error('the first');
      await setImmediate();
      ended.push(`${item} ${workSignal.aborted ? 'aborted' : 'not aborted'}`);
      throw new Error('the second');
    };
    const items = ['slow', 'bad', 'never begun'];
    const all = inParallel(items, work, { atMost: 2, signal });
    await expect(all).rejects.toThrow('the first');
    expect(ended).toEqual(['slow aborted']);
  });
});

describe('the signal', () => {
  test('prevents any work if it is already aborted', async () => {
    const started: number[] = [];
    const work = async (item: number) => started.push(item);
    const all = inParallel([1, 2], work, { atMost: 1, signal: AbortSignal.abort(Error('no')) });
    await expect(all).rejects.toThrow('no');
    expect(started).toEqual([]);
  });

  test('stops between two items, even if the work ignores it', async () => {
    const controller = new AbortController();
    const started: number[] = [];
    const work = async (item: number): Promise<void> => {
      started.push(item);
      if (item === 2) controller.abort(new Error('enough'));
    };
    const all = inParallel([1, 2, 3], work, { atMost: 1, signal: controller.signal });
    await expect(all).rejects.toThrow('enough');
    expect(started).toEqual([1, 2]);
  });

  test('supplies the error, even if the abort makes the work fail differently', async () => {
    const controller = new AbortController();
    const work = async (): Promise<void> => {
      controller.abort(new Error('enough'));
      throw new Error('cut off');
    };
    const all = inParallel([1], work, { atMost: 1, signal: controller.signal });
    await expect(all).rejects.toThrow('enough');
  });
});
