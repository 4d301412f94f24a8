import { charts } from '../../machines/index.ts';
import { definitionHash } from '../visualize/definition-hash.ts';
import { readChart } from '../visualize/read-chart.ts';

/** Put in by `build.js`; not there when the sources run as they are. */
declare const chartHashOfBuild: string;

/** Returns the hash of the node's chart, by which an event log tells what decided. */
export function ownChartHash(): string {
  return typeof chartHashOfBuild === 'undefined'
    ? definitionHash(readChart('node', charts.node))
    : chartHashOfBuild;
}
