import type { AnyStateMachine, AnyStateNode } from 'xstate';

/**
 * Throws if a chart names a guard or an action that it lacks. XState ignores an unknown action, and
 * notices an unknown guard only when it evaluates it.
 */
export function checkChartNames(charts: Readonly<Record<string, AnyStateMachine>>): void {
  for (const [chart, { root, implementations }] of Object.entries(charts)) {
    const states = statesOf(root);
    const transitions = states.flatMap((state) =>
      [...state.transitions.values(), state.always ?? []].flat(),
    );
    const guard = namesOf(transitions.map((one) => one.guard)).find(
      (name) => !(name in implementations.guards),
    );
    if (guard !== undefined) throw new Error(`the chart ${chart} has no guard ${guard}`);
    const action = namesOf([
      states.map(({ entry, exit }) => [entry, exit]),
      transitions.map(({ actions }) => actions),
    ]).find((name) => !(name in implementations.actions || name.startsWith('send ')));
    if (action !== undefined) throw new Error(`the chart ${chart} has no action ${action}`);
  }
}

function statesOf(state: AnyStateNode): readonly AnyStateNode[] {
  return [state, ...Object.values(state.states).flatMap(statesOf)];
}

function namesOf(used: unknown): readonly string[] {
  if (typeof used === 'string') return [used];
  if (Array.isArray(used)) return used.flatMap(namesOf);
  // `and`, `or` and `not` are functions that list their operands.
  if (typeof used === 'function') return namesOf(Reflect.get(used, 'guards'));
  return typeof used === 'object' && used !== null ? namesOf(Reflect.get(used, 'type')) : [];
}
