import type { Clock } from '../clock/clock.ts';

const tellAgainAfterMs = 3_600_000;

/** Returns a function that logs a message immediately, and then at most once an hour. */
export function throttledLogger(
  tell: (sentence: string) => void,
  clock: Pick<Clock, 'nowMs'>,
): (sentence: string) => void {
  const toldAtMs = new Map<string, number>();
  return (sentence) => {
    const nowMs = clock.nowMs();
    for (const [old, atMs] of toldAtMs) if (nowMs - atMs >= tellAgainAfterMs) toldAtMs.delete(old);
    if (toldAtMs.has(sentence)) return;
    toldAtMs.set(sentence, nowMs);
    tell(sentence);
  };
}
