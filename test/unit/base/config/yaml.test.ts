import { expect, test } from 'vitest';
import { parseYaml } from '../../../../src/base/config/yaml.ts';

const valuesOf = (text: string) => {
  const { entries, problems } = parseYaml('f.yaml', text);
  expect(problems).toEqual([]);
  return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
};

test.each([
  ['a: 007\nb: off\nc: 3.10\nd:\ne: ""', { a: '007', b: 'off', c: '3.10', d: null, e: '' }],
  ['---\na: 1\n---\n', { a: '1' }],
  ['# about\n---\n---\na: 1\n...\n---\n# end\n', { a: '1' }],
  ['a:\t1', { a: '1' }],
  ['a: &x [1, 2]\nb: *x', { a: ['1', '2'], b: ['1', '2'] }],
  ['a: 1\n<<: [{a: 2, b: 2}, {b: 3, c: 3}]', { a: '1', b: '2', c: '3' }],
  ['# nothing', {}],
])('%j is read', (text, expected) => {
  expect(valuesOf(text)).toEqual(expected);
});

test('a merged entry has the line on which it is written', () => {
  const { entries } = parseYaml('f.yaml', '\nx: &x\n  a: 1\n<<: *x');
  expect(entries.map(({ key, line }) => [key, line])).toEqual([
    ['x', 2],
    ['a', 3],
  ]);
});

const aliasBomb = [...'abcdefghi']
  .map((name, at, all) => `${name}: &${name} [${`${at ? `*${all[at - 1]}` : 'x'},`.repeat(9)}]`)
  .join('\n');

test.each([
  ['a:\n\t- hunter2', /line 2 .* indented with a tab/],
  ['a: 1\n\tb: hunter2', /line 2 .* indented with a tab/],
  ['\ta: hunter2', /line 1 .* indented with a tab/],
  ['a: 1\n  b: hunter2', /line 1 .* the next line is indented too far/],
  ['a: 1\nb=hunter2\nc: 1', /line 2 .* uses "="/],
  ['a: 1\nb:hunter2\nc: 1', /line 2 .* a space after the colon/],
  ['```yaml\na: 1\n```', /line 1 .* Markdown code fence/],
  ['a:hunter2', /line 1 must be "key: value", with a space/],
  ['a: 1\nb: "hunter2\nc: 1\nd: 1\n', /line 2 .* closing quote is missing/],
  ['a: [::1]:2379', /line 1 .* starts a list. Put the value in quotes/],
  ['a: */5 * * * *', /line 1 .* starts an alias.* Put the value in quotes/],
  ['a: *hunter2', /line 1 .* no earlier anchor/],
  ['a: &x [*x]', /line 1 .* no earlier anchor/],
  ['a: @hunter2', /line 1 .* Put the value in quotes/],
  ['a: 1\nb: 2\na: 3', /line 3 sets a a second time/],
  ['a: 1\n---\nb: 2', /line 3 starts a second YAML document/],
  ['<<: hunter2', /line 1 can merge only/],
  [`a: ${'['.repeat(17)}${']'.repeat(17)}`, /line 1 .* nested too deeply/],
  [`a: ${'['.repeat(200)}${']'.repeat(200)}`, /line 1 .* nested too deeply/],
  [aliasBomb, /line 5 has aliases that expand to more than 65536 characters/],
  [`a: &a ${'x'.repeat(40_000)}\nb: *a`, /line 2 has aliases that expand/],
  ['#'.repeat(65_537), /is longer than 65536 characters/],
])('malformed file %# is refused with its line and cause, but no value', (text, expected) => {
  const { entries, problems } = parseYaml('f.yaml', text);
  expect(entries).toEqual([]);
  expect(problems[0]).toMatch(expected);
  expect(problems[0]).toMatch(/^f\.yaml /);
  expect(problems.join()).not.toContain('hunter2');
});
