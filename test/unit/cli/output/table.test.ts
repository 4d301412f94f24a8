import { expect, onTestFinished, test } from 'vitest';
import { table } from '../../../../src/cli/output/table.ts';
import { narrowTo } from '../../../support/narrow-terminal.ts';

const header = ['NAME', 'SIZE', 'ADDRESS'];
const rows = [
  ['n1', '20 kB', 'http://10.0.0.1:2379'],
  ['n2', '9 MB', 'http://10.0.0.2:2379'],
];

test('a narrow terminal gets fewer columns, and never broken lines', () => {
  const render = (width: number) => table(header, rows, ['SIZE', 'ADDRESS'], width);
  expect(render(80)[1]).toBe('n1    20 kB  http://10.0.0.1:2379');
  expect(render(33)).toEqual(render(80));
  expect(render(32)[1]).toBe('n1    http://10.0.0.1:2379');
  expect(render(20)).toEqual(['NAME', 'n1', 'n2']);
  expect(render(3)).toEqual(['NAME', 'n1', 'n2']);
});

test('a terminal of unknown width gets every column', () => {
  onTestFinished(narrowTo(0));
  expect(table(header, rows, ['SIZE'])[0]).toBe('NAME  SIZE   ADDRESS');
});

test('a table can have more rows than the function argument limit', () => {
  const rows = Array.from({ length: 200_000 }, (_, index) => [String(index)]);
  expect(table(['N'], rows)).toHaveLength(200_001);
});
