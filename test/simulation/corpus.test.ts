import { expect, test } from 'vitest';
import { memoize } from '../../machines/plain-data.ts';
import { drawScenario } from '../../src/tools/simulation/draw.ts';
import { failureLines } from '../../src/tools/simulation/report-failure.ts';
import { runScenario, type ScenarioResult } from '../../src/tools/simulation/run-scenario.ts';
import { readCorpus } from './corpus.ts';
import { coverageGaps } from './coverage-gaps.ts';

// These tests share a file, so that each scenario runs once and V8 warms up once.
const resultOf = memoize(runScenario);

/** These inject faults or take transitions that the first 30 seeds miss. */
const coverageSeeds = [34, 37, 42, 44, 45, 55, 57, 73];
const seeds = [...Array.from({ length: 30 }, (_, at) => at + 1), ...coverageSeeds].map(
  (seed) => [seed, drawScenario(seed)] as const,
);
const corpus = readCorpus().map((one) => [one.sentence, one.scenario, one.knownRisk] as const);

test.each(corpus)('never again: %s', async (_, scenario, knownRisk) => {
  const { violations, knownRisks } = await resultOf(scenario);
  expect(violations).toEqual([]);
  if (knownRisk !== undefined) expect(knownRisks).toContain(knownRisk);
});

test.each(seeds)('seed %i holds', async (_, scenario) => {
  const result = await resultOf(scenario);
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
  expect(result.virtualMs).toBeGreaterThanOrEqual(300_000);
});

test('a seed repeats its own trace, with or without a backup store', async () => {
  const hashes = new Set<string>();
  for (const hasStore of [true, false]) {
    const [, scenario] =
      seeds.find(
        ([, { draft }]) =>
          draft.size === 3 && (hasStore ? draft.snapshots?.changes : !draft.snapshots),
      ) ?? [];
    if (scenario === undefined) throw new Error('no seed has these settings');
    const { traceHash } = await resultOf(scenario);
    expect((await runScenario(drawScenario(scenario.seed))).traceHash).toBe(traceHash);
    hashes.add(traceHash);
  }
  expect(hashes.size).toBe(2);
});

test('every fault is injected, and every state and transition is reached', async () => {
  const results: ScenarioResult[] = [];
  for (const [, scenario] of [...seeds, ...corpus]) results.push(await resultOf(scenario));
  const { notSimulatedShare, ...gaps } = coverageGaps(results);
  expect(gaps, 'See "Coverage" in docs/development/simulation.md.').toEqual({
    faults: [],
    states: [],
    transitions: [],
  });
  expect(notSimulatedShare).toBeLessThan(0.5);
});
