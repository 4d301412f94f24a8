import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { jumpsBeyond, revisionJump } from '../../../machines/backup/stored-lineage.ts';
import { digestOf, isSameData, largest } from '../../../machines/plain-data.ts';

test('the floor is the result unless a number is larger', () => {
  expect([largest([]), largest([3, 4], 7), largest([3, 9, 4], 7)]).toEqual([0, 7, 9]);
});

test('a restore raises the revision above those of 500,000 snapshots', () => {
  const seen = Array.from({ length: 500_000 }, (_, index) => revisionJump + index);
  expect(jumpsBeyond(seen, { revision: 5 })).toEqual({ jumps: 2 });
});

test.each([
  [{ a: [1, { b: null }], c: 'x' }, { c: 'x', a: [1, { b: null }] }, true],
  [{ a: 1, b: undefined }, { a: 1 }, true],
  [{ a: 1, b: null }, { a: 1 }, false],
  [{ a: [1, { b: 1 }] }, { a: [1, { b: 2 }] }, false],
  [[1], [1, 2], false],
  [[], {}, false],
  [null, {}, false],
])('%j and %j are the same data: %s', (a, b, isSame) => {
  expect([isSameData(a, b), isSameData(b, a)]).toEqual([isSame, isSame]);
});

test('a digest is the 64-bit FNV-1a of the code points, which other versions gossip too', async () => {
  const step = (hash: bigint, character: string) =>
    BigInt.asUintN(64, (hash ^ BigInt(character.codePointAt(0) ?? 0)) * 0x100000001b3n);
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      const expected = [...text].reduce(step, 0xcbf29ce484222325n);
      expect(digestOf(text)).toBe(expected.toString(16).padStart(16, '0'));
    }),
  );
});
