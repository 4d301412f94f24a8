import type { Pause } from '../pause-facts.ts';
import { advise, runCommand } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import type { PauseReport } from '../status-report.ts';

/** S14: while a person works on the cluster by hand, that work is the one change in flight. */
export function refusePaused({ pause }: { readonly pause?: Pause }): Refusal | null {
  if (pause === undefined) return null;
  return {
    rule: 'S14',
    sentence: `the cluster is paused ${byWhom(pause)}`,
    ...advise(runCommand(['cluster', 'resume'])),
  };
}

/**
 * ` for another 2h`: completes a sentence before `byWhom`. It is empty where the end is not known.
 */
export function howLong(
  { leftMs, isEndless, at }: PauseReport,
  inWords: (spanMs: number) => string,
): string {
  if (isEndless) return ` without an end${at === undefined ? '' : `, ordered ${at}`}`;
  return leftMs === null ? '' : ` for another ${inWords(leftMs)}`;
}

/** `by ann@db1 (moving racks)`: completes a sentence on a pause. */
export function byWhom({ by, why }: Pause): string {
  return `by ${by ?? 'somebody'} (${why ?? 'what for cannot be read'})`;
}
