import { largest } from '../../plain-data.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { byTime, type E2dEntry, takenAtMs } from '../snapshot-order.ts';
import { areClones } from './clones.ts';
import { originalsOf, ownAncestorsOf } from './copies.ts';
import { currentLineage } from './current-lineage.ts';
import {
  type ExternalLineage,
  type ListedLogs,
  lastActiveMs,
  lineagesOfCluster,
} from './external-lineages.ts';
import { externalLineages } from './graph.ts';
import { lastLineages, livedBy } from './lineages.ts';

/** The lineages that one cluster's backup may be writing to. Only `e2d backup` has several. */
export type ClusterLineages = readonly string[];

/**
 * S33: returns the clusters whose backup must be recent, or only the cluster of the `named`
 * lineage. A known copy is left out. Any other cluster may be the original, so each needs a recent
 * backup of its own.
 */
export function backedUpClusters(
  entries: readonly SnapshotEntry[],
  logs: ListedLogs,
  named: string | null,
): readonly ClusterLineages[] {
  const external = externalLineages(entries);
  if (named !== null) {
    const own = external.find(({ name }) => name === named);
    if (own !== undefined)
      return [withoutClones([own], lineagesOfCluster(own, external, logs), logs)];
    const current = currentLineage(entries, named);
    return [[(current.kind === 'one' && current.lineage) || named]];
  }
  const last = lastLineages(entries);
  const isCopy = (name: string) =>
    livedBy(entries, name).some((lineage) => originalsOf(entries, lineage).length > 0);
  const managed = last.filter((name) => !external.some((lineage) => lineage.name === name));
  // A managed cluster that was restored from the last of these lineages has taken over from it.
  const isTakenOver = !last.includes(external[0]?.name ?? '');
  const clusters = [
    ...managed.filter((name) => !isCopy(name)).map((name) => [name]),
    ...externalClusters(external, logs).slice(Number(isTakenOver)),
  ];
  return clusters.length > 0 ? clusters : managed.map((name) => [name]);
}

/** Groups the lineages of `e2d backup`. The cluster of the last lineage comes first. */
export function externalClusters(
  all: readonly ExternalLineage[],
  logs: ListedLogs,
): readonly ClusterLineages[] {
  const clusters: ClusterLineages[] = [];
  const remaining = new Set(all);
  for (const last of remaining) {
    const lived = new Set([last]);
    const followedIds = new Set<string>();
    for (const later of lived) {
      remaining.delete(later);
      if (followedIds.has(later.clusterId)) continue;
      followedIds.add(later.clusterId);
      for (const lineage of [
        ...lineagesOfCluster(later, all, logs),
        ...replacedBy(later, all, logs),
      ])
        if (remaining.has(lineage)) lived.add(lineage);
    }
    clusters.push(withoutClones([], [...lived], logs));
  }
  return clusters;
}

/** Returns the lineages of the clusters that have stayed down since this one took their place. */
function replacedBy(
  { newest }: ExternalLineage,
  all: readonly ExternalLineage[],
  logs: ListedLogs,
) {
  return (newest.record.replacedClusters ?? []).flatMap(({ clusterId, endedByMs }) => {
    const lineages = all.filter((lineage) => lineage.clusterId === clusterId);
    return lineages.every((lineage) => lastActiveMs(lineage, logs) <= endedByMs) ? lineages : [];
  });
}

/**
 * Leaves out the lineages of clones. If two lineages prove to belong to different clusters, the
 * later one counts as the clone, unless it is in `originals`.
 */
function withoutClones(
  originals: readonly ExternalLineage[],
  lineages: readonly ExternalLineage[],
  logs: ListedLogs,
): ClusterLineages {
  const kept = new Set(originals);
  const listed = lineages.filter(({ newest }) => logs.has(newest.id));
  for (const lineage of lineages.toSorted((a, b) => a.sequence - b.sequence)) {
    const rivals = listed.includes(lineage) ? listed.filter((other) => kept.has(other)) : [];
    if (!rivals.some((other) => areClones(lineage, other, logs))) kept.add(lineage);
  }
  return [...kept].map(({ name }) => name);
}

/** S6: returns the earlier lineages of a snapshot's cluster that have ended, newest first. */
export function lineagesEndedBefore(
  entries: readonly SnapshotEntry[],
  snapshot: E2dEntry,
  logs: ListedLogs,
): readonly string[] {
  const { lineage } = snapshot.record;
  const all = externalLineages(entries);
  const own = all.find(({ name }) => name === lineage);
  if (own === undefined) return ownAncestorsOf(entries, lineage);
  return lineagesOfCluster(own, all, logs)
    .filter((other) => other !== own && mayRunUntilMs(other, own, logs) < takenAtMs(snapshot))
    .sort((a, b) => byTime(a.newest, b.newest))
    .map(({ name }) => name);
}

const silentWriterMs = 24 * 3_600_000;

/** A second writer without a change log stores nothing between its snapshots, but may still run. */
function mayRunUntilMs(other: ExternalLineage, own: ExternalLineage, logs: ListedLogs): number {
  const lastMs = lastActiveMs(other, logs);
  const isSilentWriter = lastMs > own.sinceMs && lastMs === takenAtMs(other.newest);
  const times = other.snapshots.map(takenAtMs);
  const intervalMs = largest(times.map((atMs, at) => atMs - (times[at + 1] ?? atMs)));
  return isSilentWriter ? lastMs + Math.max(silentWriterMs, 2 * intervalMs) : lastMs;
}
