import { type Chart, type ChartState, withDescendants } from '../../node/chart-model/chart.ts';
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
  /** It adds the details to one part of a chart whose own picture is an outline. */
  readonly isDetail?: boolean;
}

/** These states are drawn as one box, and get a picture of their own. */
const collapsed = new Set([
  'node.active.deciding',
  'member.active.etcd.restarting',
  'member.active.role.registering',
]);

/** These charts are too large for one screen. Their own picture is only an outline. */
const outlined = new Set(['member']);

/** Returns the pictures of a chart: its own, then those of its parts. */
export function subjectsOf(chart: Chart): readonly Subject[] {
  const states = withDescendants(chart.root);
  const parts = states.filter(({ id }) => collapsed.has(id));
  const opened = new Set(states.filter((state) => !parts.includes(state)).map(({ id }) => id));
  const state = activeStateOf(chart.root);
  const view = { scope: state.id, ...(parts.length === 0 ? {} : { opened, isBrief: true }) };
  const own = { name: chart.name, chart, state, description: chart.root.description ?? '', view };
  if (outlined.has(chart.name)) return [own, ...detailsOf(own)];
  const alongside = chart.root.states.filter(
    (one) => state !== chart.root && one !== state && one.states.length > 0,
  );
  return [
    own,
    ...parts.map((part) => subjectOf(part.key, chart, part)),
    ...alongside.map((part) => subjectOf(partName(chart.name, part), chart, part)),
  ];
}

function partName(parent: string, { key }: ChartState): string {
  return `${parent}-${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function subjectOf(name: string, chart: Chart, state: ChartState): Subject {
  return { name, chart, state, description: state.description ?? '', view: { scope: state.id } };
}

/** Returns a picture for each state that has children, which shows only one level. */
function detailsOf({ name, chart, state }: Subject): readonly Subject[] {
  return state.states
    .filter(({ states }) => states.length > 0)
    .flatMap((part) => {
      const view = { scope: part.id, opened: new Set<string>() };
      const detail = { ...subjectOf(partName(name, part), chart, part), view, isDetail: true };
      return [detail, ...detailsOf(detail)];
    });
}

/** Every child chart is `inactive` or `active`. Only the inside of `active` differs. */
function activeStateOf(root: ChartState): ChartState {
  const isChild = root.initial === `${root.id}.inactive`;
  const active = root.states.find(({ key, states }) => key === 'active' && states.length > 0);
  return isChild && active !== undefined ? active : root;
}
