import type { SnapshotEntry } from './snapshot-entry.ts';
import { markOf } from './snapshot-id.ts';
import { areOfOneHistory, byTime, type E2dEntry, histories } from './snapshot-order.ts';

/** A snapshot, and a sentence that says why it may be restored, or why it may not. */
export interface Judged {
  readonly entry: SnapshotEntry;
  readonly sentence: string;
}

export type CurrentLineage =
  | {
      readonly kind: 'one';
      /** Null where no snapshot tells its lineage. */
      readonly lineage: string | null;
      /** The snapshots that may be restored, in the order in which to consider them. */
      readonly order: readonly Judged[];
      /** All others: those of other histories. */
      readonly outside: readonly Judged[];
    }
  /** Several lineages could be the one that was lost: a person has to say which. */
  | { readonly kind: 'ambiguous'; readonly leaves: readonly string[] };

interface Lineage {
  readonly name: string;
  readonly parent: E2dEntry['record']['parent'];
  /** The newest first. */
  readonly entries: readonly E2dEntry[];
}

type Lineages = ReadonlyMap<string, Lineage>;

/**
 * Finds the history of a lost cluster that an operator had restored from this snapshot, and that
 * took none of its own: it ends there, whatever else had been written by then.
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
 * Finds the history that a lost cluster continues. Where one of its nodes still knows its lineage,
 * that is `known`, or the lineage that an operator put in its place; else it is the end of the only
 * chain that the store holds.
 */
export function currentLineage(
  entries: readonly SnapshotEntry[],
  known: string | null,
): CurrentLineage {
  const lineages = lineagesOf(entries);
  if (lineages.size === 0) return withoutLineage(entries);
  const leaves = known === null ? leavesOf(lineages) : [successorOf(lineages, known)];
  const [leaf = '', ...others] = leaves;
  if (others.length > 0) return { kind: 'ambiguous', leaves };
  return historyOf(entries, { lineages, leaf, isKnown: known === leaf });
}

function historyOf(
  entries: readonly SnapshotEntry[],
  {
    lineages,
    leaf,
    isKnown,
  }: { readonly lineages: Lineages; readonly leaf: string; readonly isKnown: boolean },
): CurrentLineage {
  const order = descend(lineages, leaf, isKnown);
  const inside = new Set(order.map(({ entry }) => entry));
  const path = new Set(pathOf(lineages, leaf));
  const outside = entries
    .filter((entry) => !inside.has(entry))
    .map((entry) => ({ entry, sentence: whyOutside(entry, leaf, path) }));
  return { kind: 'one', lineage: leaf, order, outside };
}

/**
 * Returns the lineages that a lost cluster may have been when it was lost: the one that a node
 * knows, and those that took up where it, or one of them, ended. Such a one may be a drill, or the
 * cluster itself, which went on without that node: only a person can tell.
 */
export function lineagesSince(entries: readonly SnapshotEntry[], known: string): readonly string[] {
  const lineages = lineagesOf(entries);
  const found = [successorOf(lineages, known)];
  for (const earlier of found) {
    const before = lineages.get(earlier);
    if (before === undefined) continue;
    const heirs = [...lineages.values()].filter((one) => takesUp(one, before));
    for (const { name } of heirs) if (!found.includes(name)) found.push(name);
  }
  return found;
}

type Parent = NonNullable<Lineage['parent']>;

/** Returns the points of a lineage from which others took its place. */
export function heirsOf(entries: readonly SnapshotEntry[], name: string): readonly Parent[] {
  const lineages = lineagesOf(entries);
  const before = lineages.get(name);
  if (before === undefined) return [];
  return [...lineages.values()].flatMap((heir) => {
    const { parent } = heir;
    if (parent?.lineage !== name || parent.isByHand) return [];
    return parent.replaces !== undefined || takesUp(heir, before) ? [parent] : [];
  });
}

/**
 * Returns the snapshots from which another lineage seems to have taken over, each with the revision
 * that it began at. Only the changes that were stored since can tell whether their own went on.
 */
export function takenOver(entries: readonly SnapshotEntry[]): ReadonlyMap<E2dEntry, number> {
  const found = new Map<E2dEntry, number>();
  for (const before of lineagesOf(entries).values()) {
    for (const { snapshotId, revision, replaces, leftBehind } of heirsOf(entries, before.name)) {
      const origin = before.entries.find(({ id }) => id === snapshotId);
      if (origin === undefined || replaces !== undefined || leftBehind !== undefined) continue;
      found.set(origin, Math.min(revision, found.get(origin) ?? revision));
    }
  }
  return found;
}

function lineagesOf(entries: readonly SnapshotEntry[]): Lineages {
  return new Map(
    [...histories(entries)].map(([name, own]) => [
      name,
      { name, parent: parentOf(own, entries), entries: own },
    ]),
  );
}

/**
 * A cluster that was restored to a moment at which its record was deleted cannot tell what it came
 * of. The snapshot that it names can.
 */
function parentOf([newest]: readonly E2dEntry[], entries: readonly SnapshotEntry[]): Parent | null {
  const parent = newest?.record.parent ?? null;
  if (parent === null || parent.lineage !== null) return parent;
  const origin = entries.find(({ id }) => id === parent.snapshotId);
  return origin?.kind === 'e2d' ? { ...parent, lineage: origin.record.lineage } : parent;
}

