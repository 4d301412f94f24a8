import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { E2dbError, hasCode } from './errors.ts';

/** Tells whether a request failed because of its member, so that another attempt may succeed. */
export function isTransient(problem: unknown): problem is E2dbError {
  return hasCode(problem, 'unavailable') || hasCode(problem, 'outcome-unknown');
}

/** Repeats `attempt` while it fails with `unavailable`, which means that it wrote nothing. */
export async function retry<T>(patienceMs: number, attempt: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  for (let count = 0; ; count += 1) {
    try {
      return await attempt();
    } catch (problem) {
      const isOver = performance.now() - startedAt > patienceMs;
      if (isOver || !hasCode(problem, 'unavailable')) throw problem;
      await jitter(count);
    }
  }
}

/** Like `retry`, but also after a lost reply. Use it only for what is safe to apply twice. */
export function retryIdempotent<T>(patienceMs: number, attempt: () => Promise<T>): Promise<T> {
  return retry(patienceMs, () =>
    attempt().catch((problem) => {
      if (!hasCode(problem, 'outcome-unknown')) throw problem;
      throw new E2dbError('unavailable', problem.message, problem);
    }),
  );
}

/** Waits for a random time that grows with each attempt, up to one second. */
export async function jitter(attempt: number): Promise<void> {
  await pause(randomInt(1, Math.min(1_000, 8 * 2 ** attempt) + 1));
}
