import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { keyPart, separator } from '../../../src/e2db/keys.ts';
import {
  bigintKind,
  booleanKind,
  bytesKind,
  dateKind,
  integerKind,
  type Kind,
  numberKind,
  textKind,
} from '../../../src/e2db/kinds.ts';

const partOf = (kind: Kind, value: unknown) => keyPart(kind.toKey?.(value as never) ?? '');
const signOf = (one: unknown, other: unknown) =>
  (one as number) < (other as number) ? -1 : Number((one as number) > (other as number));

const texts = fc.string({
  unit: fc.constantFrom('\0', '\u0001', '\u0002', 'a', 'é', '\uffff', '😀'),
});
const bytes = fc.uint8Array({ maxLength: 3 });
const date = fc.date({
  min: new Date('0000-01-01T00:00:00Z'),
  max: new Date('9999-12-31T23:59:59Z'),
  noInvalidDate: true,
});

const kinds: readonly (readonly [Kind, fc.Arbitrary<unknown>, (value: never) => unknown])[] = [
  [textKind, texts, (value: string) => Buffer.from(value).toString('latin1')],
  [integerKind, fc.maxSafeInteger(), (value) => value],
  [numberKind, fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => value],
  [bigintKind, fc.bigInt({ min: -(2n ** 700n), max: 2n ** 700n }), (value) => value],
  [booleanKind, fc.boolean(), Number],
  [dateKind, date, Number],
  [bytesKind, bytes, (value: Uint8Array) => Buffer.from(value).toString('latin1')],
];

describe('a key part', () => {
  test.each(kinds.map((one) => [one[0].name, ...one] as const))(
    'for %s sorts like the value, and round-trips through JSON',
    async (_, kind, values, sortable) => {
      const sortKey = (value: unknown) => sortable(value as never);
      await fc.assert(
        fc.property(values, values, (one, other) => {
          expect(signOf(partOf(kind, one), partOf(kind, other))).toBe(
            signOf(sortKey(one), sortKey(other)),
          );
          expect(partOf(kind, one)).not.toContain(separator);
          const stored = JSON.parse(JSON.stringify(kind.toJson(one as never)));
          expect(signOf(sortKey(kind.fromJson(stored)), sortKey(one))).toBe(0);
        }),
      );
    },
  );

  test('keeps columns separate, whatever they contain', async () => {
    const row = fc.tuple(texts, texts);
    const keyOf = (parts: readonly string[]) =>
      parts.map((part) => partOf(textKind, part)).join(separator);
    await fc.assert(
      fc.property(row, row, (one, other) => {
        const [a, b] = [one, other].map((all) => all.map(utf8));
        const expected = signOf(a?.[0], b?.[0]) || signOf(a?.[1], b?.[1]);
        expect(signOf(keyOf(one), keyOf(other))).toBe(expected);
      }),
    );
  });
});

function utf8(text: string): string {
  return Buffer.from(text).toString('latin1');
}
