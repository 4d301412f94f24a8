import { type Chart, type ChartState, withDescendants } from './chart.ts';
import type { View } from './picture.ts';

/** What one picture shows. */
export interface Subject {
  /** The value of `--chart`, and the name of the file in `visualizations/` without `.svg`. */
  readonly name: string;
  readonly chart: Chart;
  /** The state whose children are drawn. */
  readonly state: ChartState;
  readonly description: string;
  readonly view: View;
}

/** These states get a picture of their own, so that the supervisor fits on one screen. */
const collapsed = new Set(['node.active.deciding']);

/** Returns the pictures of a chart: its own, then one for each state that it shows collapsed. */
export function subjectsOf(chart: Chart): readonly Subject[] {
  const states = withDescendants(chart.root);
  const parts = states.filter(({ id }) => collapsed.has(id));
  const opened = new Set(states.filter((state) => !parts.includes(state)).map(({ id }) => id));
  const state = activeStateOf(chart.root);
  const view = parts.length === 0 ? { scope: state.id } : { opened };
  return [
    { name: chart.name, chart, state, description: chart.root.description ?? '', view },
    ...parts.map((part) => ({
      name: part.key,
      chart,
      state: part,
      description: part.description ?? '',
      view: { scope: part.id },
    })),
  ];
}

/** Every child chart is `inactive` or `active`. Only the inside of `active` differs. */
function activeStateOf(root: ChartState): ChartState {
  const isChild = root.initial === `${root.id}.inactive`;
  const active = root.states.find(({ key, states }) => key === 'active' && states.length > 0);
  return isChild && active !== undefined ? active : root;
}
