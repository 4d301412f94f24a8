import { leavesOf } from '../../../machines/state-path.ts';

/** Returns the ids of all active states and their parents, such as `node.active.running`. */
export function activeStates(chart: string, path: string): ReadonlySet<string> {
  const ids = new Set([chart]);
  for (const leaf of leavesOf(path)) {
    const keys = leaf.split('.');
    for (let depth = 1; depth <= keys.length; depth += 1) {
      ids.add([chart, ...keys.slice(0, depth)].join('.'));
    }
  }
  return ids;
}

export interface StateChange {
  /** The states that were exited. Empty at the start of a run. */
  readonly from: string;
  /** The states that were entered. Empty if the state did not change. */
  readonly to: string;
}

/** Returns the exited and entered states, without common parents and unchanged regions. */
export function changeOf(before: string | null, after: string): StateChange {
  const old = before === null ? [] : leavesOf(before);
  const now = leavesOf(after);
  const shared = before === null ? '' : sharedParents([...old, ...now]);
  return {
    from: joined(
      old.filter((leaf) => !now.includes(leaf)),
      shared,
    ),
    to: joined(
      now.filter((leaf) => !old.includes(leaf)),
      shared,
    ),
  };
}

function joined(leaves: readonly string[], above: string): string {
  const bare = leaves.map((leaf) => leaf.slice(above.length));
  if (bare.length < 2) return bare.join('');
  const shared = sharedParents(bare);
  const inner = bare.map((leaf) => leaf.slice(shared.length)).join(' ');
  return shared === '' ? inner : `${shared}(${inner})`;
}

/** Returns the common parent path with a trailing dot, such as `active.running.`. */
function sharedParents(leaves: readonly string[]): string {
  const [first = '', ...others] = leaves;
  const parents = first.split('.').slice(0, -1);
  while (parents.length > 0) {
    const prefix = `${parents.join('.')}.`;
    if (others.every((leaf) => leaf.startsWith(prefix))) return prefix;
    parents.pop();
  }
  return '';
}
