import { setMaxListeners } from 'node:events';
import { anySignal } from './deadline.ts';

/**
 * Runs `work` for every item, `atMost` at a time, and returns the results in input order. The first
 * failure aborts the other calls, and is thrown once they have all settled.
 */
export async function inParallel<Item, Result>(
  items: readonly Item[],
  work: (item: Item, signal: AbortSignal) => Promise<Result>,
  { atMost, signal }: { readonly atMost: number; readonly signal: AbortSignal },
): Promise<Result[]> {
  const failed = new AbortController();
  const combinedSignal = anySignal([signal, failed.signal]);
  // Every request adds a listener, so more than ten listeners is not a leak.
  setMaxListeners(0, combinedSignal);
  const results: Result[] = [];
  const queue = items.entries();
  const worker = async (): Promise<void> => {
    for (const [index, item] of queue) {
      combinedSignal.throwIfAborted();
      try {
        results[index] = await work(item, combinedSignal);
      } catch (error) {
        failed.abort(error);
        throw error;
      }
    }
  };
  const workers = Array.from({ length: Math.min(atMost, items.length) }, worker);
  await Promise.allSettled(workers);
  signal.throwIfAborted();
  failed.signal.throwIfAborted();
  return results;
}
