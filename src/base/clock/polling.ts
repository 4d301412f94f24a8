import type { Clock } from './clock.ts';
import { pause } from './pause.ts';

type Timers = Pick<Clock, 'setTimeout' | 'clearTimeout'>;

/** Runs one check, and resolves to the delay before the next one, in milliseconds. */
export type Poll = (signal: AbortSignal) => Promise<number>;

/** Repeats a check until `signal` aborts or the check throws, and then rejects. */
export async function pollUntilAborted(
  poll: Poll,
  clock: Timers,
  signal: AbortSignal,
): Promise<never> {
  for (;;) await pause(await poll(signal), clock, signal);
}

/** Repeats a check until `stop` is called. The first check runs after `firstAfterMs`. */
export function startPolling(
  poll: Poll,
  { clock, firstAfterMs }: { readonly clock: Timers; readonly firstAfterMs: number },
): { readonly stop: () => void } {
  const controller = new AbortController();
  pause(firstAfterMs, clock, controller.signal)
    .then(() => pollUntilAborted(poll, clock, controller.signal))
    .catch((reason: unknown) => {
      if (!controller.signal.aborted) throw reason;
    });
  return { stop: () => controller.abort() };
}
