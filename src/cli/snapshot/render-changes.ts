import type { WriteTimeRange } from '../../../machines/backup/change-log-segments.ts';

/** Formats when the node saw a change. This is a range if the node was down and caught up later. */
export function formatSeenSpan({ fromMs, toMs }: WriteTimeRange): string {
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString());
  return from === to ? `${to}` : `between ${from} and ${to}`;
}
