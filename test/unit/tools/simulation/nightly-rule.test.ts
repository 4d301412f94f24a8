import { expect, test } from 'vitest';
import { CampaignSummary } from '../../../../src/cli/commands/campaign-summary.ts';
import type { ScenarioResult } from '../../../../src/tools/simulation/run-scenario.ts';
import { judge } from '../../../candidate/run-step.ts';
import { steps } from '../../../candidate/steps.ts';
import { scriptedResult } from './scripted-result.ts';

/** The other runs of the 100 pass. */
function summaryOf(results: readonly Partial<ScenarioResult>[], unit: 'seed' | 'pair' = 'seed') {
  const summary = new CampaignSummary(unit);
  for (let seed = 0; seed < 100; seed += 1) summary.add(scriptedResult({ seed, ...results[seed] }));
  return summary;
}

const unsafe = { verdict: 'unsafe' } as const;
const stuck = { verdict: 'not-recovered' } as const;
const risky = { knownRisks: ['majority-lost'] } as const;

test('a summary counts safety violations, failures to recover and known risks separately', () => {
  const summary = summaryOf([unsafe, stuck, stuck, risky, risky]);
  expect(summary.json()).toMatchObject({
    failed: 3,
    verdicts: { passed: 97, unsafe: 1, 'not-recovered': 2 },
    knownRisks: { 'majority-lost': 2 },
  });
  expect(summary.text(1)).toMatch(/^majority-lost +2$/m);
});

test.each([
  ['seeds', 'seed'],
  ['backup-seeds', 'seed'],
  ['pairs', 'pair'],
] as const)('the step %s allows 2 failures to recover in 100, and nothing unsafe', (name, unit) => {
  const step = steps.find((one) => one.name === name)!;
  const outcomeOf = (code: number, ...results: Partial<ScenarioResult>[]) =>
    judge(step, code, summaryOf(results, unit).text(1)).outcome;
  expect(outcomeOf(0, risky, risky, risky)).toBe('passed');
  expect(outcomeOf(1, stuck, stuck)).toBe('passed');
  expect(outcomeOf(1, stuck, stuck, stuck)).toBe('failed');
  expect(outcomeOf(1, unsafe)).toBe('failed');
  expect(outcomeOf(130)).toBe('failed');
  expect(judge(step, 1, 'Seed 7 crashed').outcome).toBe('failed');
});
