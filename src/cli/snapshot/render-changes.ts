import type { SeenSpan } from '../../../machines/backup/chain.ts';

/** A moment as the node saw it: a range where it was away and caught up. */
export function spanInWords({ fromMs, toMs }: SeenSpan): string {
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString());
  return from === to ? `${to}` : `a moment between ${from} and ${to}`;
}
