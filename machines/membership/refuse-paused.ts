import type { Pause } from '../pause-facts.ts';
import { advise, runCommand } from '../remedy.ts';
import type { Refusal } from '../rules.ts';
import type { PauseReport } from '../status-report.ts';

/** S14: while the cluster is paused, the operator's manual work is the one change in progress. */
export function refusePaused({ pause }: { readonly pause?: Pause }): Refusal | null {
  if (pause === undefined) return null;
  return {
    rule: 'S14',
    sentence: `the cluster is paused ${describePauseAuthor(pause)}`,
    ...advise(runCommand(['cluster', 'resume'])),
  };
}

/**
 * Returns text such as ` for another 2h`, to precede `describePauseAuthor`. Empty if the end is
 * unknown.
 */
export function describePauseDuration(
  { leftMs, isEndless, at }: PauseReport,
  formatDuration: (spanMs: number) => string,
): string {
  if (isEndless) return ` indefinitely${at === undefined ? '' : `, requested ${at}`}`;
  return leftMs === null ? '' : ` for another ${formatDuration(leftMs)}`;
}

/** Returns text such as `by ann@db1 (moving racks)`, for a message about a pause. */
export function describePauseAuthor({ by, why }: Pause): string {
  return `by ${by ?? 'an unknown operator'} (${why ?? 'reason unreadable'})`;
}
