import { expect, test } from 'vitest';
import {
  changedFlags,
  diffSpecs,
  formatSpec,
  parseSpec,
} from '../../../../src/cli/cluster/spec-text.ts';

const before = { size: 3, etcd: { 'max-txn-ops': '256', 'log-level': 'warn' } };

test('an unedited spec is unchanged, whatever its values look like', () => {
  for (const etcd of [{}, { a: '1e3', b: '010', c: 'off', d: 'x: "y" # z', e: '1.10' }]) {
    const spec = { size: 1, etcd };
    expect(parseSpec(formatSpec(spec), spec)).toEqual(spec);
    expect(diffSpecs(spec, spec)).toEqual([]);
  }
});

test.each([
  'size: "5"\netcd:\n  max-txn-ops: "1000"\n',
  '---\nsize: 5.0\netcd: {--max-txn-ops: 1e3}\n---\n',
  'size: 5 # more\netcd:\n  max-txn-ops: 01000\n  log-level: ""\n',
])('reads %j', (text) => {
  expect(parseSpec(text, before)).toEqual({ size: 5, etcd: { 'max-txn-ops': '1000' } });
});

test.each([
  ['size: 4', 'line 1: size must be 1, 3, 5 or 7.'],
  ['# nothing', 'has no "size".'],
  ['sise: 3', 'line 1: "sise" is not a key of the cluster spec. Did you mean size?'],
  [
    'size: 3\netcd:\nmax-txn-ops: 1',
    'line 3: "max-txn-ops" is not a key of the cluster spec. Indent',
  ],
  ['size: 3\netcd:\n\tmax-txn-ops: 1', 'line 3 is not valid YAML: it is indented with a tab'],
  ['size: 3\netcd: [a]', 'line 2: etcd must be followed by indented'],
  ['size: 3\netcd:\n  a:', 'line 3: a needs a single value'],
  ['size: 3\netcd:\n  a: 1\n  --a: 2', 'line 4: a is set a second time.'],
  ['size: 3\netcd:\n  A_b: 1', 'line 3: "A_b" is not a flag name'],
  ['size: 3\netcd:\n  a: Z\uFFFDrich', 'line 3: the value of a is not valid UTF-8.'],
])('refuses %j with the line and the cause', (text, problem) => {
  expect(() => parseSpec(text, before)).toThrow(`cluster.yaml ${problem}`);
});

test('the diff shows changed, added and removed settings', () => {
  const after = { size: 5, etcd: { 'max-txn-ops': '300', 'pre-vote': 'true' } };
  expect(changedFlags(before, after)).toEqual({ ...after.etcd, 'log-level': '' });
  expect(diffSpecs(before, after)).toEqual([
    '- size: 3',
    '+ size: 5',
    '  etcd:',
    '-   log-level: warn',
    '-   max-txn-ops: 256',
    '+   max-txn-ops: 300',
    '+   pre-vote: true',
  ]);
});
