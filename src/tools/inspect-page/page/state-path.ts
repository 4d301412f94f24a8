// Parses state paths as e2d writes them: `active.running`, with parallel regions in parentheses.

/**
 * Returns the ids of all states in a state path, parents included, in the order of the path.
 * @param root the id of the chart
 * @param line a state path such as `active.running.(etcd.up.healthy quorum.held)`
 */
export function activeIds(root: string, line: string): readonly string[] {
  const ids = [root];
  let at = 0;
  const readChildren = (parent: string): void => {
    if (line[at] !== '(') {
      readState(parent);
      return;
    }
    at += 1;
    while (at < line.length && line[at] !== ')') {
      if (line[at] === ' ') at += 1;
      else readState(parent);
    }
    at += 1;
  };
  const readState = (parent: string): void => {
    const start = at;
    while (at < line.length && !'. ()'.includes(line.charAt(at))) at += 1;
    if (at === start) {
      at += 1;
      return;
    }
    const id = `${parent}.${line.slice(start, at)}`;
    ids.push(id);
    if (line[at] === '.') {
      at += 1;
      readChildren(id);
    }
  };
  if (line !== '') readChildren(root);
  return ids;
}

/** Returns the states that have no active child. */
export function leavesOf(ids: readonly string[]): readonly string[] {
  return ids.filter((id) => !ids.some((other) => other.startsWith(`${id}.`)));
}

/**
 * The id of the root statechart, which supervises the others. "Public" states are the stable names
 * in event logs. Their ids all start with this one.
 */
export const supervisor = 'node';

/** Returns the ids of the states, in all charts, that are active in a public state path. */
export type StatesIn = (line: string) => readonly string[];

/** A state that the table lacks, such as one of a newer release, keeps its public id. */
export function statesInCharts(table: Readonly<Record<string, readonly string[]>>): StatesIn {
  return (line) => [...new Set(activeIds(supervisor, line).flatMap((id) => table[id] ?? [id]))];
}

/** `node.active.running` becomes `active.running`, and `join.active.refused` `join.refused`. */
export function shortId(id: string): string {
  return id.replace(/^node\.|(?<=^[^.]+)\.active\b/, '');
}

export function parentOf(id: string): string {
  return id.slice(0, Math.max(0, id.lastIndexOf('.')));
}
