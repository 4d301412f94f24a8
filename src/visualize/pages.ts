import { type Chart, withDescendants } from './chart.ts';
import { palettes } from './colours.ts';
import { definitionHash } from './definition-hash.ts';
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
    `# The ${chart.name} chart in tables\n`,
    `${chart.root.description ?? ''} ${sizeOf(chart)} Definition hash: \`${hash}\`.\n`,
    `[Picture](README.md#${chart.name}).\n`,
    '## States\n',
    renderStateTable(chart),
    '## Transitions\n',
    ABOUT_TRANSITIONS,
    renderTransitionTable(chart),
  ].join('\n');
}

const ABOUT_TRANSITIONS = `Every transition, those without an event (\`always\`), after a time (\`after\`) and at the end of a
task (\`done\`, \`error\`) included. Where several of one state take the same event, the first whose
guard holds is taken. The effects are what it notes down, and then what runs because of it.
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
  return ['| Chart | Job | Size |', '| --- | --- | --- |', ...rows, ''].join('\n');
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

const INTRODUCTION = `These pages are made from the statecharts that e2d runs: \`npm run visualize\` writes them, and
\`npm test\` fails when they differ from the charts. Rules in brackets, such as (S11), are those of
[docs/safety.md](../docs/safety.md).

\`node\` is the supervisor, and starts and stops all other charts. Each of those is \`inactive\` or
\`active\`, and its picture shows the inside of \`active\`. The tables list every transition.
`;

const LEGEND = `## Legend

${Object.values(palettes)
  .map(({ colour, meaning }) => `- ${colour} box: ${meaning}`)
  .join('\n')}
- red arrow: something failed; dashed amber arrow: after a time
- dashed grey box: any state of the box around it, or a state outside the picture
- yellow box: active, where a picture shows one moment
- rest the pointer on a box or an arrow, in the SVG itself, to read what it means
`;
