/**
 * A series is a run of lineages of `e2d backup` with no sign of a restore between them. e2d could
 * not prove that their history is the same, so no restore relies on it. Retention and restore tests
 * do, because a crash loop would otherwise start both from scratch each time.
 */

import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, latestHistory, takenAtMs } from '../snapshot-order.ts';
import type { ExternalOrigin, OriginInSeries, Series } from '../snapshot-record.ts';
import { type ExternalLineage, type ListedLogs, lastActiveMs } from './external-lineages.ts';
import { externalLineages, hasLineage, snapshotsOf } from './graph.ts';

/** A lineage that has joined no series starts its own. */
export function seriesOf(entry: E2dEntry): Series {
  const { lineage, external, lineageSinceMs = takenAtMs(entry) } = entry.record;
  return external?.series ?? { name: lineage, sinceMs: external?.sinceMs ?? lineageSinceMs };
}

/** Returns a lineage of `e2d backup` and the earlier ones of its series, the latest first. */
export function seriesUpTo(entries: readonly SnapshotEntry[], lineage: string): ExternalLineage[] {
  const all = externalLineages(entries);
  const own = all.find(({ name }) => name === lineage);
  if (own === undefined) return [];
  const { name } = seriesOf(own.newest);
  return all.slice(all.indexOf(own)).filter(({ newest }) => seriesOf(newest).name === name);
}

/**
 * Returns the snapshots of a series that lead up to a lineage. Those taken after the next lineage
 * began are left out, because they may be of a clone.
 */
export function earlierInSeries(entries: readonly SnapshotEntry[], lineage: string): E2dEntry[] {
  const series = seriesUpTo(entries, lineage);
  return series.flatMap(({ sinceMs }, at) =>
    latestHistory(series[at + 1]?.snapshots ?? []).filter((entry) => takenAtMs(entry) < sinceMs),
  );
}

/**
 * Returns the earlier lineages of a series that no e2d writes any more. S6: the lineage just before
 * the current one is left out. It may belong to a second writer that has not yet had time to show
 * that it is still running.
 */
export function endedInSeries(
  [, previous, ...earlier]: readonly ExternalLineage[],
  logs: ListedLogs,
): readonly ExternalLineage[] {
  return earlier.filter((lineage) => previous && lastActiveMs(lineage, logs) <= previous.sinceMs);
}

/**
 * Returns the snapshots whose restore tests count for a lineage, newest first: its own, and those
 * of its series that were tested before it began. Later tests are those of a second writer.
 */
export function snapshotsWithTests(
  entries: readonly SnapshotEntry[],
  lineage: string,
): readonly E2dEntry[] {
  const [own, ...earlier] = seriesUpTo(entries, lineage);
  if (own === undefined) return snapshotsOf(entries, lineage);
  const tested = earlier
    .flatMap(({ snapshots }) => snapshots)
    // A snapshot's time is rounded down to the second.
    .filter(({ proof }) => proof !== null && Date.parse(proof.provenAt) < own.sinceMs + 1_000);
  return [...own.snapshots, ...tested];
}

/**
 * S6: returns the lineage whose end the next snapshot is compared with. For the first snapshot of a
 * lineage that wants to join a series, that is the series' last one. S38: for any other first
 * snapshot, it is the last lineage of this cluster that the writer has `refuted`, or that was backed
 * up at one of these endpoints.
 */
export function lineageBefore(
  entries: readonly SnapshotEntry[],
  lineage: string,
  source: Pick<OriginInSeries, 'clusterId' | 'endpoints' | 'series'> | undefined,
  refuted?: string,
): string {
  if (source === undefined || hasLineage(entries, lineage)) return lineage;
  const last = externalLineages(entries).find(({ name, newest, clusterId, endpoints }) =>
    source.series
      ? seriesOf(newest).name === source.series.name
      : clusterId === source.clusterId &&
        (name === refuted || endpoints.some((url) => source.endpoints.includes(url))),
  );
  return last?.name ?? lineage;
}

/**
 * S6: removes the series from an origin. A different history must start its own series, so that its
 * snapshots cannot make the earlier backups expire.
 */
export function withoutSeries({ series: _, ...origin }: OriginInSeries): ExternalOrigin {
  return origin;
}

/** Returns the origin for the next snapshot of this lineage, which may be its first. */
export function originOf(
  entries: readonly SnapshotEntry[],
  lineage: string,
  { series: wanted, ...source }: Omit<OriginInSeries, 'sequence' | 'sinceMs'>,
): OriginInSeries {
  const lineages = externalLineages(entries);
  const own = lineages.find(({ name }) => name === lineage);
  const clusterSinceMs =
    lineages.find(({ clusterId }) => clusterId === source.clusterId)?.clusterSinceMs ??
    source.clusterSinceMs ??
    firstReplacedMs(lineages, source.clusterId);
  const series = own ? own.newest.record.external?.series : wanted;
  return {
    ...source,
    ...(series && { series }),
    sequence: own?.sequence ?? (lineages[0]?.sequence ?? 0) + 1,
    ...(own && { sinceMs: own.sinceMs }),
    ...(clusterSinceMs !== undefined && { clusterSinceMs }),
  };
}

/**
 * S6: an idle cluster looks replaced, so another may prune all its snapshots. It is still older
 * than those that name it as replaced, and must not prune them as their successor.
 */
function firstReplacedMs(lineages: readonly ExternalLineage[], id: string): number | undefined {
  const times = lineages
    .filter(({ newest }) => newest.record.replacedClusters?.some((one) => one.clusterId === id))
    .map(({ clusterSinceMs }) => clusterSinceMs);
  return times.sort((a, b) => a - b)[0];
}
