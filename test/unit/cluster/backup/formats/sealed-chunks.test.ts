import { createCipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { brotliCompressSync, constants } from 'node:zlib';
import { expect, test } from 'vitest';
import { blockBytes } from '../../../../../src/cluster/backup/formats/blocks.ts';
import { ChunkReader } from '../../../../../src/cluster/backup/formats/chunk-reader.ts';
import {
  isEncrypted,
  Layers,
  type LayersOptions,
} from '../../../../../src/cluster/backup/formats/layers.ts';
import { seal } from '../../../../../src/cluster/backup/formats/sealed-chunks.ts';
import { chunksOf, joined, keyOf } from './samples.ts';

const key = keyOf(1);
const corrupt = { code: 'E2D_SNAPSHOT_CORRUPT' };

/** Returns the header and the chunks. */
async function partsOf(content: Uint8Array, hasDigests = true): Promise<Uint8Array[]> {
  const parts: Uint8Array[] = [];
  for await (const part of seal(chunksOf(content, [70_001]), key, { hasDigests })) parts.push(part);
  return parts;
}

async function open(parts: readonly Uint8Array[], options: Partial<LayersOptions> = {}) {
  const layers = new Layers({
    keys: [keyOf(2), key],
    expectedKeyId: key.id,
    fits: () => true,
    ...options,
  });
  const content = await joined(layers.open(new ChunkReader(chunksOf(Buffer.concat(parts)))));
  return { content, hasDigests: layers.hasDigests };
}

test.each([0, blockBytes - 1, blockBytes, 7 * blockBytes + 1])(
  '%i random bytes round-trip, and barely grow',
  async (size) => {
    const content = randomBytes(size);
    const parts = await partsOf(content);
    expect((await open(parts)).content.equals(content)).toBe(true);
    expect(Buffer.concat(parts).length).toBeLessThan(size + 500);
  },
);

test.each([true, false])(
  'the data shows that it is encrypted, and has digests: %s',
  async (hasDigests) => {
    const parts = await partsOf(Buffer.from('content'), hasDigests);
    expect(await open(parts)).toMatchObject({ hasDigests });
    expect(await isEncrypted(chunksOf(Buffer.concat(parts)))).toBe(true);
  },
);

test('a change or a cut at any byte is noticed', async () => {
  const sealed = Buffer.concat(await partsOf(Buffer.from('content')));
  for (let at = 'ENCRYPTED:'.length; at < sealed.length; at += 1) {
    const changed = sealed.map((byte, index) => (index === at ? byte ^ 1 : byte));
    await expect(open([changed]), `byte ${at}`).rejects.toMatchObject(corrupt);
    await expect(open([sealed.subarray(0, at)]), `${at} bytes`).rejects.toMatchObject(corrupt);
  }
});

test('chunks cannot be reordered, dropped, repeated or taken from another snapshot', async () => {
  const content = Buffer.alloc(2.5 * blockBytes, 'content');
  const [header, first, second, last] = await partsOf(content);
  const [, foreign] = await partsOf(content);
  const markedAsLast = Buffer.from(second).fill(1, 0, 1);
  for (const chunks of [
    [second, first, last],
    [first, last],
    [first, second],
    [first, markedAsLast],
    [first, second, last, last],
    [foreign, second, last],
  ])
    await expect(open([header, ...chunks]).then(() => 'opened')).rejects.toMatchObject(corrupt);
});

test('a missing key is named, also without a record', async () => {
  const opening = open(await partsOf(Buffer.from('content')), {
    keys: [keyOf(2)],
    expectedKeyId: null,
  });
  await expect(opening).rejects.toMatchObject({
    code: 'E2D_SNAPSHOT_KEY',
    message: expect.stringContaining(key.id),
  });
});

test('even authentic data cannot expand without limit', async () => {
  const parts = await partsOf(Buffer.alloc(2 * blockBytes));
  await expect(open(parts, { maxContentBytes: blockBytes })).rejects.toThrow('exceeds the limit');
  const [header] = parts;
  const params = { [constants.BROTLI_PARAM_QUALITY]: 2 };
  const bomb = brotliCompressSync(Buffer.alloc(blockBytes + 1), { params });
  const streamKey = hkdfSync('sha256', key.bytes, header.subarray(20), header.subarray(0, 20), 32);
  const cipher = createCipheriv(
    'aes-256-gcm',
    Buffer.from(streamKey),
    Buffer.alloc(12).fill(1, 11),
  );
  const prefix = Uint8Array.of(1, 0, bomb.length >> 8, bomb.length);
  const chunk = [prefix, cipher.update(bomb), cipher.final(), cipher.getAuthTag()];
  await expect(open([header, ...chunk])).rejects.toThrow('cannot be decompressed');
});
