import fc from 'fast-check';
import { expect, test } from 'vitest';
import { digestOf } from '../../../machines/digest.ts';

test('a digest is the 64-bit FNV-1a of the code points, which other versions gossip too', () => {
  const step = (hash: bigint, character: string) =>
    BigInt.asUintN(64, (hash ^ BigInt(character.codePointAt(0) ?? 0)) * 0x100000001b3n);
  fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      const expected = [...text].reduce(step, 0xcbf29ce484222325n);
      expect(digestOf(text)).toBe(expected.toString(16).padStart(16, '0'));
    }),
  );
});
