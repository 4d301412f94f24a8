import {
  type Chart,
  type ChartState,
  type ChartTransition,
  shortId,
  withDescendants,
} from '../../node/chart-model/chart.ts';

/** All transitions of a chart as a Markdown table, in the order in which they are tried. */
export function renderTransitionTable(chart: Chart): string {
  const rows = withDescendants(chart.root).flatMap(({ transitions }) =>
    transitions.map((transition) => rowOf(chart, transition)),
  );
  return table(['State', 'Event', 'Guard', 'Target', 'Effects', 'Rule', 'Why'], rows);
}

/** Writes the states of a chart and their meanings as a Markdown table. */
export function renderStateTable(chart: Chart): string {
  const rows = withDescendants(chart.root).map((state) => [
    code([shortId(chart, state.id)]),
    state.kind,
    escapeCell(state.description ?? ''),
    code(state.tags),
    code(state.invokes.map(({ id }) => id)),
  ]);
  return table(['State', 'Kind', 'Meaning', 'Tags', 'Runs'], rows);
}

function rowOf(chart: Chart, transition: ChartTransition): readonly string[] {
  const { source, trigger, guard, targets, rules, description, reenter } = transition;
  const where = code(targets.map((target) => shortId(chart, target)));
  return [
    code([shortId(chart, source)]),
    code([trigger]),
    guard === null ? '' : code([guard]),
    targets.length === 0 ? 'stays' : reenter ? `${where} (re-enters)` : where,
    effectsOf(chart, transition),
    rules.join(', '),
    escapeCell(description ?? ''),
  ];
}

/** Lists a transition's actions, then the entry actions and actors of the states that it enters. */
function effectsOf(chart: Chart, transition: ChartTransition): string {
  const entered = transition.targets.flatMap((target) => enteredBy(chart, transition, target));
  const actions = [...transition.actions, ...entered.flatMap(({ entry }) => entry)];
  const runs = entered.flatMap(({ invokes }) => invokes.map(({ id }) => id));
  return [
    ...(actions.length === 0 ? [] : [code(actions)]),
    ...(runs.length === 0 ? [] : [`runs ${code(runs)}`]),
  ].join('; ');
}

/**
 * Returns the states that a transition enters, by XState's rules: those below the common ancestor
 * of source and target, down to the target, plus the states entered with them. A transition to the
 * source or one of its descendants does not exit the source, unless `reenter` is set.
 */
function enteredBy(
  chart: Chart,
  { source, reenter }: ChartTransition,
  target: string,
): readonly ChartState[] {
  const isInward = isWithin(target, source) && !reenter;
  const staysActive = (id: string): boolean =>
    isInward ? isWithin(source, id) : [source, target].every((end) => end.startsWith(`${id}.`));
  const path = withDescendants(chart.root).filter(({ id }) => isWithin(target, id));
  const ancestors = path.filter(({ id }) => id !== target && !staysActive(id));
  return [
    ...ancestors.flatMap((state) => [state, ...otherRegions(state, path).flatMap(withEntered)]),
    ...path
      .filter(({ id }) => id === target)
      .flatMap(withEntered)
      .filter(({ id }) => !staysActive(id)),
  ];
}

function isWithin(id: string, state: string): boolean {
  return id === state || id.startsWith(`${state}.`);
}

/** Returns a parallel state's regions that are not on the path, because they are entered too. */
function otherRegions(
  { kind, states }: ChartState,
  path: readonly ChartState[],
): readonly ChartState[] {
  return kind === 'parallel' ? states.filter((state) => !path.includes(state)) : [];
}

function withEntered(state: ChartState): readonly ChartState[] {
  const inner = state.states.filter(({ id }) => state.kind === 'parallel' || id === state.initial);
  return [state, ...inner.flatMap(withEntered)];
}

/** Builds a Markdown table from cells that are already Markdown. */
function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  return [line(header), line(header.map(() => '---')), ...rows.map(line), ''].join('\n');
}

function code(words: readonly string[]): string {
  return words.map((word) => `\`${escapeCell(word)}\``).join(', ');
}

function escapeCell(text: string): string {
  return text.replaceAll('|', '\\|');
}
