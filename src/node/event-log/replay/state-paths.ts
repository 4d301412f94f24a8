import { currentId } from '../../../../machines/renamed-states.ts';
import { statesNamed } from '../../../../machines/state-names.ts';
import { leavesOf } from '../../../../machines/state-path.ts';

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

/**
 * Describes a change between two public states (the stable names in status and logs) with the
 * charts' own state names.
 */
export function changeOf(before: string | null, after: string): StateChange {
  const { exited, entered } = changedStates(before, after);
  return { from: joined(exited), to: joined(entered) };
}

/** Lists the innermost states of a public state under the charts' own names. */
export function chartPath(state: string): string {
  return changeOf(null, state).to;
}

/** Returns the ids of the innermost states that were exited and entered between public states. */
export function changedStates(before: string | null, after: string) {
  const old = leavesOf(before ?? '');
  const now = leavesOf(after);
  const exited = old.filter((leaf) => !now.includes(leaf)).map(idsOf);
  const entered = now.filter((leaf) => !old.includes(leaf)).map(idsOf);
  // Two charts can share a public name. It then means the one that is known to have moved.
  const moved = [...exited, ...entered].flatMap((ids) => (ids.length === 1 ? chartOf(ids[0]) : []));
  const choose = (ids: StateIds) => ids.find((id) => moved.includes(chartOf(id))) ?? ids[0];
  return { exited: exited.map(choose), entered: entered.map(choose) };
}

type StateIds = readonly [string, ...string[]];

/** A name that no child chart has belongs to the supervisor, or to an older release. */
function idsOf(publicName: string): StateIds {
  const [first, ...others] = statesNamed(publicName).filter((id) => chartOf(id) !== 'node');
  return [first ?? currentId(`node.${publicName}`), ...others];
}

function chartOf(id: string): string {
  return id.split('.', 1).join();
}

/** Shortens a state id to a form that `e2d explain` accepts, such as `defrag.full`. */
export function shortStateId(id: string): string {
  return id.replace('.active.', '.').replace(/^node\./, '');
}

function joined(ids: readonly string[]): string {
  const shortIds = ids.map(shortStateId);
  if (shortIds.length < 2) return shortIds.join('');
  const shared = sharedParents(shortIds);
  const inner = shortIds.map((leaf) => leaf.slice(shared.length)).join(' ');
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
