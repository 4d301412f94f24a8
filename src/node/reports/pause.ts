import type { NodeContext } from '../../../machines/context.ts';
import { observedPause } from '../../../machines/local-member/status.ts';
import {
  describePauseAuthor,
  describePauseDuration,
} from '../../../machines/membership/refuse-paused.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { formatWholeSeconds } from '../../cluster/backup/reports/snapshot-status.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';

/** Returns the pause for a report. The field is absent if the pause state is unknown. */
export function pauseReport(context: NodeContext, nowMs: number): Pick<StatusReport, 'pause'> {
  const pause = observedPause(context);
  if (pause === undefined) return {};
  if (pause === null) return { pause };
  const { untilMs, ...details } = pause;
  return { pause: { ...details, leftMs: untilMs === null ? null : Math.max(0, untilMs - nowMs) } };
}

/** Operators need a reminder, because no dead member is replaced while the cluster is paused. */
const remindEveryMs = 3_600_000;

/** Reports when the cluster is paused, again every hour, and when it is resumed. */
export function pauseEvents(): (
  step: Pick<DriverEntry, 'atMs' | 'snapshot'>,
) => readonly LogEvent[] {
  let lastLogged: { readonly words: string; readonly atMs: number } | null = null;
  return ({ atMs, snapshot: { context } }) => {
    const { pause } = pauseReport(context, atMs);
    // If the pause state cannot be read, assume that it is unchanged.
    if (pause === undefined || (pause === null && lastLogged === null)) return [];
    if (pause === null) {
      lastLogged = null;
      const message = 'the maintenance pause has ended, and e2d manages the cluster again';
      return [{ level: 'warn', news: 'cluster.resumed', rule: 'S14', sentence: message }];
    }
    const author = describePauseAuthor(pause);
    if (lastLogged?.words === author && atMs - lastLogged.atMs < remindEveryMs) return [];
    lastLogged = { words: author, atMs };
    const paused = `the cluster is paused${describePauseDuration(pause, formatWholeSeconds)} ${author}`;
    const until = pause.isEndless ? 'until' : 'until the pause expires or';
    const message =
      `${paused}. e2d makes no changes and replaces no members ${until} you run ` +
      '"e2d cluster resume"';
    return [{ level: 'warn', news: 'cluster.paused', rule: 'S14', sentence: message }];
  };
}
