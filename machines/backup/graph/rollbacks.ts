import { defectOf } from '../defects.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, isE2dEntry, isRollbackBetween, takenAtMs } from '../snapshot-order.ts';
import { currentLineage } from './current-lineage.ts';
import { latestHistoryOf, snapshotsOf } from './graph.ts';
import { historyOf } from './histories.ts';

/** A cluster continued from an older state, because its disks were reverted. */
export interface RollBack {
  /** The last snapshot from before the rollback. */
  readonly abandoned: E2dEntry;
  /** The oldest remaining snapshot from after the rollback. */
  readonly since: E2dEntry;
}

/** How long an operator is warned about a rollback, which may have been a mistake. */
export const rollbackWarningMs = 7 * 86_400_000;

/** Finds all rollbacks in a cluster's history, latest first. */
export function rollBacksIn(newestFirst: readonly E2dEntry[]): readonly RollBack[] {
  return newestFirst.flatMap((since, index) => {
    const abandoned = newestFirst[index + 1];
    return abandoned !== undefined && isRollbackBetween(since, abandoned)
      ? [{ abandoned, since }]
      : [];
  });
}

export const undoneHistoryWarning =
  'This restore point is of a history that a revert discarded. The restore discards all writes since ' +
  'that revert, whatever their revision.';

export const contradictedHistoryWarning =
  "This restore point is of a history that etcd's data later contradicted. The restore discards " +
  'all writes since that contradiction, whatever their revision.';

/** Returns the event that ended the history of a restore point, according to its warnings. */
export function undoneBy(warnings: readonly string[] = []): 'revert' | 'contradiction' | null {
  if (warnings.includes(undoneHistoryWarning)) return 'revert';
  return warnings.includes(contradictedHistoryWarning) ? 'contradiction' : null;
}

/** S35: tells whether a snapshot's lineage was rolled back after it. */
export function isOfUndoneHistory(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
): boolean {
  if (entry.kind !== 'e2d') return false;
  const oldest = latestHistoryOf(entries, entry.record.lineage).at(-1);
  return entry.record.ordinal < (oldest?.record.ordinal ?? 0);
}

export function undoneHistoryWarnings(
  entry: SnapshotEntry,
  entries: readonly SnapshotEntry[],
): readonly string[] {
  if (entry.kind !== 'e2d' || !isOfUndoneHistory(entry, entries)) return [];
  const { contradiction } = historyOf(entry, entries).heir?.record ?? {};
  return [contradiction?.isRevert === false ? contradictedHistoryWarning : undoneHistoryWarning];
}

/** Returns a lineage and its ancestors, back to the last restore whose data an operator chose. */
export function lineagesSinceChoice(
  entries: readonly SnapshotEntry[],
  lineage: string,
): readonly string[] {
  const found = new Set([lineage]);
  for (const name of found) {
    const parent = snapshotsOf(entries, name)[0]?.record.parent;
    if (parent?.lineage && !(parent.replaces || parent.leftBehind || parent.isByHand))
      found.add(parent.lineage);
  }
  return [...found];
}

/**
 * Returns the latest rollback of a running cluster, or of the one it was restored from, if it is
 * recent enough to warn about. Only the operator knows whether it was intended. If all disks are
 * lost, the history after the rollback is the one that gets restored. An operator's restore
 * settles all earlier rollbacks.
 */
export function recentRollBack(
  entries: readonly SnapshotEntry[],
  { lineage, nowMs }: { readonly lineage: string; readonly nowMs: number },
): RollBack | null {
  const current = currentLineage(entries, lineage);
  if (current.kind === 'ambiguous') return null;
  const intact = current.order
    .map(({ entry }) => entry)
    .filter((entry) => defectOf(entry) === null);
  const unsettled = lineagesSinceChoice(entries, lineage);
  const latest = rollBacksIn(intact.filter(isE2dEntry)).find(({ since }) =>
    unsettled.includes(since.record.lineage),
  );
  return latest !== undefined && nowMs - takenAtMs(latest.since) <= rollbackWarningMs
    ? latest
    : null;
}
