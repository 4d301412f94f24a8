import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { IBackoffFactory } from 'cockatiel';
// The rest of cockatiel would be loaded at every start.
import { ExponentialBackoff } from 'cockatiel/dist/backoff/ExponentialBackoff.js';

export interface RetryOptions {
  /** Cancels the retries immediately, with the signal's reason. */
  readonly signal: AbortSignal;
  /** Checks whether a failure is transient. */
  readonly mayPass: (error: unknown) => boolean;
  /** The maximum number of attempts, including the first. */
  readonly attempts?: number;
  readonly minMs?: number;
  readonly maxMs?: number;
}

/**
 * Retries `work` after transient failures, using exponential backoff with decorrelated jitter so
 * that nodes do not all hit a recovered backup store at once. Rejects with the last failure.
 */
export async function withRetries<T>(work: () => Promise<T>, options: RetryOptions): Promise<T> {
  const { signal, mayPass: isTransient, attempts = 5, minMs = 200, maxMs = 5_000 } = options;
  let delays: IBackoffFactory<unknown> = new ExponentialBackoff({
    initialDelay: minMs,
    maxDelay: maxMs,
  });
  for (let attempt = 1; ; attempt++) {
    signal.throwIfAborted();
    try {
      return await work();
    } catch (error) {
      signal.throwIfAborted();
      if (attempt >= attempts || !isTransient(error)) throw error;
    }
    const delay = delays.next(undefined);
    delays = delay;
    await abortableDelay(delay.duration, signal);
  }
}

/** cockatiel's retry policy is not used, because it finishes its delay even after an abort. */
async function abortableDelay(ms: number, signal: AbortSignal): Promise<void> {
  try {
    await pause(ms, undefined, { signal });
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  }
}

/** Settles like `work`, or rejects as soon as `signal` aborts, without waiting for `work`. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  // Parallel reads share one signal, and Node.js would warn of a leak at the eleventh listener.
  setMaxListeners(0, signal);
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
  });
}
