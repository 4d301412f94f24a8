import { keyNamed, printableKey } from '../backup/key-history/key-names.ts';
import type { Directories } from './directories.ts';
import { KeySet, slash } from './key-set.ts';
import { largestFirst, Ranking, sizeOf } from './ranking.ts';
import type { PrefixUsage, Totals } from './report.ts';

// These limits keep the tree to some thousand nodes, however many keys there are.
const maxDepth = 8;
const maxChildren = 200;
const minChildren = 10;
/** A prefix with a smaller share of the whole is not split. */
const minShare = 0.001;

/** Some directories, and the common prefix of their keys in latin1. */
export interface Selection {
  readonly prefix: string;
  readonly ids: Uint32Array;
}

interface Branch {
  readonly prefix: string;
  readonly totals: Totals;
  readonly limit: number;
  readonly branches: readonly Branch[];
  /** The keys that have no further slash. */
  readonly keys: Ranking;
}

/** Splits keys at each slash, as `nextPrefix` does, and keeps the largest parts. */
export function prefixTree(directories: Directories, root: Selection): PrefixUsage {
  const { table } = directories;
  const wholeBytes = Math.max(1, sizeOf(directories.totalsOf(root.ids)));
  const rankings = new Array<Ranking | null>(directories.names.size).fill(null);
  const branchOf = (selection: Selection, depth: number): Branch => {
    const totals = directories.totalsOf(selection.ids);
    const share = sizeOf(totals) / wholeBytes;
    const limit = Math.min(maxChildren, minChildren + Math.floor(share / minShare));
    const isSplit = share >= minShare && depth < maxDepth;
    const { parts = [], direct = [] } = isSplit ? split(directories, selection, limit) : {};
    const keys = new Ranking(limit);
    for (const directory of direct) rankings[directory] = keys;
    const branches = parts.map((part) => branchOf(part, depth + 1));
    return { prefix: selection.prefix, totals, limit, branches, keys };
  };
  const nodeOf = ({ prefix, totals, limit, branches, keys }: Branch, parent: string) => {
    const leaves = keys.ids().map((id) => ({
      ...namesOf(table.keys.textOf(id), prefix),
      ...{ isKey: true, ...table.totalsOf(id), children: [] },
    }));
    const nodes: PrefixUsage[] = branches.map((branch) => nodeOf(branch, prefix));
    const children = largestFirst([...nodes, ...leaves]).slice(0, limit);
    return { ...namesOf(prefix, parent), isKey: false, ...totals, children };
  };
  const tree = branchOf(root, 0);
  directories.eachKey((id, directory) => rankings[directory]?.add(id, table.storedBytesOf(id)));
  return nodeOf(tree, '');
}

function namesOf(prefix: string, parent: string) {
  const name = printableKey(prefix.slice(parent.length) || prefix);
  return { name, prefix: printableKey(prefix) };
}

/** Returns the largest next components, and the directories that have none. */
function split(directories: Directories, { prefix, ids }: Selection, limit: number) {
  const paths = directories.names;
  const names = new KeySet(ids.length, paths);
  const nameAt = new Int32Array(ids.length);
  const bytes = new Float64Array(ids.length);
  const direct: number[] = [];
  ids.forEach((id, at) => {
    const view = paths.viewOf(id);
    const start = paths.startOf(id) + prefix.length;
    const end = paths.endOf(id);
    let cut = start + 1;
    while (cut < end && view.getUint8(cut) !== slash) cut += 1;
    const name = cut < end ? names.addPart(id, start, cut + 1) : -1;
    nameAt[at] = name;
    if (name < 0) direct.push(id);
    else bytes[name] = (bytes[name] ?? 0) + directories.storedBytesOf(id);
  });
  const largest = new Ranking(limit);
  for (let name = 0; name < names.size; name += 1) largest.add(name, bytes[name] ?? 0);
  names.release();
  const kept = largest.ids();
  const parts = membersOf(kept, ids, nameAt).map((members, at) => ({
    prefix: prefix + names.textOf(kept[at] ?? 0),
    ids: members,
  }));
  return { parts, direct };
}

/** Returns the directories of each kept component. It counts first, so that no list has to grow. */
function membersOf(kept: readonly number[], ids: Uint32Array, nameAt: Int32Array): Uint32Array[] {
  const lists = new Map(kept.map((name) => [name, { count: 0, members: ids }]));
  nameAt.forEach((name) => {
    const list = lists.get(name);
    if (list !== undefined) list.count += 1;
  });
  if (lists.get(kept[0] ?? 0)?.count === ids.length) return [ids];
  for (const list of lists.values()) [list.members, list.count] = [new Uint32Array(list.count), 0];
  nameAt.forEach((name, at) => {
    const list = lists.get(name);
    if (list !== undefined) list.members[list.count++] = ids[at] ?? 0;
  });
  return [...lists.values()].map(({ members }) => members);
}

/** A prefix is replaced by its parts if this many of them hold most of it. */
const fewParts = 5;
const mostShare = 0.8;
const dominantShare = 0.5;
/** A prefix that holds nearly everything says nothing, so less of it has to be explained. */
const [nearlyAllShare, someShare] = [0.9, 0.1];

/** Returns the parts of a tree that explain it best: `/app/users/`, if `/app/` is nearly all. */
export function tellingParts(node: PrefixUsage, wholeBytes = sizeOf(node)): PrefixUsage[] {
  return node.children.flatMap((child) => {
    const largest = child.children.filter(({ isKey }) => !isKey).slice(0, fewParts);
    const largestBytes = largest.reduce((sum, part) => sum + sizeOf(part), 0);
    const isDominant = sizeOf(child) >= dominantShare * wholeBytes;
    const neededShare = sizeOf(child) >= nearlyAllShare * wholeBytes ? someShare : mostShare;
    const isExplained = isDominant && largestBytes >= neededShare * sizeOf(child);
    return isExplained ? tellingParts(child, wholeBytes) : [child];
  });
}

/** Splits a part until no prefix in it also selects the keys of these other prefixes, in latin1. */
export function apartFrom(others: readonly string[], part: PrefixUsage): PrefixUsage[] {
  const prefix = keyNamed(part.prefix);
  const within = part.isKey ? [] : others.filter((other) => other.startsWith(prefix));
  return within.length === 0 ? [part] : part.children.flatMap((child) => apartFrom(within, child));
}
