import { setMaxListeners } from 'node:events';
import { subscribe } from './deadline.ts';

/**
 * Runs `work` for every item, `atMost` at a time, and returns the results in input order. The first
 * failure aborts the other calls, and is thrown once they have all settled. A result must not
 * depend on the signal of its call, which no longer aborts after that.
 */
export async function inParallel<Item, Result>(
  items: readonly Item[],
  work: (item: Item, signal: AbortSignal) => Promise<Result>,
  { atMost, signal }: { readonly atMost: number; readonly signal: AbortSignal },
): Promise<Result[]> {
  signal.throwIfAborted();
  const failed = new AbortController();
  const unsubscribe = subscribe(signal, () => failed.abort(signal.reason));
  // Every request adds a listener, so more than ten listeners is not a leak.
  setMaxListeners(0, failed.signal);
  const results: Result[] = [];
  const queue = items.entries();
  const worker = async (): Promise<void> => {
    for (const [index, item] of queue) {
      failed.signal.throwIfAborted();
      try {
        results[index] = await work(item, failed.signal);
      } catch (error) {
        failed.abort(error);
        throw error;
      }
    }
  };
  const workers = Array.from({ length: Math.min(atMost, items.length) }, worker);
  await Promise.allSettled(workers);
  unsubscribe();
  signal.throwIfAborted();
  failed.signal.throwIfAborted();
  return results;
}
