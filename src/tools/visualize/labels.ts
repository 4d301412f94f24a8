import type { LifecyclePath } from '../../../machines/lifecycle/decision.ts';
import type { ChartState, ChartTransition } from '../../node/chart-model/chart.ts';

/** When the supervisor chooses each path, by the guard of its transition. */
const pathChoices: ReadonlyMap<string, string> = new Map([
  ['isAdmitted', 'already added as learner'],
  ...Object.entries({
    'restart-existing': 'has its data',
    'register-address': 'has data, new address',
    join: 'new to a running cluster',
    'remove-dead-then-rejoin': 'member lost its data',
    'bootstrap-new': 'no cluster, no backup',
    'restore-from-snapshot': 'cluster lost, or rollback',
  } satisfies Record<LifecyclePath, string>).map(
    ([path, text]) => [`decidedTo(${path})`, text] as const,
  ),
]);

/** Returns the plain words for a guard that chooses a path, or undefined for any other guard. */
export function pathChoiceText(guard: string | null): string | undefined {
  return pathChoices.get(guard ?? '');
}

/** Like `arrowText`, but with plain words for the choice of a path. */
export function pictureText(transition: ChartTransition): string {
  const choice = pathChoiceText(transition.guard);
  return arrowText(
    choice === undefined ? transition : { ...transition, trigger: choice, guard: null },
  );
}

/** Returns an arrow's label, `event [guard] (S11)`. A guarded `always` shows no event. */
export function arrowText({ kind, trigger, guard, rules }: ChartTransition): string {
  const parts = [
    ...(kind === 'always' && guard !== null ? [] : [trigger]),
    ...(guard === null ? [] : [`[${guard}]`]),
    ...(rules.length === 0 ? [] : [`(${rules.join(', ')})`]),
  ];
  return parts.join(' ');
}

/** Returns a transition's full label: `event [guard] (S11) / action, action`. */
export function transitionText(transition: ChartTransition): string {
  const actions = transition.actions.length === 0 ? '' : ` / ${transition.actions.join(', ')}`;
  return `${arrowText(transition)}${actions}`;
}

/** Returns the lines in a state's box: entry actions, invoked actors and exit actions. */
export function bodyLines(state: ChartState): readonly string[] {
  return [
    ...state.entry.map((action) => `entry / ${action}`),
    ...state.invokes.map(({ id }) => `do / ${id}`),
    ...state.exit.map((action) => `exit / ${action}`),
  ];
}

/** Returns the transitions that have no target, and so do not leave the state. */
export function internalTransitions(state: ChartState): readonly ChartTransition[] {
  return state.transitions.filter(({ targets }) => targets.length === 0);
}

/** Wraps text at spaces to at most `columns`. A longer word is not broken. */
export function wrapped(text: string, columns: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= columns) {
      lines[lines.length - 1] = `${last} ${word}`;
    } else {
      lines.push(word);
    }
  }
  return lines;
}
