import type {
  StoredEvent,
  StoredRevision,
  WriteTimeRange,
} from '../../../machines/backup/change-log-segments.ts';
import type { TimelineGap } from '../../../machines/backup/graph/timeline.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { printableKey } from '../../cluster/backup/key-history/key-names.ts';
import { latin1Of } from '../../cluster/backup/key-history/key-selection.ts';
import { formatSize } from '../output/amounts.ts';

/** Formats when the node saw a change. This is a range if the node was down and caught up later. */
export function formatSeenSpan({ fromMs, toMs }: WriteTimeRange): string {
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString());
  return from === to ? `${to}` : `between ${from} and ${to}`;
}

export function describeEvent(event: StoredEvent, { revision, seen }: StoredRevision): string {
  const key = printableKey(latin1Of(event.key));
  const size = event.kind === 'put' ? `  ${formatSize(event.value.length)}` : '';
  return `${formatSeenSpan(seen)}  ${revision}  ${event.kind.padEnd(6)}  ${key}${size}`;
}

/** Describes a gap between two lineages of `e2d backup`. */
export function describeGap({ before, after, fromMs, toMs, hides }: TimelineGap): string {
  const what =
    hides === 'restore'
      ? `the cluster was restored, reverted or replaced after revision ${before.revision}`
      : `the writes after revision ${before.revision} are not in the change log`;
  return (
    `Gap from ${utcSeconds(fromMs)} to ${utcSeconds(toMs)}: ${what}. ` +
    `The backup continues from revision ${after.revision}.`
  );
}
