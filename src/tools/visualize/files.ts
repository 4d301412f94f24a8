import type { AnyStateMachine } from 'xstate';
import type { Chart } from '../../node/chart-model/chart.ts';
import { readChart } from '../../node/chart-model/read-chart.ts';
import { renderChartPage, renderIndex, renderMermaidFile } from './pages.ts';
import { renderSvg } from './svg.ts';
import { subjectsOf } from './views.ts';

/** Generates the contents of `visualizations/`, keyed by file name. */
export async function generateFiles(
  machines: Readonly<Record<string, AnyStateMachine>>,
): Promise<ReadonlyMap<string, string>> {
  const charts = Object.entries(machines).map(([name, machine]) => readChart(name, machine));
  const files = await Promise.all(charts.map(filesOf));
  return new Map([['README.md', renderIndex(charts)], ...files.flat()]);
}

async function filesOf(chart: Chart): Promise<readonly (readonly [string, string])[]> {
  const pictures = subjectsOf(chart).map(
    async (subject) => [`${subject.name}.svg`, await renderSvg(subject)] as const,
  );
  return [
    [`${chart.name}.md`, renderChartPage(chart)],
    [`${chart.name}.mmd`, renderMermaidFile(chart)],
    ...(await Promise.all(pictures)),
  ];
}
