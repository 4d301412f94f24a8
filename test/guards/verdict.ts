import { catcherOf, type Guard } from './guard.ts';

/** The test results of one run. */
export interface Observed {
  /** Whether the guard's file was loaded, and the guard therefore removed. */
  readonly isTakenOut: boolean;
  /** Files that failed to load or failed outside a test, with their errors. */
  readonly broken: readonly string[];
  /** Full names of tests. */
  readonly passed: readonly string[];
  readonly failed: readonly string[];
}

/** Returns why the run did not detect the removal of the guard, or null if it did. */
export function describeUncertainty(guard: Guard, without: Observed): string | null {
  const { file, test } = catcherOf(guard);
  const named = (names: readonly string[]) => names.filter((name) => name.includes(test));
  if (without.broken.length > 0) {
    return (
      'the tests cannot run without this guard, which proves nothing: ' +
      `${without.broken.join('; ')}`
    );
  }
  if (!without.isTakenOut) return `${file} does not load ${guard.file}`;
  if (named(without.failed).length > 0) return null;
  return named(without.passed).length > 0
    ? `no test detects its removal: "${test}" in ${file} passes without it`
    : `${file} has no test "${test}"`;
}

/** Returns the problems of the guards' tests on unchanged code. */
export function baselineDoubts(
  guards: readonly Guard[],
  { broken, passed, failed }: Omit<Observed, 'isTakenOut'>,
): readonly string[] {
  const unseen = guards
    .map(catcherOf)
    .filter(({ test }) => !passed.some((name) => name.includes(test)))
    .map(({ file, test }) => `"${test}" in ${file} is missing or does not pass`);
  return [
    ...broken,
    ...failed.map((name) => `"${name}" fails with all guards in place`),
    ...new Set(unseen),
  ];
}
