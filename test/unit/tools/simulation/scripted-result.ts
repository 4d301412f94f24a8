import type { Violation } from '../../../../src/tools/simulation/checkers/checker.ts';
import { Coverage } from '../../../../src/tools/simulation/coverage.ts';
import type { ScenarioResult } from '../../../../src/tools/simulation/run-scenario.ts';
import {
  type ClassifiedViolation,
  classify,
  judge,
} from '../../../../src/tools/simulation/verdict.ts';

/** A scenario result with defaults, overridden by `changes`. */
export function scriptedResult(changes: Partial<ScenarioResult> = {}): ScenarioResult {
  return {
    seed: 7,
    size: 3,
    traceHash: '0123456789abcdef',
    ...judge(changes.violations ?? [], []),
    faults: {},
    virtualMs: 300_000,
    steps: 100,
    acknowledged: 10,
    isWell: false,
    stands: [],
    outcome: 'healed',
    remedies: [],
    tail: [],
    coverage: new Coverage().data(),
    ...changes,
  };
}

export function violation(rule: Violation['rule'], sentence = 'broken'): ClassifiedViolation {
  return classify({ rule, sentence, atMs: 12_340 });
}
