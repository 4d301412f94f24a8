/**
 * Measures how a flood from a sender without the gossip key affects a gossip pool: round trips,
 * packet loss and event loop delay.
 */
import { type Flood, FloodedPool, type PoolHealth } from '../test/support/flooded-pool.ts';
import { median, parseRuns } from './compare.ts';

const runs = parseRuns(process.argv, 3);
const watchMs = 8_000;
const kinds: readonly Flood[] = ['none', 'packets', 'largePackets', 'streams'];
const results: Record<Flood, PoolHealth[]> = {
  none: [],
  packets: [],
  largePackets: [],
  streams: [],
};

for (let run = 0; run < runs; run += 1) {
  for (const kind of kinds) {
    const pool = new FloodedPool();
    try {
      await pool.start();
      const health = await pool.watch(kind, watchMs);
      results[kind].push(health);
      console.error(`run ${run + 1} of ${runs}, ${kind}: ${JSON.stringify(health)}`);
    } finally {
      await pool.stop();
    }
  }
}

const metrics: readonly [string, (health: PoolHealth) => number][] = [
  ['pings answered within 500 ms, %', ({ answeredShare }) => answeredShare * 100],
  ['round trip, median, ms', ({ roundTripP50Ms }) => roundTripP50Ms],
  ['round trip, p99, ms', ({ roundTripP99Ms }) => roundTripP99Ms],
  ['event loop delay, p99, ms', ({ loopDelayP99Ms }) => loopDelayP99Ms],
  ['live members suspected', ({ accused }) => accused.length],
  ['flood messages a second', ({ flooded }) => flooded / (watchMs / 1_000)],
];
console.log('| measure | no flood | packets | large packets | streams |');
console.log('| --- | --- | --- | --- | --- |');
for (const [measure, readMetric] of metrics) {
  const [none = 0, ...flooded] = kinds.map((kind) => median(results[kind].map(readMetric)));
  const ratio = (value: number) => (none === 0 ? '' : ` (${(value / none).toFixed(2)})`);
  const cells = flooded.map((value) => `${value.toFixed(2)}${ratio(value)}`);
  console.log(`| ${measure} | ${[none.toFixed(2), ...cells].join(' | ')} |`);
}
