/** S40: two clusters can share a backup store. The second one then seems to replace the first. */

import { type ExternalLineage, lastActiveMs } from '../backup/graph/external-lineages.ts';
import { externalLineages } from '../backup/graph/graph.ts';
import { lostBefore } from '../backup/graph/open-loss.ts';
import type { StoreContents } from '../backup/planner/types.ts';
import { undoubted } from '../backup/planner/unverified-end.ts';
import type { SnapshotEntry } from '../backup/snapshot-entry.ts';
import type { LostCluster } from '../backup/snapshot-record.ts';

/**
 * Returns the lineage in which a cluster that `own` reports as lost would be backed up now. An ID
 * can repeat, so another lineage counts only if it began after `own`, and has found the data.
 */
export function lineageOfLost(
  lost: LostCluster,
  own: string,
  entries: readonly SnapshotEntry[],
): ExternalLineage | undefined {
  const all = externalLineages(entries);
  const reporter = all.find(({ name }) => name === own);
  const continues = ({ name, clusterId, sequence }: ExternalLineage) =>
    reporter !== undefined &&
    sequence > reporter.sequence &&
    clusterId === lost.clusterId &&
    clusterId !== reporter.clusterId &&
    lostBefore(entries, name).length === 0;
  return all.find((lineage) => lineage.name === lost.lineage || continues(lineage));
}

/** A second writer can add the new cluster's changes to the old lineage, but cannot verify them. */
export function isStillBackedUp(
  { endedByMs }: LostCluster,
  { name, snapshots }: ExternalLineage,
  contents: StoreContents,
): boolean {
  const { logs } = undoubted({ lineage: name, snapshots }, contents);
  const proved = [...logs].map(([id, { listed, coverage }]) => {
    const idle = coverage.filter(({ kind }) => kind === 'idle');
    return [id, { listed, coverage: idle }] as const;
  });
  return lastActiveMs({ snapshots }, new Map(proved)) > endedByMs;
}
