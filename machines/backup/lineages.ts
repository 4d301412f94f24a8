import { externalLineages } from './external-lineages.ts';
import { hasResumed, outlivedLineages } from './lineage-ends.ts';
import { haveOtherOwners } from './owners.ts';
import type { SnapshotEntry } from './snapshot-entry.ts';
import { snapshotIdSuffix } from './snapshot-id.ts';
import {
  areInSameHistory,
  byTime,
  type E2dEntry,
  snapshotsByLineage,
  takenAtMs,
} from './snapshot-order.ts';

/** A snapshot, with a message that says why it may or may not be restored. */
export interface RankedSnapshot {
  readonly entry: SnapshotEntry;
  /** Explains its rank. */
  readonly sentence: string;
}

export type CurrentLineage =
  | {
      readonly kind: 'one';
      /** Null if no snapshot records its lineage. */
      readonly lineage: string | null;
      /** The snapshots that may be restored, in the order in which to consider them. */
      readonly order: readonly RankedSnapshot[];
      /** The remaining snapshots, which belong to other histories. */
      readonly outside: readonly RankedSnapshot[];
    }
  /** Several lineages could be the lost one, so an operator must choose. */
  | { readonly kind: 'ambiguous'; readonly leaves: readonly string[] };

interface Lineage {
  readonly name: string;
  readonly parent: E2dEntry['record']['parent'];
  /** True if its parent may have kept running: it was restored manually, or is a copy (S33). */
  readonly isCopy?: boolean;
  /** True if the lineage before it was in use again after the restore (S35). */
  readonly isContested?: boolean;
  /** The lineages that its machines went on with, if it is proved to have ended (S35). */
  readonly outlivedBy?: readonly string[] | undefined;
  /** The newest first. */
  readonly entries: readonly E2dEntry[];
}

type Lineages = ReadonlyMap<string, Lineage>;

/**
 * Finds the history of a lost cluster that an operator restored from `restoredFrom` and that took
 * no snapshot afterwards. The history ends at that snapshot, even if later writes were stored.
 */
export function lineageFrom(
  entries: readonly SnapshotEntry[],
  { known, restoredFrom }: { readonly known: string; readonly restoredFrom: E2dEntry },
): CurrentLineage {
  const { lineage, revision } = restoredFrom.record;
  const parent = { lineage, revision, snapshotId: restoredFrom.id };
  return historyOf(entries, {
    lineages: new Map([...lineagesOf(entries), [known, { name: known, parent, entries: [] }]]),
    leaf: known,
    isKnown: true,
  });
}

/**
 * Finds the history that a lost cluster should continue. If a node remembers its lineage, this is
 * `known` or the lineage that an operator replaced it with. Otherwise it is the last lineage of the
 * only line of descent in the backup store.
 */
export function currentLineage(
  entries: readonly SnapshotEntry[],
  known: string | null,
): CurrentLineage {
  const lineages = lineagesOf(entries);
  if (lineages.size === 0) return withoutLineage(entries);
  const leaves = known === null ? lastLineages(entries) : [successorOf(lineages, known)];
  const [leaf = '', ...others] = leaves;
  if (others.length > 0) return { kind: 'ambiguous', leaves };
  return historyOf(entries, { lineages, leaf, isKnown: known === leaf });
}

/** Returns the last lineage of each cluster in the backup store. */
export function lastLineages(entries: readonly SnapshotEntry[]): readonly string[] {
  // Of the lineages that `e2d backup` wrote, only the last one is the end of a history.
  const [, ...earlier] = externalLineages(entries).map(({ name }) => name);
  return leavesOf(lineagesOf(entries)).filter((name) => !earlier.includes(name));
}

/** Returns the lineages that were restored from a lineage, or in its place. */
export function childrenOf(entries: readonly SnapshotEntry[], name: string): readonly string[] {
  return [...lineagesOf(entries).values()]
    .filter(({ parent }) => parent?.lineage === name || parent?.replaces === name)
    .map((child) => child.name);
}

/** Returns two ways to list a lineage and those before it, newest first. */
export function ancestryIn(entries: readonly SnapshotEntry[]) {
  const lineages = lineagesOf(entries);
  return {
    /** Follows the data, also from a copy to its original. */
    pathOf: (name: string): readonly string[] => pathOf(lineages, name),
    /** Follows the cluster through its own restores. */
    livedBy: (name: string): readonly string[] => livedBy(lineages, name),
  };
}

