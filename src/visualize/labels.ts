import type { ChartState, ChartTransition } from './chart.ts';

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
    ...state.invokes.map(({ src }) => `do / ${src}`),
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
