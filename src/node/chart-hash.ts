import { definitionHash } from '../visualize/definition-hash.ts';
import { ownCharts } from '../visualize/own-charts.ts';

/** Put in by `build.js`; not there when the sources run as they are. */
declare const chartHashOfBuild: string;

let hash = typeof chartHashOfBuild === 'undefined' ? undefined : chartHashOfBuild;

/** Returns one hash of all charts. Event logs and `e2d inspect` identify the charts by it. */
export function ownChartHash(): string {
  hash ??= definitionHash(ownCharts());
  return hash;
}