function livedBy(lineages: Lineages, name: string): readonly string[] {
  const lived = new Set([name]);
  for (const later of lived) {
    const { parent, isCopy } = lineages.get(later) ?? {};
    const before = parent?.replaces ?? (isCopy ? null : parent?.lineage);
    if (before) lived.add(before);
  }
  return [...lived];
}

/** Returns the last lineage with which operators replaced one, even if that still runs, or null. */
export function replacementOf(entries: readonly SnapshotEntry[], name: string): string | null {
  const lineages = lineagesOf(entries);
  const next = [...lineages.values()].find(({ parent }) => parent?.replaces === name);
  return next === undefined ? null : successorOf(lineages, next.name);
}

function historyOf(
  entries: readonly SnapshotEntry[],
  {
    lineages,
    leaf,
    isKnown,
  }: { readonly lineages: Lineages; readonly leaf: string; readonly isKnown: boolean },
): CurrentLineage {
  const order = rankSnapshots(lineages, leaf, isKnown);
  const ranked = new Set(order.map(({ entry }) => entry));
  const path = new Set(pathOf(lineages, leaf));
  const outside = entries
    .filter((entry) => !ranked.has(entry))
    .map((entry) => ({ entry, sentence: whyOutside(entry, leaf, path) }));
  return { kind: 'one', lineage: leaf, order, outside };
}

/**
 * Returns the lineages that a cluster may have had when it was lost: the one that a node remembers,
 * and every lineage that continues from the end of one already found. Such a lineage may be a
 * drill, or the real cluster that continued without that node. Only an operator can tell. The same
 * holds for the other side of a fork, unless that is proved to have ended (S35).
 */
export function lineagesSince(entries: readonly SnapshotEntry[], known: string): readonly string[] {
  const lineages = lineagesOf(entries);
  const found = [successorOf(lineages, known)];
  for (const earlier of found) {
    const lineage = lineages.get(earlier);
    if (lineage === undefined) continue;
    const successors = [...lineages.values()].flatMap((one) => {
      const isNext = continuesLineage(one, lineage);
      if (!isContestedBy(one, earlier)) return isNext ? [one.name] : [];
      if (!isNext && one.parent?.replaces === undefined) return [];
      return leavesOf(lineages).filter((leaf) => livedBy(lineages, leaf).includes(one.name));
    });
    for (const name of [...successors, ...(lineage.outlivedBy ?? [])])
      if (!found.includes(name)) found.push(name);
  }
  return found;
}

/**
 * Returns the lineages that a cluster was restored from and that have ended, newest first. A copy
 * of a cluster, such as a drill, has none, because the original may still need its backups.
 */
export function endedAncestorsOf(
  entries: readonly SnapshotEntry[],
  name: string,
): readonly string[] {
  const lineages = lineagesOf(entries);
  const lived = new Set([name]);
  for (const later of lived) {
    const child = lineages.get(later);
    const before = lineages.get(child?.parent?.replaces ?? child?.parent?.lineage ?? '');
    const [first, last] = [child?.entries.at(-1), before?.entries[0]];
    if (!child?.parent || !before || !first || !last || child.isCopy || child.isContested) break;
    const isReplaced = child.parent.replaces !== undefined || continuesLineage(child, before);
    // A lineage that an operator replaced may still run, for example behind a partition.
    if (isReplaced && takenAtMs(last) <= takenAtMs(first)) lived.add(before.name);
  }
  const ancestors = pathOf(lineages, name).slice(1);
  const foreign = ancestors.findIndex((one) => !lived.has(one));
  return foreign < 0 ? ancestors : ancestors.slice(0, foreign);
}

type Parent = NonNullable<Lineage['parent']>;

/** Returns the points of a lineage from which other lineages replaced it. */
export function branchPointsOf(entries: readonly SnapshotEntry[], name: string): readonly Parent[] {
  const lineages = lineagesOf(entries);
  const lineage = lineages.get(name);
  if (lineage === undefined) return [];
  const isUndone = (child: Lineage) => isContestedBy(child, name) || child.outlivedBy !== undefined;
  return [...lineages.values()].flatMap((descendant) => {
    const { parent } = descendant;
    if (parent?.lineage !== name || descendant.isCopy || isUndone(descendant)) return [];
    return parent.replaces !== undefined || continuesLineage(descendant, lineage) ? [parent] : [];
  });
}

