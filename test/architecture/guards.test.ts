import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { rules } from '../../machines/rules.ts';
import { compileErrors } from '../guards/compile-errors.ts';
import { eachCatcher, type Guard, inCorpus } from '../guards/guard.ts';
import { guards, rulesWithoutGuards } from '../guards/guards.ts';
import { projectDirectory, readProjectFile } from './project-files.ts';

/** Checks whether the text has this name, or a title and the strings that fill it to this name. */
function containsTest(text: string, name: string): boolean {
  if (text.includes(name)) return true;
  const titles = [...text.matchAll(/'([^'\n]*%[sdij][^'\n]*)'/g)].map(([, title = '']) => title);
  return titles.some((title) => {
    const parts = title.split(/%[sdij]/).map((part) => part.replaceAll(/[^\w\s]/g, '\\$&'));
    const values = new RegExp(`^${parts.join('(.+)')}$`).exec(name)?.slice(1);
    return values?.every((value) => text.includes(value));
  });
}

/** Returns the problems of a guard entry that can be found without running tests. */
function problemsOf(guard: Guard): readonly string[] {
  const { id, rule } = guard;
  const { file, test: name } = guard.caughtBy;
  if (!existsSync(projectDirectory + file)) return [`${id}: there is no ${file}`];
  const rows = file === inCorpus('').file ? readProjectFile('test/simulation/corpus.json') : '';
  return [
    ...(id.startsWith(`${rule}-`) ? [] : [`its id does not begin with ${rule}-`]),
    ...compileErrors(guard),
    ...(containsTest(readProjectFile(file) + rows, name) ? [] : [`${file} has no test "${name}"`]),
  ].map((problem) => `${id}: ${problem}`);
}

describe('the list of guards', () => {
  test('has only mutations that apply and compile, and tests that exist', () => {
    expect(guards.flatMap(eachCatcher).flatMap(problemsOf)).toEqual([]);
  });

  test('has no duplicate ids', () => {
    const ids = guards.map(({ id }) => id);
    expect(ids.filter((id, at) => ids.indexOf(id) !== at)).toEqual([]);
  });

  test('covers every rule, or says why it cannot', () => {
    const covered = new Set(guards.map(({ rule }) => rule));
    const exempt = new Set(Object.keys(rulesWithoutGuards));
    for (const rule of Object.keys(rules)) {
      expect([rule, covered.has(rule as never) !== exempt.has(rule)]).toEqual([rule, true]);
    }
  });
});

describe('the check of an entry', () => {
  const guard = guards.find(({ id }) => id === 'S11-quorum-now') as Guard;

  test.each<[string, Partial<Guard>]>([
    ['has no test', { caughtBy: { ...guard.caughtBy, test: 'a name that is gone' } }],
    ['has no test', { caughtBy: inCorpus('A scenario that is gone') }],
    ['no such file', { file: 'machines/nowhere.ts' }],
    ['0 times instead of once', { find: 'nowhere in that file' }],
    ['times instead of once', { find: 'return' }],
    ['nothing is taken out', { without: guard.find }],
    ['does not begin with S21-', { rule: 'S21' }],
    ['does not parse', { without: '??' }],
    ['renamed is not defined', { without: 'renamed(evidence) ??' }],
    // Other functions of the file declare this name.
    ['member is not defined', { without: 'member ??' }],
  ])('reports "%s"', (problem, changes) => {
    expect(problemsOf({ ...guard, ...changes })).toEqual([expect.stringContaining(problem)]);
  });

  test('reads titles with placeholders', () => {
    const text = "test.each([[3, 'b']])('of %i, %s', f)";
    expect(containsTest(text, 'of 3, b')).toBe(true);
    expect(containsTest(text, 'of 4, b')).toBe(false);
    expect(containsTest(text, 'of 3')).toBe(false);
  });
});
