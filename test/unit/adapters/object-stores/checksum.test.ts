import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { Checksum } from '../../../../src/adapters/object-stores/checksum.ts';

const bytes = randomBytes(1_000);

function sumOf(...parts: readonly Uint8Array[]): string {
  const checksum = new Checksum();
  for (const part of parts) checksum.add(part);
  return checksum.finish();
}

test('does not depend on chunk boundaries', () => {
  for (let at = 0; at <= bytes.length; at += 1) {
    expect(sumOf(bytes.subarray(0, at), bytes.subarray(at))).toBe(sumOf(bytes));
  }
});

test('changes with any modified byte, and with leading or trailing zeros', () => {
  const flipped = [...bytes.keys()].map((at) => bytes.map((byte, i) => byte ^ Number(i === at)));
  const zeros = new Uint8Array(16);
  const sums = [sumOf(bytes), sumOf(zeros, bytes), sumOf(bytes, zeros)];
  sums.push(...flipped.map((other) => sumOf(other)));
  expect(new Set(sums).size).toBe(sums.length);
});
