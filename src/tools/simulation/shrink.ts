import { type AnyScenario, runAny } from './any-scenario.ts';
import type { ScenarioResult } from './run-scenario.ts';

export interface ShrinkResult<Scenario> {
  readonly scenario: Scenario;
  readonly result: ScenarioResult;
  /** The number of runs that shrinking took. */
  readonly runs: number;
}

interface ShrinkOptions<Scenario> {
  /** Called before each run with its number of faults. */
  readonly onRun?: (faultsLeft: number) => void;
  readonly run?: (scenario: Scenario) => Promise<ScenarioResult>;
}

/**
 * Removes faults while the same rule is violated, preferably of safety. It tries halves of the list
 * first, then smaller parts down to single faults, until no fault can be removed.
 */
export async function shrink<Scenario extends AnyScenario>(
  scenario: Scenario,
  failed: ScenarioResult,
  { onRun, run = runAny }: ShrinkOptions<Scenario> = {},
): Promise<ShrinkResult<Scenario>> {
  const { violations } = failed;
  const rule = (violations.find(({ kind }) => kind === 'safety') ?? violations[0])?.rule;
  let best = scenario;
  let result = failed;
  let runs = 0;
  let size = Math.ceil(best.faults.length / 2);
  while (size >= 1) {
    const before = best.faults.length;
    for (let from = 0; from < best.faults.length;) {
      const faults = best.faults.filter((_, index) => index < from || index >= from + size);
      runs += 1;
      onRun?.(faults.length);
      const attempt = await run({ ...best, faults });
      if (attempt.violations.some((violation) => violation.rule === rule)) {
        best = { ...best, faults };
        result = attempt;
      } else from += size;
    }
    const isStuck = best.faults.length === before;
    size = size > 1 ? Math.floor(size / 2) : isStuck ? 0 : 1;
  }
  return { scenario: best, result, runs };
}
