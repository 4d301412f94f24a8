import { lineagesSince } from '../../../machines/backup/lineages.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { joinWithAnd } from '../../../machines/in-series.ts';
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
  const isLeft = successor !== null && successor.lineage === null;
  const since = lineagesSince(entries, known).filter((one) => !isLeft || one !== own);
  const [latest, ...others] = since;
  if (latest === undefined) {
    const sentence = `Since the data here was written, this machine was in cluster ${successor?.clusterId}, of which nothing is left here or in the store.`;
    return { lineage: null, sentence };
  }
  if (others.length > 0) {
    const sentence = `Lineages ${joinWithAnd(since)} may each be the latest: one took up where the other ended, as the cluster itself or as a copy.`;
    return { lineage: null, sentence };
  }
  if (latest === own) return { lineage: latest, sentence: null };
  const sentence = `After the data here was written, the cluster went on as lineage ${latest}: that one's writes count.`;
  return { lineage: latest, sentence };
}
