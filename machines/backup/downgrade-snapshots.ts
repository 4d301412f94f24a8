import type { E2dEntry } from './snapshot-order.ts';

/**
 * S1: finds the snapshots that keep 0.5.0 from restoring an older point of a restored lineage without
 * asking. It cannot read version 2, and learns the lineage only of such a snapshot that directly
 * follows one of version 1 (see `markedLineage`). `snapshots` are of one lineage, newest first.
 */
export function neededForDowngrade(
  snapshots: readonly E2dEntry[],
  isKept: (entry: E2dEntry) => boolean,
): readonly E2dEntry[] {
  const isReadable = ({ record }: E2dEntry) => record.version === 1;
  const at = snapshots.findIndex(isReadable);
  const [lastReadable, next] = [snapshots[at], snapshots[at - 1]];
  if (!lastReadable || !next || next.record.parent === null) return [];
  // Without `next`, it would end the lineage at an earlier snapshot.
  if (snapshots.filter(isReadable).some(isKept)) return [next];
  // With only `next`, it would take the lineage for another cluster's, and restore its parent.
  const kept = snapshots.filter(isKept);
  return kept.length === 1 && kept[0] === next ? [lastReadable] : [];
}