/**
 * Returns the snapshots from which another lineage seems to have taken over, each with the revision
 * at which that lineage began. Only the change log after such a snapshot can show whether the
 * original lineage continued.
 */
export function takeoverPoints(entries: readonly SnapshotEntry[]): ReadonlyMap<E2dEntry, number> {
  const found = new Map<E2dEntry, number>();
  for (const before of lineagesOf(entries).values()) {
    for (const { snapshotId, revision, replaces, leftBehind } of branchPointsOf(
      entries,
      before.name,
    )) {
      const origin = before.entries.find(({ id }) => id === snapshotId);
      if (origin === undefined || replaces !== undefined || leftBehind !== undefined) continue;
      found.set(origin, Math.min(revision, found.get(origin) ?? revision));
    }
  }
  return found;
}

function lineagesOf(entries: readonly SnapshotEntry[]): Lineages {
  const byLineage = snapshotsByLineage(entries);
  const outlived = outlivedLineages(byLineage);
  return new Map(
    [...byLineage].map(([name, snapshots]) => {
      const parent = parentOf(snapshots, entries);
      const before = byLineage.get(parent?.replaces ?? parent?.lineage ?? '') ?? [];
      const fate = { isContested: hasResumed(before, snapshots), outlivedBy: outlived.get(name) };
      return [name, withCopyMarked({ name, parent, entries: snapshots, ...fate }, byLineage)];
    }),
  );
}

function isContestedBy({ parent, isContested }: Lineage, name: string): boolean {
  return isContested === true && (parent?.replaces ?? parent?.lineage) === name;
}

/**
 * S33: a lineage does not continue a cluster that has recorded since that it is alive. It replaces
 * such a cluster only on the same machines, where that can only be an operator's decision.
 */
function withCopyMarked(
  lineage: Lineage,
  byLineage: ReadonlyMap<string, readonly E2dEntry[]>,
): Lineage {
  const { parent, entries } = lineage;
  if (parent === null) return lineage;
  const { replaces, ...origin } = parent;
  const replaced = byLineage.get(replaces ?? '') ?? [];
  const wasSeen = ([newest]: readonly E2dEntry[], by: string | null | undefined) =>
    newest?.seenBy?.includes(by ?? '') === true;
  const isReplacedAlive = wasSeen(entries, replaces);
  // A copy that is refreshed from its original's backup stays a copy.
  const isOriginAlive = wasSeen(entries, parent.lineage) || wasSeen(replaced, parent.lineage);
  return {
    ...lineage,
    parent: isReplacedAlive && haveOtherOwners(entries, replaced) ? origin : parent,
    isCopy: parent.isByHand === true || isOriginAlive || isReplacedAlive,
  };
}

/**
 * A cluster that was restored to a point at which its cluster record was deleted does not know its
 * parent lineage. The snapshot that it was restored from does.
 */
function parentOf([newest]: readonly E2dEntry[], entries: readonly SnapshotEntry[]): Parent | null {
  const parent = newest?.record.parent ?? null;
  if (parent === null || parent.lineage !== null) return parent;
  const origin = entries.find(({ id }) => id === parent.snapshotId);
  return origin?.kind === 'e2d' ? { ...parent, lineage: origin.record.lineage } : parent;
}

/** Returns a lineage and its ancestors, as far as the backup store has them. */
function pathOf(lineages: Lineages, leaf: string): string[] {
  const path: string[] = [];
  let name: string | null | undefined = leaf;
  while (typeof name === 'string' && lineages.has(name) && !path.includes(name)) {
    path.push(name);
    name = lineages.get(name)?.parent?.lineage;
  }
  return path;
}

/**
 * Returns the last lineage of each history. There are several if no lineage continues all others.
 */
function leavesOf(lineages: Lineages): string[] {
  const all = [...lineages.values()];
  const isSuperseded = (lineage: Lineage) =>
    all.some(
      (child) =>
        (child.parent?.replaces === lineage.name || continuesLineage(child, lineage)) &&
        !isContestedBy(child, lineage.name),
    );
  const leaves = all.filter((lineage) => !isSuperseded(lineage)).map(({ name }) => name);
  const reached = new Set(leaves.flatMap((name) => pathOf(lineages, name)));
  const isDiscarded = (name: string) => reached.has(successorOf(lineages, name));
  const unreached = [...lineages.keys()].filter((name) => !reached.has(name) && !isDiscarded(name));
  const ends = [...leaves, ...unreached].sort();
  const open = ends.filter((name) => lineages.get(name)?.outlivedBy === undefined);
  return open.length > 0 ? open : ends;
}

