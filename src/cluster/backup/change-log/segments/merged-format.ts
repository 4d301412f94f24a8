/**
 * A merged object is the length of its index in four bytes, the index, and then exact copies of the
 * segments. The index is JSON, compressed and encrypted like a segment, so it hides key names.
 */
import { pipeline } from 'node:stream/promises';
import { constants, createGzip, gunzipSync } from 'node:zlib';
import { corruptError } from '../../../../base/errors/format-errors.ts';
import { jsonOrNull } from '../../../../base/errors/json-or-null.ts';
import { ChunkReader } from '../../formats/chunk-reader.ts';
import { decryptWhole, encrypt } from '../../formats/encryption.ts';
import { gzipStored, singleStoredBlock } from '../../formats/gzip.ts';
import type { SnapshotKey } from '../../formats/snapshot-key.ts';
import { chunksOf } from './fetch-segments.ts';
import { type KeyIndex, keyIndexSchema, type LazyKeyIndex } from './key-index.ts';

const lengthBytes = 4;
const jsonPartLength = 32 * 1024;
const maxChunkBytes = 4 * 1024 * 1024;
/** The most bytes that an index or a copy may take in memory, packed or unpacked. */
export const maxUnpackedBytes = 64 * 1024 * 1024;

/** Returns the content of a merged object. `copies` must have the sizes that the index lists. */
export async function encodeMerged(
  index: LazyKeyIndex,
  copies: readonly Uint8Array[],
  key: SnapshotKey | null,
): Promise<readonly Uint8Array[]> {
  let packed: Buffer = await pipeline(jsonPartsOf(index), createGzip({ level: 3 }), concatenate);
  if (key !== null) {
    const encrypted = encrypt(chunksOf([packed]), { key, plainBytes: packed.length });
    packed = await concatenate(gzipStored(encrypted));
  }
  const length = Buffer.alloc(lengthBytes);
  length.writeUInt32BE(packed.length);
  return [length, packed, ...copies];
}

/** Yields JSON in parts, because the whole text and its copies would take twice the keys' memory. */
function* jsonPartsOf(index: LazyKeyIndex): Generator<string> {
  let text = `{"version":${index.version},"segments":${JSON.stringify(index.segments)}`;
  for (const kind of ['puts', 'deletes'] as const) {
    text += `,"${kind}":[`;
    let separator = '';
    for (const entry of index[kind]) {
      text += separator + JSON.stringify(entry);
      separator = ',';
      if (text.length < jsonPartLength) continue;
      yield text;
      text = '';
    }
    text += ']';
  }
  yield `${text}}`;
}

/** Reads the index, and closes the stream before the copies. Throws if the index is damaged. */
export async function readIndex(
  stored: AsyncIterable<Uint8Array>,
  key: SnapshotKey | null,
): Promise<KeyIndex> {
  const reader = new ChunkReader(stored);
  try {
    return await takeIndex(reader, key);
  } finally {
    await reader.close();
  }
}

export interface MergedContent {
  readonly index: KeyIndex;
  /** One for each of the index's segments. They are not verified, and may be truncated. */
  readonly copies: readonly Uint8Array[];
}

/**
 * Reads a whole merged object. Throws if its index is damaged. With `skipsKeys`, the index lists
 * only the segments.
 */
export async function readMerged(
  stored: AsyncIterable<Uint8Array>,
  key: SnapshotKey | null,
  { skipsKeys = false } = {},
): Promise<MergedContent> {
  const reader = new ChunkReader(stored);
  try {
    const index = await takeIndex(reader, key, skipsKeys);
    const copies: Uint8Array[] = [];
    for (const { bytes } of index.segments) copies.push(await reader.take(bytes));
    // Reading to the end lets the connection be used again.
    await reader.next();
    return { index, copies };
  } finally {
    await reader.close();
  }
}

async function takeIndex(
  reader: ChunkReader,
  key: SnapshotKey | null,
  skipsKeys = false,
): Promise<KeyIndex> {
  const length = Buffer.from(await reader.exactly(lengthBytes, 'its header')).readUInt32BE();
  if (length > maxUnpackedBytes) throw corruptError('its index is too large');
  const text = unpack(await reader.exactly(length, 'its index'), key);
  // e2d writes the keys last, and they are nearly all of an index.
  const keysAt = skipsKeys ? text.indexOf(',"puts":') : -1;
  const json = keysAt < 0 ? text.toString() : `${text.subarray(0, keysAt)},"puts":[],"deletes":[]}`;
  const parsed = keyIndexSchema.safeParse(jsonOrNull(json));
  if (!parsed.success) throw corruptError('its index has an unknown format');
  return parsed.data;
}

/**
 * Decrypts and decompresses an index or a segment in one step, which is much faster than a stream
 * for small ones. With a key, content that is not encrypted and authenticated with it is rejected.
 */
export function unpack(packed: Uint8Array, key: SnapshotKey | null): Buffer {
  if (key === null) return decompress(packed);
  return decompress(decryptWhole(singleStoredBlock(packed) ?? decompress(packed), key));
}

function decompress(packed: Uint8Array): Buffer {
  try {
    // gzip ends with the unpacked size. A buffer of that size saves joining several smaller ones.
    const size = Buffer.from(packed.subarray(-4)).readUInt32LE();
    const chunkSize = Math.min(size, maxChunkBytes) + constants.Z_MIN_CHUNK;
    return gunzipSync(packed, { maxOutputLength: maxUnpackedBytes, chunkSize });
  } catch (error) {
    throw corruptError('its gzip stream cannot be read', error);
  }
}

/** Copies each chunk, because its source may use the same buffer again. */
async function concatenate(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const parts: Buffer[] = [];
  for await (const chunk of chunks) parts.push(Buffer.from(chunk));
  return Buffer.concat(parts);
}
