import type { Clock } from '../clock/clock.ts';

const repeatAfterMs = 3_600_000;

/** Returns a function that logs a message immediately, and then at most once an hour. */
export function throttledLogger(
  write: (message: string) => void,
  clock: Pick<Clock, 'nowMs'>,
): (message: string) => void {
  const loggedAtMs = new Map<string, number>();
  return (message) => {
    const nowMs = clock.nowMs();
    for (const [old, atMs] of loggedAtMs) if (nowMs - atMs >= repeatAfterMs) loggedAtMs.delete(old);
    if (loggedAtMs.has(message)) return;
    loggedAtMs.set(message, nowMs);
    write(message);
  };
}
