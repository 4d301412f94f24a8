import type { Clock } from './clock.ts';
import { pause } from './pause.ts';

type Timers = Pick<Clock, 'setTimeout' | 'clearTimeout'>;

/** Runs one check, and resolves to the delay before the next one, in milliseconds. */
export type Look = (signal: AbortSignal) => Promise<number>;

/** Repeats a check until `signal` aborts or the check throws, and then rejects. */
export async function pollUntilAborted(
  look: Look,
  clock: Timers,
  signal: AbortSignal,
): Promise<never> {
  for (;;) await pause(await look(signal), clock, signal);
}

/** Repeats a check until `stop` is called. The first check runs after `firstAfterMs`. */
export function startPolling(
  look: Look,
  { clock, firstAfterMs }: { readonly clock: Timers; readonly firstAfterMs: number },
): { readonly stop: () => void } {
  const end = new AbortController();
  pause(firstAfterMs, clock, end.signal)
    .then(() => pollUntilAborted(look, clock, end.signal))
    .catch((reason: unknown) => {
      if (!end.signal.aborted) throw reason;
    });
  return { stop: () => end.abort() };
}