/**
 * Tells whether a lineage may be the continuation of `before` after a restore. A copy never is.
 */
function continuesLineage({ parent, isCopy }: Lineage, before: Lineage): boolean {
  return parent?.lineage === before.name && !isCopy && !continuedAfterRestore(before, parent);
}

/**
 * Tells whether a lineage continued after a child was restored from it, that is, whether it has
 * snapshots or changes newer than those that the child discarded. If so, it was copied (perhaps for
 * a drill) and not replaced, and its writes may be the real ones. This uses no clock. It covers
 * the clusters that wrote no alive record: earlier releases, and those that were lost too soon.
 */
function continuedAfterRestore({ entries }: Lineage, restoredFrom: Parent): boolean {
  const { leftBehind, ...point } = restoredFrom;
  const origin = entries.find(({ id }) => id === point.snapshotId);
  if (leftBehind === undefined && (origin?.changesUpTo ?? 0) > point.revision) return true;
  const last =
    entries.find(({ id }) => snapshotIdSuffix(id) === leftBehind)?.id ?? point.snapshotId;
  return snapshotsUpTo({ ...point, snapshotId: last }, entries).length < entries.length;
}

/** Follows the replacements that operators made of this lineage, and returns the last lineage. */
function successorOf(lineages: Lineages, name: string): string {
  const visited = new Set([name]);
  let last = name;
  for (;;) {
    const next = [...lineages.values()].find(
      ({ parent, isContested }) => parent?.replaces === last && !isContested,
    )?.name;
    if (next === undefined || visited.has(next)) return last;
    visited.add(next);
    last = next;
  }
}

/**
 * Lists the snapshots of the leaf, then those of each ancestor up to the point from which its child
 * was restored.
 */
function rankSnapshots(lineages: Lineages, leaf: string, isKnown: boolean): RankedSnapshot[] {
  const order: RankedSnapshot[] = [];
  let restoredFrom: Lineage['parent'] = null;
  let message = isKnown
    ? `It belongs to this cluster's lineage ${leaf}.`
    : `It belongs to lineage ${leaf}, the latest in the backup store.`;
  for (const name of pathOf(lineages, leaf)) {
    const lineage = lineages.get(name);
    const within = snapshotsUpTo(restoredFrom, lineage?.entries ?? []);
    for (const entry of within) order.push({ entry, sentence: message });
    restoredFrom = lineage?.parent ?? null;
    message =
      `It belongs to lineage ${restoredFrom?.lineage}, from which lineage ${name} was restored ` +
      `at revision ${restoredFrom?.revision}.`;
  }
  return order;
}

type Point = Pick<Parent, 'snapshotId' | 'revision'>;

/**
 * Returns the snapshot that a child was restored from and those before the child's starting point,
 * or all snapshots if `from` is null. With its change log, a snapshot can lead past newer ones.
 */
function snapshotsUpTo(from: Point | null, newestFirst: readonly E2dEntry[]): readonly E2dEntry[] {
  if (from === null) return newestFirst;
  const originIndex = newestFirst.findIndex(({ id }) => id === from.snapshotId);
  const origin = newestFirst[originIndex];
  if (origin === undefined) {
    return newestFirst.filter(({ record }) => record.revision <= from.revision);
  }
  return newestFirst.filter(
    (entry, at) =>
      at >= originIndex ||
      (areInSameHistory(entry, origin) && entry.record.revision < from.revision),
  );
}

function whyOutside(entry: SnapshotEntry, leaf: string, path: ReadonlySet<string>): string {
  if (entry.kind !== 'e2d')
    return 'It has no recorded lineage, unlike other snapshots in the backup store.';
  const { lineage } = entry.record;
  return path.has(lineage)
    ? `It belongs to lineage ${lineage}, but is newer than the point from which the next ` +
        'lineage was restored.'
    : `It belongs to lineage ${lineage}, which is not an ancestor of lineage ${leaf}.`;
}

function withoutLineage(entries: readonly SnapshotEntry[]): CurrentLineage {
  const message = 'Like all snapshots in the backup store, it has no recorded lineage.';
  const order = [...entries].sort(byTime).map((entry) => ({ entry, sentence: message }));
  return { kind: 'one', lineage: null, order, outside: [] };
}
