import type { LineageParent } from '../../lineage-facts.ts';
import { memoize } from '../../plain-data.ts';
import type { SnapshotEntry } from '../snapshot-entry.ts';
import { type E2dEntry, takenAtMs } from '../snapshot-order.ts';
import { type Edge, isTakeover } from './edges.ts';
import { graphOf, type Lineage, lineagesIn, snapshotsOf } from './graph.ts';
import { haveOtherOwners } from './owners.ts';

/** Returns the last lineage of each cluster in the backup store. */
export function lastLineages(entries: readonly SnapshotEntry[]): readonly string[] {
  return leavesOf(entries).filter(
    (name) => !edgesTo(entries, name).some(({ kind }) => kind === 'follows'),
  );
}

/** Returns the lineages that were restored from a lineage, or in its place. */
export function childrenOf(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  const restores = edgesTo(entries, name).filter(({ kind }) => kind !== 'follows');
  return [...new Set(restores.map(({ later }) => later))];
}

/** Returns a lineage and those that supplied its data, newest first, even if it is a copy. */
export function dataAncestry(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  return pathIn(graphOf(entries).lineages, name);
}

/** Returns a lineage and those that its own cluster had before its restores, newest first. */
export function livedBy(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  const lived = new Set([name]);
  for (const later of lived) {
    const { origin, replacement } = graphOf(entries).lineages.get(later) ?? {};
    const edge = replacement ?? origin;
    if (edge && edge.kind !== 'copies') lived.add(edge.earlier);
  }
  return [...lived];
}

/**
 * Returns the latest lineage that operators have put in the place of `name`, even if `name` is
 * still running. Returns null if it was not replaced.
 */
export function replacementOf(entries: readonly SnapshotEntry[], name: string): string | null {
  const edge = edgesTo(entries, name).find(({ kind }) => kind === 'replaces');
  return edge === undefined ? null : successorOf(entries, edge.later);
}

/**
 * Returns the lineages that a cluster may have had when it was lost: the one that a node remembers,
 * and every lineage that continues from the end of one already found. Such a lineage may be a
 * drill, or the real cluster that continued without that node. Only an operator can tell. The same
 * holds for the other side of a contested edge, unless that is proved to have ended (S35).
 */
export function lineagesSince(entries: readonly SnapshotEntry[], known: string): readonly string[] {
  const { lineages, outlived } = graphOf(entries);
  const successorsBy = ({ later, kind, isContested }: Edge) => {
    if (!isContested) return kind === 'continues' ? [later] : [];
    return leavesOf(entries).filter((leaf) => livedBy(entries, leaf).includes(later));
  };
  const found = new Set([successorOf(entries, known)]);
  for (const earlier of found) {
    if (!lineages.has(earlier)) continue;
    const successors = edgesTo(entries, earlier).filter(isTakeover).flatMap(successorsBy);
    for (const name of [...successors, ...(outlived.get(earlier) ?? [])]) found.add(name);
  }
  return [...found];
}

/**
 * Returns the lineages that a cluster was restored from and that have ended, newest first. A copy
 * of a cluster, such as a drill, has none, because the original may still need its backups.
 */
export function endedAncestorsOf(
  entries: readonly SnapshotEntry[],
  name: string,
): readonly string[] {
  const { lineages } = graphOf(entries);
  const lived = new Set([name]);
  for (const later of lived) {
    const child = lineages.get(later);
    const edge = child?.replacement ?? child?.origin;
    const before = edge && lineages.get(edge.earlier);
    if (!child || !edge || !before || child.isCopy || !supersedes(edge)) break;
    // A lineage that an operator replaced may still run, for example behind a partition.
    if (takenAtMs(before.newest) <= takenAtMs(child.oldest)) lived.add(before.name);
  }
  const ancestors = dataAncestry(entries, name).slice(1);
  const foreign = ancestors.findIndex((ancestor) => !lived.has(ancestor));
  return foreign < 0 ? ancestors : ancestors.slice(0, foreign);
}

