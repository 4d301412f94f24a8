import { definitionHash } from './chart-model/definition-hash.ts';
import { ownCharts } from './chart-model/own-charts.ts';

/** Injected by `build.js`. It is undefined when running from source. */
declare const chartHashOfBuild: string;

let hash = typeof chartHashOfBuild === 'undefined' ? undefined : chartHashOfBuild;

/** Returns one hash of all charts. Event logs and `e2d inspect` identify the charts by it. */
export function ownChartHash(): string {
  hash ??= definitionHash(ownCharts());
  return hash;
}
