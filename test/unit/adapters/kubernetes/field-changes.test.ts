import { expect, test } from 'vitest';
import {
  type FieldPath,
  fieldName,
  lastApplied,
  revertEdit,
} from '../../../../src/adapters/kubernetes/field-changes.ts';

const named = (...names: readonly string[]) => ({ env: names.map((name) => ({ name })) });
const finalizers = (...names: readonly string[]) => ({ finalizers: names });

test.each<[string, unknown, unknown, unknown, unknown]>([
  [
    'a label, next to a later one',
    {},
    { labels: { a: 1 } },
    { labels: { a: 1, b: 2 } },
    { labels: { b: 2 } },
  ],
  ['a key that objects inherit', { constructor: 1 }, {}, { b: 2 }, { constructor: 1, b: 2 }],
  [
    'an element, at its old place',
    named('a', 'b', 'c'),
    named('a', 'c'),
    named('d', 'a', 'c'),
    named('d', 'a', 'b', 'c'),
  ],
  [
    'a finalizer',
    finalizers('a'),
    finalizers('a', 'b'),
    finalizers('a', 'b', 'c'),
    finalizers('a', 'c'),
  ],
  [
    'a field, although kubectl has copied the object twice',
    { a: 1, [lastApplied]: 'first' },
    { a: 2, [lastApplied]: 'second' },
    { a: 2, b: 1, [lastApplied]: 'third' },
    { a: 1, b: 1, [lastApplied]: 'third' },
  ],
  ['nothing, if it is back already', { a: 1 }, { a: 2 }, { a: 1, b: 2 }, { a: 1, b: 2 }],
])('S39: an undo reverts %s', (_, before, after, now, expected) => {
  const conflicts: FieldPath[] = [];
  expect(revertEdit([before, after, now], conflicts)).toStrictEqual(expected);
  expect(conflicts).toEqual([]);
});

test.each<[string, unknown, unknown, unknown]>([
  ['args', { args: ['a'] }, { args: ['a', 'b'] }, { args: ['a', 'b', 'c'] }],
  ['env', named('a', 'b'), named('b', 'a'), named('b', 'a', 'c')],
  ['ports', { ports: [{ port: 80 }] }, { ports: [{ port: 81 }] }, { ports: [{ port: 82 }] }],
  ['env[a]', named(), named('a'), { env: [{ name: 'a', value: 1 }] }],
  ['env[a]', { env: [{ name: 'a', value: 1 }] }, named('a'), named('b')],
])('S39: %s conflicts if both changed it', (name, before, after, now) => {
  const conflicts: FieldPath[] = [];
  revertEdit([before, after, now], conflicts);
  expect(conflicts.map(fieldName)).toEqual([name]);
});
