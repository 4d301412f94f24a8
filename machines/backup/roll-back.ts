import { defectOf } from './defects.ts';
import { currentLineage } from './lineages.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { type E2dEntry, goesBack, isE2dEntry, takenAtMs } from './snapshot-order.ts';

/** A cluster went on from an older state, because its disks were put back to an older copy. */
export interface RollBack {
  /** The last snapshot of what it had written before. */
  readonly abandoned: E2dEntry;
  /** The first snapshot since then that is still there. */
  readonly since: E2dEntry;
}

/** The time for which a person is told that a cluster was rolled back, maybe by mistake. */
const toldForMs = 7 * 86_400_000;

/** Finds every time that a cluster was rolled back in its history, the latest first. */
export function rollBacksIn(newestFirst: readonly E2dEntry[]): readonly RollBack[] {
  return newestFirst.flatMap((since, place) => {
    const abandoned = newestFirst[place + 1];
    return abandoned !== undefined && goesBack(since, abandoned) ? [{ abandoned, since }] : [];
  });
}

/**
 * Returns the latest roll-back of a running cluster, or of the one that it was restored from, while
 * a person should be told of it; else null. Nobody but the operator knows whether it was meant, and
 * if all disks are lost, what was written since is what comes back.
 */
export function recentRollBack(
  entries: readonly SnapshotEntry[],
  { lineage, nowMs }: { readonly lineage: string; readonly nowMs: number },
): RollBack | null {
  const current = currentLineage(entries, lineage);
  if (current.kind === 'ambiguous') return null;
  const sound = current.order.map(({ entry }) => entry).filter((entry) => defectOf(entry) === null);
  const [latest] = rollBacksIn(sound.filter(isE2dEntry));
  return latest !== undefined && nowMs - takenAtMs(latest.since) <= toldForMs ? latest : null;
}
