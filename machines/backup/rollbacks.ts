import { defectOf } from './defects.ts';
import { currentLineage } from './lineages.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { type E2dEntry, isE2dEntry, isRollbackBetween, takenAtMs } from './snapshot-order.ts';

/** A cluster continued from an older state, because its disks were reverted to an older copy. */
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

/**
 * Returns the latest rollback of a running cluster, or of the one it was restored from, if it is
 * recent enough to warn about. Only the operator knows whether it was intended. If all disks are
 * lost, the history after the rollback is the one that gets restored.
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
  const [latest] = rollBacksIn(intact.filter(isE2dEntry));
  return latest !== undefined && nowMs - takenAtMs(latest.since) <= rollbackWarningMs
    ? latest
    : null;
}
