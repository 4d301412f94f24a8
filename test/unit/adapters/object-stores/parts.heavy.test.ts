import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import {
  type Part,
  partBytesFor,
  splitIntoParts,
  uploadInParts,
} from '../../../../src/adapters/object-stores/transfer.ts';

const MIB = 1024 ** 2;
const GIB = 1024 ** 3;

async function* zeros(mebibytes: number): AsyncGenerator<Uint8Array> {
  const piece = Buffer.alloc(MIB);
  for (let count = 0; count < mebibytes; count += 1) yield piece;
}

test('all parts but the last are equal, also after the first 2,000', async () => {
  const sizes: number[] = [];
  for await (const { bytes } of splitIntoParts(zeros(2_002 * 5 + 1))) sizes.push(bytes.length);
  expect(sizes.pop()).toBe(MIB);
  expect(new Set(sizes)).toEqual(new Set([5 * MIB]));
});

test.each([0, 46, 49, 100, 300])('a body of %i GiB and 4% more fits into 10,000 parts', (size) => {
  expect(partBytesFor(size * GIB) * 10_000).toBeGreaterThan(size * GIB * 1.04);
});

test('a large body gets larger parts from the start', async () => {
  const { value } = await splitIntoParts(zeros(12), 100 * GIB).next();
  expect(value.bytes).toHaveLength(11 * MIB);
});

test('an upload reuses the buffer of a completed one, but never of a running one', async () => {
  const upload = async (fill: number, whileSending = async () => {}) => {
    const buffers: ArrayBufferLike[] = [];
    const content = Buffer.alloc(2 * MIB, fill);
    const send = async ({ bytes }: Part) => {
      buffers.push(bytes.buffer);
      await whileSending();
      expect(bytes.equals(content)).toBe(true);
    };
    const receiver = { send, discard: async () => {} };
    await uploadInParts(Readable.from([content]), receiver, new AbortController());
    return buffers[0];
  };
  const first = await upload(1);
  expect((await upload(2, async () => void (await upload(3)))) === first).toBe(true);
});
