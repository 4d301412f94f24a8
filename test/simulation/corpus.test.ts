import { expect, test } from 'vitest';
import { runScenario } from '../../src/simulation/run-scenario.ts';
import { readCorpus } from './corpus.ts';

const corpus = readCorpus().map(({ sentence, scenario }) => [sentence, scenario] as const);

test.each(corpus)('never again: %s', async (_, scenario) => {
  const { violations } = await runScenario(scenario);
  expect(violations).toEqual([]);
});
