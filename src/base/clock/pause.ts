import type { Clock } from './clock.ts';

/** Resolves after `delayMs`; rejects with the reason of `signal` if that is aborted first. */
export function pause(
  delayMs: number,
  clock: Pick<Clock, 'setTimeout' | 'clearTimeout'>,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = () => {
      clock.clearTimeout(timer);
      reject(signal.reason);
    };
    const timer = clock.setTimeout(() => {
      signal.removeEventListener('abort', onAbort);
      resolve();
    }, delayMs);
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
  });
}
