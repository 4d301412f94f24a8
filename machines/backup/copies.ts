import { ancestryIn, currentLineage, lastLineages } from './lineages.ts';
import { isOwnedBy, labelOf, mayBeOwnedBy, type Nodes } from './owners.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { isE2dEntry, snapshotsByLineage } from './snapshot-order.ts';

// S33: tells the clusters apart that share a backup store, such as an original and its copy.

/** Returns the lineages from which a lineage was copied while they kept running. */
export function originalsOf(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  const byLineage = snapshotsByLineage(entries);
  const { lineage, replaces } = byLineage.get(name)?.[0]?.record.parent ?? {};
  return [...new Set([lineage, replaces])].filter(
    (one): one is string => byLineage.get(one ?? '')?.[0]?.aliveAfter?.includes(name) === true,
  );
}

/**
 * Lists the pairs of lineages that are known to have run at the same time, in both orders. One
 * record proves that only for a lineage that began during the writer's life. Any other may have
 * ended long ago, and has to answer.
 */
function concurrentPairs(
  entries: readonly SnapshotEntry[],
): readonly (readonly [string, string])[] {
  const byLineage = snapshotsByLineage(entries);
  const aliveAfter = (name: string) => byLineage.get(name)?.[0]?.aliveAfter ?? [];
  return [...byLineage.keys()].flatMap((name) =>
    aliveAfter(name)
      .filter(
        (other) => aliveAfter(other).includes(name) || originalsOf(entries, other).includes(name),
      )
      .flatMap((other) => [[name, other] as const, [other, name] as const]),
  );
}

/** Returns the lineages of the other clusters that are known to have run alongside this one. */
export function lineagesAlongside(
  entries: readonly SnapshotEntry[],
  name: string,
): readonly string[] {
  const pairs = concurrentPairs(entries);
  if (pairs.length === 0) return [];
  const { livedBy } = ancestryIn(entries);
  const own = livedBy(name);
  const apart = pairs.filter(([a, b]) => own.includes(a) && !own.includes(b));
  return [...snapshotsByLineage(entries).keys()].filter((other) => {
    const theirs = livedBy(other);
    return apart.some(([a, b]) => theirs.includes(b) && !theirs.includes(a));
  });
}

/** Removes the snapshots of other clusters, except of those that this one was restored from. */
export function withoutOtherClusters(
  entries: readonly SnapshotEntry[],
  name: string,
): readonly SnapshotEntry[] {
  const others = lineagesAlongside(entries, name);
  if (others.length === 0) return entries;
  const ancestors = ancestryIn(entries).pathOf(name);
  const isOther = (lineage: string) => others.includes(lineage) && !ancestors.includes(lineage);
  return entries.filter((entry) => !isE2dEntry(entry) || !isOther(entry.record.lineage));
}

/**
 * Finds the lineage of nodes that do not remember one, or returns null. Only the last lineage of
 * each cluster can match, because the addresses of one that has ended may be reused.
 */
export function lineageOfNodes(
  entries: readonly SnapshotEntry[],
  nodes: Nodes | undefined,
): string | null {
  if (nodes === undefined) return null;
  const byLineage = snapshotsByLineage(entries);
  const snapshotsOf = (name: string) => byLineage.get(name) ?? [];
  const last = lastLineages(entries);
  if (last.length === 1) return ancestorWithLabel(entries, nodes);
  const [match, ...more] = last.filter((name) => mayBeOwnedBy(snapshotsOf(name), nodes));
  if (match === undefined || more.length > 0 || !isOwnedBy(snapshotsOf(match), nodes)) return null;
  const alongside = lineagesAlongside(entries, match);
  return last.every((name) => name === match || alongside.includes(name)) ? match : null;
}

/**
 * An original may be lost before it has noticed its copy. If only the original had the nodes'
 * label, they count as its nodes, and an operator is asked whether the later lineage continues it.
 */
function ancestorWithLabel(entries: readonly SnapshotEntry[], { gossipLabel }: Nodes) {
  const current = currentLineage(entries, null);
  if (gossipLabel === null || current.kind !== 'one' || current.lineage === null) return null;
  const byLineage = snapshotsByLineage(entries);
  const path = ancestryIn(entries).livedBy(current.lineage);
  const labels = path.map((name) => labelOf(byLineage.get(name) ?? []));
  const index = labels.indexOf(gossipLabel);
  return index > 0 && labels[0] !== undefined ? (path[index] ?? null) : null;
}
