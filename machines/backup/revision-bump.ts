import { isOfLaterHistory } from './graph/succession.ts';
import { showsRestore } from './graph/timeline.ts';
import { highestRevision, type StoredRevisions } from './highest-revision.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { areInSameHistory, type E2dEntry, isE2dEntry } from './snapshot-order.ts';

/** A state to export: a snapshot, and the revision that its changes lead to. */
export interface ExportedPoint {
  readonly entry: SnapshotEntry;
  readonly revision: number;
}

export interface RevisionBump {
  /** The revision at which the restored cluster starts. */
  readonly revision: number;
  readonly highestStoredRevision: number;
}

/**
 * S5: returns the revision at which an exported snapshot starts. If the cluster was rolled back
 * after the point, it has had a bump already, and may pass the point's revision plus `amount` at
 * any time. The amount is then added to the highest stored revision instead.
 */
export function revisionBumpFor(
  point: ExportedPoint,
  amount: number,
  stored: StoredRevisions,
): RevisionBump {
  const highest = Math.max(point.revision, highestRevision(stored));
  const isEnough = point.revision + amount > highest && !mayBeRolledBack(point.entry, stored);
  const revision = (isEnough ? point.revision : highest) + amount;
  return { revision, highestStoredRevision: highest };
}

function mayBeRolledBack(from: SnapshotEntry, stored: StoredRevisions): boolean {
  const readable = stored.entries.filter(isE2dEntry);
  // The first snapshot of a restored cluster may be unreadable, or still being uploaded.
  if (highestRevision(stored) > highestOf(readable, stored)) return true;
  if (!isE2dEntry(from)) return readable.length > 0;
  const own = readable.filter((entry) => areInSameHistory(entry, from));
  const reached = highestOf(own, stored);
  return readable.some(
    (entry) =>
      isOfLaterHistory(entry, from) &&
      (entry.record.revision < reached || showsRestore(from, entry.record, { slack: 0 })),
  );
}

/** Counts only these snapshots and their change logs. */
function highestOf(entries: readonly E2dEntry[], { logs }: StoredRevisions): number {
  const ids = new Set(entries.map(({ id }) => id));
  return highestRevision({
    entries,
    logs: new Map([...(logs ?? [])].filter(([id]) => ids.has(id))),
  });
}
