import type { Violation } from './checkers/checker.ts';
import type { KnownRisk } from './known-risks.ts';

export interface ClassifiedViolation extends Violation {
  readonly kind: 'safety' | 'recovery';
}

export interface Judgement {
  /** `unsafe` if any violation is one of safety. Known risks never change the verdict. */
  readonly verdict: 'passed' | 'unsafe' | 'not-recovered';
  readonly violations: readonly ClassifiedViolation[];
  /** The known risks whose bad outcome occurred, sorted by name. */
  readonly knownRisks: readonly KnownRisk[];
}

/** Every rule is one of safety, except the two that demand progress. */
export function classify(violation: Violation): ClassifiedViolation {
  const isOfRecovery = violation.rule === 'liveness' || violation.rule === 'S28';
  return { ...violation, kind: isOfRecovery ? 'recovery' : 'safety' };
}

/** Sums up a run. Checkers judge the world more than once, so they may find a problem twice. */
export function judge(found: readonly Violation[], risks: Iterable<KnownRisk>): Judgement {
  const violations = found
    .filter(({ sentence }, at) => found.findIndex((one) => one.sentence === sentence) === at)
    .map(classify);
  const failure = violations.some(({ kind }) => kind === 'safety') ? 'unsafe' : 'not-recovered';
  const verdict = violations.length === 0 ? 'passed' : failure;
  return { verdict, violations, knownRisks: [...risks].sort() };
}
