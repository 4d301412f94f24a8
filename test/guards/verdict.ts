/** An error as Vitest reports it. */
export interface Failure {
  readonly name?: string;
  readonly message: string;
  readonly cause?: Failure;
}

/** The result of running some tests of one file. */
export interface TestRun {
  /** Errors outside any test: in the build, while loading, unhandled, or a hang. */
  readonly broken: readonly string[];
  /** The full names of the tests that passed. */
  readonly passed: readonly string[];
  readonly failures: readonly Failure[];
  /** The programming errors that were thrown, even if something caught them. */
  readonly crashes: readonly string[];
}

/** Whether an error's name and message show a programming error or an endless chart. */
export function isCrash(headline: string): boolean {
  // A SyntaxError at run time comes from parsing data. Code that does not parse never gets to run.
  return /^(Type|Reference|Range)Error\b|never settles|Infinite loop/.test(headline);
}

/** Returns why this run of the unchanged code cannot serve as the test's baseline, or null. */
export function baselineProblem(test: string, baseline: TestRun): string | null {
  const [error] = [...baseline.broken, ...baseline.failures.map(describeFailure)];
  if (error !== undefined) return `the test file fails on unchanged code: ${error}`;
  return baseline.passed.some((name) => name.includes(test)) ? null : 'no such test ran';
}

/** Returns why the run is not a detection, or null if an assertion failed and nothing crashed. */
export function detectionProblem(mutated: TestRun, baseline: TestRun): string | null {
  if (mutated.broken.length > 0) return `it cannot run: ${mutated.broken[0]}`;
  // Working code also throws such errors, for example when it tries to parse bad input.
  const crash = mutated.crashes.find((one) => !baseline.crashes.includes(one));
  if (crash !== undefined) return `it crashes: ${crash}`;
  const other = mutated.failures.find((failure) => !isAssertion(failure));
  if (other !== undefined) return `the failure is not an assertion: ${describeFailure(other)}`;
  return mutated.failures.length > 0 ? null : 'it survives: the test passes without the guard';
}

/** fast-check reports a failed assertion as the cause of its own error. */
function isAssertion({ name, cause }: Failure): boolean {
  return name === 'AssertionError' || (cause !== undefined && isAssertion(cause));
}

export function describeFailure({ name = 'Error', message }: Failure): string {
  return `${name}: ${message}`;
}
