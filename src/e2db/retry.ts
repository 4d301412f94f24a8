import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { E2dbError, hasCode } from './errors.ts';

/** Tells whether a request failed because of its member, so that another attempt may succeed. */
export function isTransient(error: unknown): error is E2dbError {
  return hasCode(error, 'unavailable') || hasCode(error, 'outcome-unknown');
}

/** Repeats `attempt` while it fails with `unavailable`, which means that it wrote nothing. */
export async function retry<T>(retryTimeoutMs: number, attempt: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  for (let count = 0; ; count += 1) {
    try {
      return await attempt();
    } catch (error) {
      const isTimedOut = performance.now() - startedAt > retryTimeoutMs;
      if (isTimedOut || !hasCode(error, 'unavailable')) throw error;
      await backOff(count);
    }
  }
}

/** Like `retry`, but also after a lost reply. Use it only for what is safe to apply twice. */
export function retryIdempotent<T>(retryTimeoutMs: number, attempt: () => Promise<T>): Promise<T> {
  return retry(retryTimeoutMs, () =>
    attempt().catch((error) => {
      if (!hasCode(error, 'outcome-unknown')) throw error;
      throw new E2dbError('unavailable', error.message, error);
    }),
  );
}

/** Waits for a random time that grows with each attempt, up to one second. */
export async function backOff(attempt: number): Promise<void> {
  await pause(randomInt(1, Math.min(1_000, 8 * 2 ** attempt) + 1));
}