/** A lineage and those it descends from, as far as the store knows them. */
function pathOf(lineages: Lineages, leaf: string): string[] {
  const path: string[] = [];
  let name: string | null | undefined = leaf;
  while (typeof name === 'string' && lineages.has(name) && !path.includes(name)) {
    path.push(name);
    name = lineages.get(name)?.parent?.lineage;
  }
  return path;
}

/** The ends of all histories: several where none continues all the others. */
function leavesOf(lineages: Lineages): string[] {
  const all = [...lineages.values()];
  const isOver = (lineage: Lineage) =>
    all.some(({ parent }) => parent?.replaces === lineage.name) ||
    all.some((child) => takesUp(child, lineage));
  const leaves = all.filter((lineage) => !isOver(lineage)).map(({ name }) => name);
  const reached = new Set(leaves.flatMap((name) => pathOf(lineages, name)));
  const isGivenUp = (name: string) => reached.has(successorOf(lineages, name));
  const unreached = [...lineages.keys()].filter((name) => !reached.has(name) && !isGivenUp(name));
  return [...leaves, ...unreached].sort();
}

/**
 * Tells whether a lineage may be the other one after a restore. One that was restored by hand,
 * maybe beside its own cluster, takes the place of none.
 */
function takesUp({ parent }: Lineage, before: Lineage): boolean {
  return parent?.lineage === before.name && !parent.isByHand && !wentOn(before, parent);
}

/**
 * Tells whether a lineage went on after a child was restored from it: it has snapshots, or changes,
 * that are newer than those that the child left behind. Then it was copied, maybe for a drill, and
 * not replaced: its writes may be the ones that count. No clock is asked.
 */
function wentOn({ entries }: Lineage, restoredFrom: Parent): boolean {
  const { leftBehind, ...point } = restoredFrom;
  const origin = entries.find(({ id }) => id === point.snapshotId);
  if (leftBehind === undefined && (origin?.changesUpTo ?? 0) > point.revision) return true;
  const last = entries.find(({ id }) => markOf(id) === leftBehind)?.id ?? point.snapshotId;
  return upTo({ ...point, snapshotId: last }, entries).length < entries.length;
}

/**
 * Finds the lineage that an operator put in the place of this one, then the one in the place of
 * that, and so on: returns the last.
 */
function successorOf(lineages: Lineages, name: string): string {
  const given = new Set([name]);
  let last = name;
  for (;;) {
    const next = [...lineages.values()].find(({ parent }) => parent?.replaces === last)?.name;
    if (next === undefined || given.has(next)) return last;
    given.add(next);
    last = next;
  }
}

/**
 * Lists the snapshots of the leaf, and then, of each lineage that it descends from, those up to the
 * point from which the next one was restored.
 */
function descend(lineages: Lineages, leaf: string, known: boolean): Judged[] {
  const order: Judged[] = [];
  let restoredFrom: Lineage['parent'] = null;
  let sentence = known
    ? `It is of lineage ${leaf}, this cluster's own.`
    : `It is of lineage ${leaf}, the last one in the store.`;
  for (const name of pathOf(lineages, leaf)) {
    const lineage = lineages.get(name);
    const within = upTo(restoredFrom, lineage?.entries ?? []);
    for (const entry of within) order.push({ entry, sentence });
    restoredFrom = lineage?.parent ?? null;
    sentence =
      `It is of lineage ${restoredFrom?.lineage}, ` +
      `which ${name} was restored from at revision ${restoredFrom?.revision}.`;
  }
  return order;
}

type Point = Pick<Parent, 'snapshotId' | 'revision'>;

/**
 * The snapshot that a child was restored from, and those before the point that it began at; all,
 * where there is none. With the changes after it a snapshot leads beyond others that are newer.
 */
function upTo(from: Point | null, newestFirst: readonly E2dEntry[]): readonly E2dEntry[] {
  if (from === null) return newestFirst;
  const place = newestFirst.findIndex(({ id }) => id === from.snapshotId);
  const origin = newestFirst[place];
  if (origin === undefined) {
    return newestFirst.filter(({ record }) => record.revision <= from.revision);
  }
  return newestFirst.filter(
    (entry, at) =>
      at >= place || (areOfOneHistory(entry, origin) && entry.record.revision < from.revision),
  );
}

function whyOutside(entry: SnapshotEntry, leaf: string, path: ReadonlySet<string>): string {
  if (entry.kind !== 'e2d') return 'It does not tell its lineage, and others in the store do.';
  const { lineage } = entry.record;
  return path.has(lineage)
    ? `It is of lineage ${lineage}, from after the point that its successor was restored from.`
    : `It is of lineage ${lineage}, which ${leaf} does not descend from.`;
}

function withoutLineage(entries: readonly SnapshotEntry[]): CurrentLineage {
  const sentence = 'It does not tell its lineage, as none in the store does.';
  const order = [...entries].sort(byTime).map((entry) => ({ entry, sentence }));
  return { kind: 'one', lineage: null, order, outside: [] };
}
