import { expect, test } from 'vitest';
import { ownReasonOf, reasonOf } from '../../../../machines/runtime/reason.ts';

const reason = { rule: 'S9', sentence: 'this node has its data' };
const foreign = { rule: 'S99', sentence: 'another version had its reason' };

test('an effect takes its reason from its input', () => {
  expect(reasonOf({ kind: 'start', input: { name: 'a', reason } })).toEqual(reason);
  expect(ownReasonOf({ kind: 'start', input: { name: 'a', reason } })).toEqual(reason);
});

test('a rule from another version is not recognised as one of this version', () => {
  expect(reasonOf({ kind: 'start', input: { reason: foreign } })).toEqual(foreign);
  expect(ownReasonOf({ kind: 'start', input: { reason: foreign } })).toBeNull();
});

test.each([
  { kind: 'start', input: null },
  { kind: 'start', input: 'S9' },
  { kind: 'start', input: { reason: 'S9' } },
  { kind: 'start', input: { reason: { rule: 'S9' } } },
  { kind: 'start', input: { reason: { rule: 9, sentence: 'of a number' } } },
  { kind: 'start' },
  { kind: 'stop', input: { reason } },
])('%j has no reason', (effect) => {
  expect(reasonOf(effect)).toBeNull();
  expect(ownReasonOf(effect)).toBeNull();
});
