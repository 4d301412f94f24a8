import type { TestModule } from 'vitest/node';
import { startVitest } from 'vitest/node';
import { projectDirectory } from '../architecture/project-files.ts';
import { catcherOf, type Guard } from './guard.ts';
import { TakeOut } from './take-out-plugin.ts';
import { baselineDoubts, describeUncertainty, type Observed } from './verdict.ts';

/** The result for one guard. `doubt` is null if a test detected its removal. */
export interface Proof {
  readonly guard: Guard;
  readonly doubt: string | null;
}

export interface Proofs {
  /** Problems of the tests while every guard is in place. */
  readonly baseline: readonly string[];
  readonly restoreTestStatus: readonly Proof[];
}

const baselineOf = (seed: number | null) => (seed === null ? 'baseline' : `baseline ${seed}`);

/**
 * Runs each guard's test without that guard, and all of these tests on unchanged code. This is a
 * single vitest run with one project per guard.
 */
export async function proveGuards(guards: readonly Guard[]): Promise<Proofs> {
  const takeOuts = new Map(guards.map((guard) => [guard, new TakeOut(guard)]));
  const tests = [...new Set(guards.map((guard) => catcherOf(guard).test))];
  const vitest = await startVitest('test', [], {
    root: projectDirectory,
    config: false,
    watch: false,
    globalSetup: ['test/support/isolation.ts'],
    reporters: [{}],
    maxWorkers: 2,
    testNamePattern: new RegExp(tests.map(literally).join('|')),
    projects: [
      ...baselineProjects(guards),
      ...[...takeOuts].map(([guard, { plugin }]) => ({
        plugins: [plugin],
        test: projectOf(guard.id, [catcherOf(guard).file], seedOf(guard)),
      })),
    ],
  });
  const modules = vitest.state.getTestModules();
  await vitest.close();
  const inProject = (name: string) => modules.filter(({ project }) => project.name === name);
  const baseline = modules.filter(({ project }) => project.name.startsWith('baseline'));
  return {
    baseline: baselineDoubts(guards, observe(baseline)),
    restoreTestStatus: [...takeOuts].map(([guard, { isDone }]) => ({
      guard,
      doubt: describeUncertainty(guard, { ...observe(inProject(guard.id)), isTakenOut: isDone }),
    })),
  };
}

/** Returns one project for all tests, and one for each seed. */
function baselineProjects(guards: readonly Guard[]) {
  const seeds = new Set(guards.map(seedOf));
  return [...seeds].map((seed) => {
    const files = guards.filter((guard) => seedOf(guard) === seed).map(catcherOf);
    const name = baselineOf(seed);
    return { test: projectOf(name, [...new Set(files.map(({ file }) => file))], seed) };
  });
}

function projectOf(name: string, include: readonly string[], seed: number | null) {
  return {
    name,
    include: [...include],
    // A test that times out would count as a detection, so the limit only catches a hang.
    testTimeout: 300_000,
    // The input that exposes the missing guard may be among those that CI leaves out.
    env: { TEST_LONG: '1', ...(seed === null ? {} : { E2D_GUARD_SEED: String(seed) }) },
  };
}

/** A pattern that matches this text and nothing else. */
function literally(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}

function seedOf({ caughtBy }: Guard): number | null {
  return 'seed' in caughtBy ? caughtBy.seed : null;
}

function observe(modules: readonly TestModule[]): Omit<Observed, 'isTakenOut'> {
  const tests = modules.flatMap((module) => [...module.children.allTests()]);
  const named = (state: string) =>
    tests.filter((test) => test.result().state === state).map(({ fullName }) => fullName);
  return {
    broken: modules.flatMap((module) =>
      module.errors().map(({ message }) => `${module.relativeModuleId}: ${message}`),
    ),
    passed: named('passed'),
    failed: named('failed'),
  };
}
