import { lineagesSince } from '../../../machines/backup/lineages.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { inSeries } from '../../../machines/in-series.ts';
import type { StatusReport } from '../../../machines/status-report.ts';

/**
 * The lineage that a cluster went on as after the data of a node was written, and a sentence on it
 * for the operator; none where the data here is of the latest lineage.
 */
export type LatestLineage =
  | { readonly lineage: string; readonly sentence: string | null }
  /** It cannot be told: then nothing is proposed by itself. */
  | { readonly lineage: null; readonly sentence: string };

/**
 * S15: finds the lineage whose writes count. An older disk that came back tells only of an earlier
 * one; the machine, the other nodes and the store may know better.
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
    const sentence = `Lineages ${inSeries(since)} may each be the latest: one took up where the other ended, as the cluster itself or as a copy.`;
    return { lineage: null, sentence };
  }
  if (latest === own) return { lineage: latest, sentence: null };
  const sentence = `After the data here was written, the cluster went on as lineage ${latest}: that one's writes count.`;
  return { lineage: latest, sentence };
}
