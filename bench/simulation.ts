import { drawScenario, type Scenario } from '../src/tools/simulation/draw.ts';
import { runScenario } from '../src/tools/simulation/run-scenario.ts';
import { median } from './compare.ts';

/** Measures how much faster than real time a simulated cluster runs, with and without faults. */

/** Uses e2d's default timeouts instead of the short ones that the seed generates. */
function faultFreeScenario(seed: number, size: 1 | 3 | 5): Scenario {
  const { draft } = drawScenario(seed);
  const timeouts = { healthCheckTimeoutMs: 300_000, learnerTimeoutMs: 600_000 };
  return { seed, draft: { ...draft, ...timeouts, size }, faults: [] };
}

async function measureSpeedup(scenario: Scenario): Promise<number> {
  const startedAtMs = performance.now();
  const { virtualMs } = await runScenario(scenario);
  return virtualMs / (performance.now() - startedAtMs);
}

async function measure(name: string, scenarios: readonly Scenario[]): Promise<void> {
  const speedups: number[] = [];
  for (const scenario of scenarios) speedups.push(await measureSpeedup(scenario));
  const [min, max] = [Math.min(...speedups), Math.max(...speedups)].map(Math.round);
  console.log(`${name}: ${Math.round(median(speedups))} times real time (${min} to ${max})`);
}

const seeds = Array.from({ length: 20 }, (_, index) => index + 1);
// Warm up the JIT compiler.
for (const seed of seeds.slice(0, 10)) await runScenario(faultFreeScenario(seed, 5));
await measure(
  '5 nodes, no faults',
  seeds.map((seed) => faultFreeScenario(seed, 5)),
);
await measure(
  '3 nodes, no faults',
  seeds.map((seed) => faultFreeScenario(seed, 3)),
);
await measure(
  'random scenarios',
  seeds.map((seed) => drawScenario(seed)),
);
