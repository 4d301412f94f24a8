import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { History } from '../../../../machines/backup/graph/histories.ts';
import { gapAfter } from '../../../../machines/backup/graph/timeline.ts';
import type { Gap } from '../../../../machines/backup/planner/changes.ts';
import { isBefore, type PointInTime } from '../../../../machines/backup/point-in-time.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { changesSince, listLogsSince } from '../../backup/key-history/changes-since.ts';
import { allKeys } from '../../backup/key-history/key-selection.ts';
import type { SearchContext } from '../changes-after.ts';

/** After this many revisions, progress is shown and an interruption is noticed. */
const revisionsPerTurn = 2_048;

export type MissingRevisions = Pick<Gap, 'kind' | 'from' | 'to'>;

export interface TimelineChange {
  readonly kind: 'change';
  readonly change: StoredRevision;
  readonly history: History;
}

export function afterRevision(revision: number): PointInTime {
  return { kind: 'revision', revision };
}

/**
 * Yields the changes after a point in order, across the lineages of one cluster, and the gaps
 * between them. It starts no earlier than the last restore, which may have discarded writes.
 */
export async function* timelineChanges(
  since: PointInTime,
  context: SearchContext,
  selection = allKeys,
): AsyncGenerator<TimelineChange | MissingRevisions> {
  let [start, count] = [since, 0];
  for (const history of await historiesSince(since, context)) {
    for await (const step of changesSince(start, history, context, { selection })) {
      if (++count % revisionsPerTurn === 0) await nextTurn();
      yield step.kind === 'change' ? { ...step, history } : step;
    }
    const gap = gapAfter(history, context.backup.contents.logs);
    if (gap === null) continue;
    const [from, to] = [gap.before.revision + 1, gap.after.revision];
    if (gap.hides === 'writes') yield { kind: 'gap', from, to };
    // The writers of two lineages can overlap.
    else start = afterRevision(Math.max(from - 1, since.kind === 'revision' ? since.revision : 0));
  }
}

/** Returns the first snapshot of the timeline, if that is later than the point. */
export async function startAfter(
  since: PointInTime,
  context: SearchContext,
): Promise<E2dEntry | undefined> {
  const first = (await historiesSince(since, context))[0]?.snapshots.at(-1);
  return first && !isBefore(first, since) ? first : undefined;
}

/** The oldest comes first. */
async function historiesSince(since: PointInTime, { lived, backup }: SearchContext) {
  const histories: History[] = [];
  for (const history of lived) {
    await listLogsSince(since, history, backup);
    const isRestored = gapAfter(history, backup.contents.logs)?.hides === 'restore';
    // S33: nothing shows which of two clones the current cluster continues.
    if (history !== lived[0] && (isRestored || history.clones !== undefined)) break;
    histories.unshift(history);
    if (history.snapshots.some((entry) => isBefore(entry, since))) break;
  }
  return histories;
}
