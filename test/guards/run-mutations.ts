import { compileErrors } from './compile-errors.ts';
import type { Guard } from './guard.ts';
import { TestRunner } from './test-runner.ts';
import { baselineProblem, detectionProblem, type TestRun } from './verdict.ts';

export interface MutationResult {
  readonly guard: Guard;
  /** Null if an assertion detected the mutation. */
  readonly problem: string | null;
  /** The message with which the test failed. */
  readonly failure?: string | undefined;
}

/** Runs the guards' tests on unchanged code, and then each test without its guard. */
export async function* runMutations(guards: readonly Guard[]): AsyncGenerator<MutationResult> {
  const runner = await TestRunner.start();
  try {
    for (const file of new Set(guards.map(({ caughtBy }) => caughtBy.file))) {
      const group = guards.filter(({ caughtBy }) => caughtBy.file === file);
      const names = group.map(({ caughtBy }) => caughtBy.test);
      const baseline = await runner.run(file, names, null);
      for (const guard of group) yield await runMutation(runner, guard, baseline);
    }
  } finally {
    await runner.close();
  }
}

async function runMutation(
  runner: TestRunner,
  guard: Guard,
  baseline: TestRun,
): Promise<MutationResult> {
  const { file, test } = guard.caughtBy;
  const [error] = compileErrors(guard);
  if (error !== undefined) return { guard, problem: `it does not compile: ${error}` };
  const problem = baselineProblem(test, baseline);
  if (problem !== null) return { guard, problem };
  const run = await runner.run(file, [test], guard);
  return { guard, problem: detectionProblem(run, baseline), failure: run.failures[0]?.message };
}
