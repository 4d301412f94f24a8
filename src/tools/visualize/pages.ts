import { type Chart, withDescendants } from '../../node/chart-model/chart.ts';
import { definitionHash } from '../../node/chart-model/definition-hash.ts';
import { palettes } from './colours.ts';
import { renderMermaid } from './mermaid.ts';
import { renderStateTable, renderTransitionTable } from './table.ts';
import { subjectsOf } from './views.ts';

const GENERATED =
  '<!-- Written by `npm run visualize` from the charts in machines/. Do not edit. -->';

/** Renders a chart's page, with its states and transitions. */
export function renderChartPage(chart: Chart): string {
  const hash = definitionHash(chart);
  return [
    GENERATED,
    `# The ${chart.name} chart: states and transitions\n`,
    `${chart.root.description ?? ''} ${sizeOf(chart)} Definition hash: \`${hash}\`.\n`,
    `[Diagram](README.md#${chart.name}).\n`,
    '## States\n',
    renderStateTable(chart),
    '## Transitions\n',
    ABOUT_TRANSITIONS,
    renderTransitionTable(chart),
  ].join('\n');
}

const ABOUT_TRANSITIONS = `The table includes transitions without an event
(\`always\`), on a timer (\`after\`), and on the
result of an effect (\`done\`, \`error\`). If a state has several transitions for one event, the
first whose guard passes is taken. "Effects" lists the actions, then the actors that start.
`;

export function renderMermaidFile(chart: Chart): string {
  const diagram = renderMermaid(chart, { scope: subjectsOf(chart)[0]?.state.id ?? chart.root.id });
  return `%% ${chart.name}, definition ${definitionHash(chart)}\n${diagram}`;
}

/** Renders the index page of `visualizations/`, with every picture and its description. */
export function renderIndex(charts: readonly Chart[]): string {
  return [
    GENERATED,
    '# The charts\n',
    INTRODUCTION,
    contentsOf(charts),
    ...charts.map(sectionOf),
    LEGEND,
  ].join('\n');
}

function contentsOf(charts: readonly Chart[]): string {
  const rows = charts.map(
    (chart) => `| [${chart.name}](#${chart.name}) | ${chart.root.description} | ${sizeOf(chart)} |`,
  );
  return ['| Chart | Purpose | Size |', '| --- | --- | --- |', ...rows, ''].join('\n');
}

function sectionOf(chart: Chart): string {
  const pictures = subjectsOf(chart).map(
    ({ name, description }) =>
      `## ${name}\n\n${description}\n\n[![The ${name} chart](${name}.svg)](${name}.svg)\n`,
  );
  const { name } = chart;
  const links = `[States](${name}.md#states) · [Transitions](${name}.md#transitions) · [Mermaid](${name}.mmd)\n`;
  return [...pictures, links].join('\n');
}

function sizeOf(chart: Chart): string {
  const states = withDescendants(chart.root).slice(1);
  const transitions = [chart.root, ...states].flatMap((state) => state.transitions);
  return `${states.length} states, ${transitions.length} transitions.`;
}

const INTRODUCTION = `These pages are generated from e2d's statecharts by
\`npm run visualize\`, and \`npm test\` fails if
they are out of date. IDs such as (S11) refer to the safety rules in
[docs/safety.md](../docs/safety.md).

\`node\` is the supervisor, and starts and stops all other charts. Each of those is \`inactive\` or
\`active\`, and its diagram shows the states inside \`active\`. The tables list every transition.
`;

const LEGEND = `## Legend

${Object.values(palettes)
  .map(({ colour, meaning }) => `- ${colour} box: ${meaning}`)
  .join('\n')}
- red arrow: error; dashed amber arrow: timer
- dashed grey box: any state of the enclosing box, or a state outside the diagram
- yellow box: active state, in diagrams from \`e2d inspect\` and \`e2d replay\`

Open an SVG file and hover over a box or an arrow to see its description.
`;