/** Returns the points of a lineage from which other lineages replaced it. */
export function replacedPointsOf(
  entries: readonly SnapshotEntry[],
  name: string,
): readonly LineageParent[] {
  const { lineages, outlived } = graphOf(entries);
  if (!lineages.has(name)) return [];
  const isUndone = ({ isContested, later }: Edge) => isContested || outlived.has(later);
  return edgesTo(entries, name).flatMap((edge) => {
    const { parent, origin, replacement } = lineages.get(edge.later) ?? {};
    if (!parent || edge !== origin || edge.kind === 'copies' || isUndone(edge)) return [];
    return isTakeover(replacement ?? edge) ? [parent] : [];
  });
}

/**
 * Returns the snapshots from which another lineage seems to have taken over, each with the revision
 * at which that lineage began. Only the change log after such a snapshot can show whether the
 * original lineage continued.
 */
export function takeoverPoints(entries: readonly SnapshotEntry[]): ReadonlyMap<E2dEntry, number> {
  const found = new Map<E2dEntry, number>();
  for (const { name, snapshots } of lineagesIn(entries)) {
    for (const { snapshotId, revision, replaces, leftBehind } of replacedPointsOf(entries, name)) {
      const origin = snapshots.find(({ id }) => id === snapshotId);
      if (origin === undefined || replaces !== undefined || leftBehind !== undefined) continue;
      found.set(origin, Math.min(revision, found.get(origin) ?? revision));
    }
  }
  return found;
}

/** Returns a lineage and its ancestors, as far as the backup store has them. */
export function pathIn(
  lineages: ReadonlyMap<string, Pick<Lineage, 'parent'>>,
  leaf: string,
): string[] {
  const path: string[] = [];
  let name: string | null | undefined = leaf;
  while (typeof name === 'string' && lineages.has(name) && !path.includes(name)) {
    path.push(name);
    name = lineages.get(name)?.parent?.lineage;
  }
  return path;
}

/** Returns the lineages that no restore has superseded, sorted by name. */
const leavesOf = memoize((entries: readonly SnapshotEntry[]): readonly string[] => {
  const { lineages, outlived } = graphOf(entries);
  const names = [...lineages.keys()];
  const leaves = names.filter((name) => !edgesTo(entries, name).some(supersedes));
  const reached = new Set(leaves.flatMap((name) => dataAncestry(entries, name)));
  const isDiscarded = (name: string) => reached.has(successorOf(entries, name));
  const unreached = names.filter((name) => !reached.has(name) && !isDiscarded(name));
  const ends = [...leaves, ...unreached].sort();
  const open = ends.filter((name) => !outlived.has(name));
  return open.length > 0 ? open : ends;
});

/** Follows the replacements that operators made of this lineage, and returns the last lineage. */
export function successorOf(entries: readonly SnapshotEntry[], name: string): string {
  return replacementsOf(entries, name).at(-1) ?? name;
}

function replacementsOf(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  const line = new Set([name]);
  for (const earlier of line) {
    const edge = edgesTo(entries, earlier).find(
      ({ kind, isContested }) => kind === 'replaces' && !isContested,
    );
    if (edge) line.add(edge.later);
  }
  return [...line];
}

/** S33: like `successorOf`, but ignores a successor on other machines, which may be a copy. */
export function ownSuccessorOf(entries: readonly SnapshotEntry[], name: string): string {
  const own = snapshotsOf(entries, name);
  const isOwn = (later: string) => !haveOtherOwners(own, snapshotsOf(entries, later));
  return replacementsOf(entries, name).findLast(isOwn) ?? name;
}

function supersedes(edge: Edge): boolean {
  return isTakeover(edge) && !edge.isContested;
}

function edgesTo(entries: readonly SnapshotEntry[], name: string): readonly Edge[] {
  return graphOf(entries).edgesTo.get(name) ?? [];
}
