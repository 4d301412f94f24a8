import type { SeededRandom } from '../../src/tools/simulation/seeded-random.ts';

/** The material for mutations. */
export interface MutationMaterial {
  readonly corpus: readonly Uint8Array[];
  /** Tokens that are meaningful to the parser, or that often break parsers of its kind. */
  readonly words: readonly Uint8Array[];
}

type Mutation = (input: Buffer, random: SeededRandom, material: MutationMaterial) => Buffer;

const maxInputBytes = 256 * 1024;
const boundaries = [
  0n,
  1n,
  0x7fn,
  0x80n,
  0xffn,
  0x7fffn,
  0xffffn,
  0x7fff_ffffn,
  0x8000_0000n,
  0xffff_ffffn,
  0x7fff_ffff_ffff_ffffn,
  0xffff_ffff_ffff_ffffn,
];

/** Strings that often break text and JSON parsers. */
const hostileTexts = [
  '\u0000',
  '\u001b]0;title\u0007',
  '\u202e',
  '\ud800',
  '../../../etc/passwd',
  '..',
  '.',
  '/',
  '\\',
  '"',
  "'",
  '{',
  '[',
  '\n',
  '\r\n',
  '%00',
  '\u0024{jndi}',
  '__proto__',
  'constructor',
  'toString',
  '"__proto__":{"polluted":1},',
  'NaN',
  '-0',
  '1e999',
  '-1',
  '99999999999999999999',
  '9007199254740993',
  'null',
  'true',
  '[]',
  '{}',
];

const mutations: readonly Mutation[] = [
  // Change one bit or one byte.
  (input, random) => replaced(input, random, 1, (byte) => byte ^ (1 << random.integer(0, 7))),
  (input, random) => replaced(input, random, 1, () => random.integer(0, 255)),
  // Write a boundary value, in case the position holds a length or a count.
  (input, random) => {
    const size = random.pick([1, 2, 4, 8]);
    const number = Buffer.alloc(8);
    const value = BigInt.asUintN(size * 8, random.pick(boundaries) + BigInt(random.integer(-1, 1)));
    const isBigEndian = random.chance(0.5);
    if (isBigEndian) number.writeBigUInt64BE(value);
    else number.writeBigUInt64LE(value);
    const bytes = isBigEndian ? number.subarray(8 - size) : number.subarray(0, size);
    const at = randomOffset(input, random);
    return Buffer.concat([input.subarray(0, at), bytes, input.subarray(at + size)]);
  },
  // Truncate.
  (input, random) => input.subarray(0, randomOffset(input, random)),
  (input, random) => input.subarray(randomOffset(input, random)),
  // Remove, repeat or move a range.
  (input, random) => {
    const [from, to] = randomRange(input, random);
    return Buffer.concat([input.subarray(0, from), input.subarray(to)]);
  },
  (input, random) => {
    const [from, to] = randomRange(input, random);
    const times = Math.min(
      2 ** random.integer(0, 12),
      Math.ceil(maxInputBytes / Math.max(1, to - from)),
    );
    const copies = Array.from({ length: times }, () => input.subarray(from, to));
    return Buffer.concat([input.subarray(0, from), ...copies, input.subarray(from)]);
  },
  (input, random) => {
    const [from, to] = randomRange(input, random);
    const rest = Buffer.concat([input.subarray(0, from), input.subarray(to)]);
    return inserted(rest, randomOffset(rest, random), input.subarray(from, to));
  },
  // Splice with another input.
  (input, random, { corpus }) => {
    const other = Buffer.from(random.pick(corpus));
    return Buffer.concat([
      input.subarray(0, randomOffset(input, random)),
      other.subarray(randomOffset(other, random)),
    ]);
  },
  // Insert tokens or noise, or replace a decimal number.
  (input, random, { words }) =>
    words.length === 0
      ? input
      : inserted(input, randomOffset(input, random), Buffer.from(random.pick(words))),
  (input, random) =>
    inserted(input, randomOffset(input, random), Buffer.from(random.pick(hostileTexts))),
  (input, random) =>
    inserted(input, randomOffset(input, random), noise(random, random.integer(1, 64))),
  (input, random) => {
    const text = input.toString('latin1');
    const numbers = [...text.matchAll(/\d+/g)];
    if (numbers.length === 0) return input;
    const { index, 0: digits } = random.pick(numbers);
    const other = random.pick(['0', '-1', '1e308', '9'.repeat(random.integer(1, 400)), '1.5']);
    return Buffer.from(text.slice(0, index) + other + text.slice(index + digits.length), 'latin1');
  },
];

/** Returns a valid input with one to eight mutations, or occasionally pure noise. */
export function mutated(material: MutationMaterial, random: SeededRandom): Uint8Array {
  if (random.chance(0.02)) return noise(random, random.integer(0, 4096));
  let input: Buffer = Buffer.from(random.pick(material.corpus));
  for (let remaining = random.pick([1, 1, 1, 2, 3, 8]); remaining > 0; remaining -= 1) {
    input = random.pick(mutations)(input, random, material);
    if (input.length > maxInputBytes) input = input.subarray(0, maxInputBytes);
  }
  return new Uint8Array(input);
}

export function noise(random: SeededRandom, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.integer(0, 255)));
}

function randomOffset(input: Buffer, random: SeededRandom): number {
  return random.integer(0, input.length);
}

function randomRange(input: Buffer, random: SeededRandom): readonly [number, number] {
  const from = randomOffset(input, random);
  const length = random.chance(0.5) ? random.integer(0, 16) : random.integer(0, input.length);
  return [from, Math.min(input.length, from + length)];
}

function inserted(input: Buffer, at: number, bytes: Uint8Array): Buffer {
  return Buffer.concat([input.subarray(0, at), bytes, input.subarray(at)]);
}

function replaced(
  input: Buffer,
  random: SeededRandom,
  count: number,
  change: (byte: number) => number,
): Buffer {
  const output = Buffer.from(input);
  for (let remaining = count; remaining > 0 && output.length > 0; remaining -= 1) {
    const at = random.integer(0, output.length - 1);
    output[at] = change(output[at] ?? 0);
  }
  return output;
}
