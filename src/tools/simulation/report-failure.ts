import type { AnyScenario } from './any-scenario.ts';
import { describeGroup } from './auto-scaling/plan.ts';
import type { ScenarioResult } from './run-scenario.ts';
import { describePlan } from './second-deployment/plan.ts';
import type { ShrinkResult } from './shrink.ts';

/**
 * Returns the report for a failed seed: the violated rules, the last transitions, and the command
 * that reproduces it.
 */
export function failureLines(result: ScenarioResult): readonly string[] {
  const { size, violations, tail } = result;
  return [
    `${titleOf(result)} (${size} nodes) fails:`,
    ...violations.map(
      ({ rule, sentence, atMs }) => `  ${rule} at ${(atMs / 1_000).toFixed(1)}s: ${sentence}`,
    ),
    ...remedyLines(result),
    'Last transitions:',
    ...tail.map((line) => `  ${line}`),
    `Reproduce it: npm run simulate -- ${flagsOf(result)}`,
  ];
}

export function titleOf({ seed, pair }: ScenarioResult): string {
  return pair ? `Pair ${pair.name}` : `Seed ${seed}`;
}

function flagsOf({ seed, pair, isBackup }: ScenarioResult): string {
  if (pair) return `--pairs ${pair.name} --seed ${seed}`;
  return `${isBackup ? '--backup ' : ''}--seed ${seed}`;
}

/** Returns the report for a shrunk scenario, with the entry that saves it. */
export function shrunkLines({
  scenario,
  result,
  runs,
}: ShrinkResult<AnyScenario>): readonly string[] {
  return [
    `Reduced to ${scenario.faults.length} faults that violate the same rule, in ${runs} runs:`,
    ...scenarioLines(scenario),
    ...failureLines(result).slice(1, -1),
    `Entry for test/simulation/${result.isBackup ? 'backup-only.test.ts' : 'corpus.json'}:`,
    JSON.stringify(result.isBackup ? scenario : { sentence: 'Say what went wrong.', scenario }),
  ];
}

export function remedyLines({ remedies }: ScenarioResult): readonly string[] {
  return remedies.length === 0 ? [] : ['Operator actions:', ...remedies.map((line) => `  ${line}`)];
}

/** Lists the faults of a scenario, and then its second deployment with the faults during that. */
export function scenarioLines(scenario: AnyScenario): readonly string[] {
  if ('backup' in scenario) return faultLines(scenario.faults);
  const { faults, second, group } = scenario;
  const later = second ? [describePlan(second), ...faultLines(second.faults)] : [];
  return [...faultLines(faults), ...(group ? describeGroup(group) : []), ...later];
}

/** Returns one line for each fault of a list. */
export function faultLines(faults: AnyScenario['faults']): readonly string[] {
  return faults.map(({ kind, atMs, forMs, machines, strength }) => {
    const at = `${(atMs / 1_000).toFixed(1)}s`.padStart(7);
    const duration = `${(forMs / 1_000).toFixed(1)}s`.padStart(6);
    const machineNames = machines.map((index) => `n${index + 1}`).join(', ');
    return `  ${at} for ${duration}  ${kind.padEnd(20)} ${strength.toFixed(2)}  ${machineNames}`;
  });
}
