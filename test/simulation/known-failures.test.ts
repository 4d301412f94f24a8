import { expect, test } from 'vitest';
import { runScenario } from '../../src/simulation/run-scenario.ts';
import { readKnownFailures } from './corpus.ts';

const failures = readKnownFailures().map((failure) => [failure.sentence, failure] as const);

test.each(failures)('still fails: %s', async (_, { scenario, violations, remedy }) => {
  const result = await runScenario(scenario);
  expect(
    result.violations.map(({ rule, sentence }) => `${rule} ${sentence}`),
    'If you fixed this bug, move its scenario to corpus.json.',
  ).toEqual(violations.map((violation) => expect.stringMatching(violation)));
  expect(result.remedies).toContainEqual(expect.stringMatching(remedy));
});
