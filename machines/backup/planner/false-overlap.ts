import { type ExternalLineage, lastLogs } from '../external-lineages.ts';
import { historyOf } from '../histories.ts';
import { clockPeriodsOf } from './clock-periods.ts';
import { neighboursOf, silenceMs, timestampsOf } from './timestamps.ts';
import type { StoreContents, Unread } from './types.ts';

/**
 * Tells whether a wrong clock explains why a lineage of `e2d backup` seems to have run after a
 * later one began. Otherwise it would count as a second copy, or as a clone.
 */
export function isFalseOverlap(a: ExternalLineage, b: ExternalLineage, contents: StoreContents) {
  if (a.sequence === b.sequence || a.clusterId !== b.clusterId) return false;
  const [earlier, later] = a.sequence < b.sequence ? [a, b] : [b, a];
  const end = clockPeriodsOf(historyOf(earlier.newest, contents.entries), contents).at(-1);
  const [start] = clockPeriodsOf(historyOf(later.oldest, contents.entries), contents);
  // S26: whatever the clocks did, the earlier lineage may have the latest writes.
  if ((end?.timestamps.at(-1)?.revision ?? 0) > later.oldest.record.revision) return false;
  const isOutOfOrder = earlier.sinceMs > later.sinceMs + silenceMs;
  if (isOutOfOrder || end?.clock !== 'right' || start?.clock !== 'right') return true;
  // The clock may have been wrong only in the middle of the earlier lineage.
  return end.toMs < later.sinceMs + 1_000;
}

/** Asks for the change logs that could show a wrong clock at the end of one of these lineages. */
export function logsAroundEnds(lineages: readonly ExternalLineage[], contents: StoreContents) {
  const { entries, logs } = contents;
  for (const { newest } of lineages) {
    const history = historyOf(newest, entries);
    const { later } = neighboursOf(history, entries);
    const end = timestampsOf(history, lastLogs(history, logs)).at(-1)?.revision ?? 0;
    // A copy that stored revisions after the next lineage's start did run alongside it.
    if (!later.some(({ snapshots }) => (snapshots.at(-1)?.record.revision ?? 0) >= end)) continue;
    const next = [history, ...later].find((one) => one.snapshots.some(({ id }) => !logs.has(id)));
    if (next) return { kind: 'unread', lineage: next.lineage, logsFrom: '' } satisfies Unread;
  }
  return null;
}
