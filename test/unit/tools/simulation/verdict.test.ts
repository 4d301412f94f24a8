import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { knownRiskRows } from '../../../../src/tools/simulation/known-risks.ts';
import { judge } from '../../../../src/tools/simulation/verdict.ts';

test.each([
  [[], 'passed', []],
  [['liveness', 'S28', 'S28'], 'not-recovered', ['recovery', 'recovery']],
  [['S28', 'S1'], 'unsafe', ['recovery', 'safety']],
  [['replay'], 'unsafe', ['safety']],
] as const)('violations of %j next to known risks mean %s', (rules, verdict, kinds) => {
  const found = rules.map((rule) => ({ rule, sentence: rule, atMs: 0 }));
  expect(judge(found, ['node-gone', 'confirmed-loss'])).toMatchObject({
    verdict,
    violations: kinds.map((kind) => ({ kind })),
    knownRisks: ['confirmed-loss', 'node-gone'],
  });
});

test('each known risk is one row of the manual', () => {
  const read = (page: string) =>
    readFileSync(new URL(`../../../../docs/${page}.md`, import.meta.url), 'utf8');
  const [, defects = ''] = read('limits').split('## Known defects');
  const rows = (read('reference/known-risks') + defects).split('\n');
  const isOneRow = (start: string) => rows.filter((row) => row.includes(`| ${start}`)).length === 1;
  expect(Object.values(knownRiskRows).filter((start) => !isOneRow(start))).toEqual([]);
});
