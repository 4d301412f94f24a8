import { endOfHistory, pointArgument } from '../../suggested-command.ts';
import { lastActiveMs, lastSnapshots } from '../external-lineages.ts';
import { describeOwner } from '../owners.ts';
import { utcSeconds } from '../snapshot-id.ts';
import { latestHistory, snapshotsByLineage } from '../snapshot-order.ts';
import { lastRevisionOf } from '../timeline.ts';
import { ambiguous } from './refusals.ts';
import type { Refusal, StoreContents, Unread } from './types.ts';

/** A node that was away for many nights can have hundreds to choose from. */
const maxDescribed = 4;

/** S35: refuses to choose a lineage, and gives the time, revision and origin of each. */
export function askForLineage(
  names: readonly string[],
  { entries, logs }: StoreContents,
): Refusal | Unread {
  const byLineage = snapshotsByLineage(entries);
  const histories = names.slice(-maxDescribed).map((lineage) => ({
    lineage,
    snapshots: lastSnapshots({ snapshots: latestHistory(byLineage.get(lineage) ?? []) }),
  }));
  const logsOf = histories.flatMap(({ snapshots }) => snapshots).filter(({ id }) => !logs.has(id));
  if (logsOf.length > 0) return { kind: 'unread', logsOf };
  const sentences = histories.flatMap((history) => {
    const [newest] = history.snapshots;
    if (newest === undefined) return [];
    const { parent } = newest.record;
    const source = parent?.lineage ? `lineage ${parent.lineage}` : `snapshot ${parent?.snapshotId}`;
    const origin = parent ? `restored from revision ${parent.revision} of ${source}` : 'original';
    return (
      `Lineage ${history.lineage} (${origin}) ends at revision ${lastRevisionOf(history, logs)}, ` +
      `and was last backed up at ${utcSeconds(lastActiveMs(history, logs))} from ` +
      `${describeOwner(newest)}: ${pointArgument(endOfHistory(newest.id))}.`
    );
  });
  const refusal = ambiguous(names);
  return { ...refusal, message: [refusal.message, ...sentences].join(' ') };
}
