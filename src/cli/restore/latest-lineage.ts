import { lineagesSince } from '../../../machines/backup/lineages.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { joinWithAnd } from '../../../machines/join-with-and.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

/**
 * The cluster's latest lineage, with a message for the operator. The message is null if this node's
 * data belongs to that lineage.
 */
export type LatestLineage =
  | { readonly lineage: string; readonly sentence: string | null }
  /** The latest lineage cannot be determined, so no source is proposed automatically. */
  | { readonly lineage: null; readonly sentence: string };

/**
 * S15: finds the latest lineage. An old disk that was reattached knows only an earlier one, so the
 * machine, the peers and the backup store are consulted too.
 */
export function latestLineage(
  { lineage: own, successor }: StatusReport['cluster'],
  entries: readonly SnapshotEntry[],
): LatestLineage {
  const known = successor?.lineage ?? own ?? '';
  const hasLeftLineage = successor !== null && successor.lineage === null;
  const since = lineagesSince(entries, known).filter((one) => !hasLeftLineage || one !== own);
  const [latest, ...others] = since;
  if (latest === undefined) {
    const message =
      "This node's data is outdated: the machine later belonged to cluster " +
      `${successor?.clusterId}, which has no data on this node or in the backup store.`;
    return { lineage: null, sentence: message };
  }
  if (others.length > 0) {
    const message =
      `Cannot tell which of the lineages ${joinWithAnd(since)} is the latest: one continues ` +
      'from the other, but may be only a copy of the cluster.';
    return { lineage: null, sentence: message };
  }
  if (latest === own) return { lineage: latest, sentence: null };
  const message =
    `This node's data is outdated: the cluster later continued as lineage ${latest}, whose ` +
    'writes take precedence.';
  return { lineage: latest, sentence: message };
}
