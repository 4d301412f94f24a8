import { charts } from '../../../machines/index.ts';
import type { Chart } from './chart.ts';
import { readChart } from './read-chart.ts';

let cached: readonly Chart[] | undefined;

/** Returns all of e2d's charts as plain data, the supervisor first. */
export function ownCharts(): readonly Chart[] {
  cached ??= Object.entries(charts).map(([name, machine]) => readChart(name, machine));
  return cached;
}
