import { parseObjectKey } from '../../../adapters/kubernetes/storage-key.ts';
import { holdsData } from '../../../adapters/kubernetes/undo-rules.ts';
import type { Write } from './classify-writes.ts';
import { effectsOf, isDeletion, maxPauseMs } from './group-actions.ts';
import type { ListedAction } from './inspect-actions.ts';

/** An action that repeats. */
export interface Routine {
  /** In order. */
  readonly actions: readonly ListedAction[];
  readonly count: number;
  /** False if its actions wrote different keys, with similar names. */
  readonly isExact: boolean;
}

/** Every action is in exactly one of these. All are in order. */
export interface FoldedActions {
  readonly routines: readonly Routine[];
  readonly shown: readonly ListedAction[];
  readonly leftOut: readonly ListedAction[];
}

const maxLines = 32;
const maxRoutines = 8;
/** The newest actions are shown whatever they did, because the mistake is often one of them. */
const newestShown = 10;
/** How often an action must repeat on the same keys, or on keys with similar names. */
const minRepeats = { exact: 5, similar: 10 };
const largeDeletion = 10;
/** Random IDs, the suffixes of Kubernetes, which have no vowels, and numbers, as in `prod1`. */
const generatedWord = /[a-z]*\d+[a-z][a-z\d]*|\b(?:[a-f]+\d+|[b-df-hj-np-tv-z\d]{5,})\b|\d+/gi;

/** An action, and what it has in common with others. */
interface Traits extends Record<'exact' | 'similar' | 'place', string> {
  readonly action: ListedAction;
  /** The number of keys, and the average size of the values. */
  readonly sizes: readonly [keys: number, bytes: number];
  readonly repeats: number;
  /** 2 for a deletion, 1 for an overwrite, 0 for a creation. */
  readonly harm: number;
}

export function isLargeDeletion(action: ListedAction): boolean {
  return effectsOf(action).deleted.length + action.contents.size >= largeDeletion;
}

/** Chooses what a list of one screen shows of some actions, which are in order. */
export function foldActions(actions: readonly ListedAction[], root: string): FoldedActions {
  const created = new Set<string>();
  const all = actions.map((action) => traitsOf(action, created));
  const without = (groups: readonly (readonly Traits[])[]) => {
    const folded = new Set(groups.flat());
    return all.filter((one) => !folded.has(one));
  };
  let groups = repeating(all, 'exact');
  if (groups.length > maxRoutines || groups.length + without(groups).length > maxLines) {
    groups = repeating(all, 'similar');
    groups = [...groups, ...repeating(without(groups), 'exact')];
  }
  const routines = groups
    .sort((a, b) => (b[0]?.harm ?? 0) - (a[0]?.harm ?? 0) || b.length - a.length)
    .slice(0, maxRoutines);
  const shown = new Set(mostUnusual(without(groups), maxLines - routines.length, root));
  const actionsOf = (some: readonly Traits[]) => some.map(({ action }) => action);
  return {
    routines: routines.map((group) => ({
      actions: actionsOf(group),
      count: repeatsOf(group),
      isExact: new Set(group.map(({ action }) => action.writes[0]?.key)).size === 1,
    })),
    shown: actionsOf(all.filter((one) => shown.has(one))),
    leftOut: actionsOf(without([...routines, [...shown]])),
  };
}

/** `created` has the keys that earlier actions created, and gets those of this one. */
function traitsOf(action: ListedAction, created: Set<string>): Traits {
  const { source, writes, contents, fields = [], undoes, startMs, endMs } = action;
  const { deleted, changed, created: added } = effectsOf(action);
  // The deletion of an old key is unlike that of a temporary one, and zero is unlike other numbers.
  const common = [
    ...[source.kind, source.name, undoes, deleted.every((key) => created.has(key))],
    fields.map(({ path, isCleared }) => [path, isCleared]),
  ];
  for (const key of added) created.add(key);
  const similar = (key: string) => key.replace(generatedWord, '*');
  const directory = (key: string) => similar(key.slice(0, key.lastIndexOf('/')));
  const namesOf = (keys: readonly string[], nameOf = (key: string) => key) =>
    [...new Set(keys.map(nameOf))].sort();
  const traitOf = (nameOf?: (key: string) => string) =>
    JSON.stringify([
      common,
      namesOf(deleted, nameOf),
      namesOf(changed, nameOf),
      namesOf(added, similar),
    ]);
  const puts = writes.filter((write) => !isDeletion(write));
  const bytes = puts.reduce((sum, write) => sum + write.bytes, 0) / (puts.length || 1);
  return {
    action,
    exact: traitOf(),
    similar: traitOf(similar),
    place: JSON.stringify([common, namesOf(deleted, directory), namesOf(changed, directory)]),
    sizes: [deleted.length + changed.length + contents.size, changed.length > 0 ? bytes : 0],
    // The writes of a quick heartbeat are one action. A short burst is an edit and its status updates.
    repeats:
      source.scope === writes[0]?.key && endMs - startMs > maxPauseMs.unknown ? writes.length : 1,
    harm: deleted.length + contents.size > 0 ? 2 : Number(changed.length > 0),
  };
}

function repeatsOf(group: readonly Traits[]): number {
  return group.reduce((sum, { repeats }) => sum + repeats, 0);
}

function groupBy(all: readonly Traits[], trait: 'exact' | 'similar' | 'place') {
  const groups = new Map<string, Traits[]>();
  for (const one of all) {
    if (!groups.has(one[trait])) groups.set(one[trait], []);
    groups.get(one[trait])?.push(one);
  }
  return groups;
}

/** Returns the routines. An action of an unusual size belongs to none, unless that size repeats. */
function repeating(all: readonly Traits[], trait: keyof typeof minRepeats): (readonly Traits[])[] {
  const bySize = (group: readonly Traits[]): (readonly Traits[])[] => {
    if (repeatsOf(group) < minRepeats[trait]) return [];
    const ordered = group.toSorted((a, b) => a.sizes[0] - b.sizes[0] || a.sizes[1] - b.sizes[1]);
    const [keys = 0, bytes = 0] = ordered[group.length >> 1]?.sizes ?? [];
    const isNear = (a: number, b: number) => Math.max(a, b) <= 2 * Math.min(a, b) + 1;
    const isUsual = ({ sizes }: Traits) => isNear(sizes[0], keys) && isNear(sizes[1], bytes);
    const usual = group.filter(isUsual);
    const others = bySize(group.filter((one) => !isUsual(one)));
    return repeatsOf(usual) < minRepeats[trait] ? others : [usual, ...others];
  };
  return [...groupBy(all, trait).values()].flatMap(bySize);
}

/**
 * Prefers large deletions, then those of objects that hold data, and then deletions and overwrites in
 * places that have few of them.
 */
function mostUnusual(all: readonly Traits[], count: number, root: string): readonly Traits[] {
  const deletesData = (write: Write) =>
    isDeletion(write) && holdsData(parseObjectKey(write.key, root)?.resource ?? '');
  const places = groupBy(all, 'place');
  const ranked = all.map((one, index) => ({
    one,
    ranks: [
      Number(index >= all.length - newestShown),
      Number(isLargeDeletion(one.action)),
      Number(one.action.writes.some(deletesData)),
      Math.sign(one.harm),
      -(places.get(one.place)?.length ?? 0),
      one.harm,
      index,
    ],
  }));
  ranked.sort((a, b) => b.ranks.map((rank, at) => rank - (a.ranks[at] ?? 0)).find(Boolean) ?? 0);
  return ranked.slice(0, count).map(({ one }) => one);
}
