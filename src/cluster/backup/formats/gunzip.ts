import { crc32 } from 'node:zlib';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { ChunkReader, type TrailingBytes } from './chunk-reader.ts';
import { inflate } from './inflate.ts';

export const gzipMagic: Uint8Array = Uint8Array.of(0x1f, 0x8b);
const headerLabel = 'its gzip header';
const maxHeaderTextBytes = 4096;
const flags = { headerChecksum: 2, extra: 4, name: 8, comment: 16 };

export interface GunzipOptions {
  readonly trailing?: TrailingBytes;
  /** Skips gzip's checksum. Set it if the caller verifies a SHA-256 of the content. */
  readonly isHashed?: boolean;
}

/**
 * Decompresses one gzip stream. Throws `E2D_SNAPSHOT_CORRUPT` if it is truncated or its checksum is
 * wrong. The content is unverified until the stream ends.
 */
export async function* gunzip(
  chunks: AsyncIterable<Uint8Array>,
  { trailing = 'refuse', isHashed = false }: GunzipOptions = {},
): AsyncGenerator<Uint8Array> {
  const reader = new ChunkReader(chunks);
  try {
    await skipHeader(reader);
    let checksum = 0;
    let total = 0;
    for await (const chunk of inflate(reader)) {
      if (!isHashed) checksum = crc32(chunk, checksum);
      total += chunk.length;
      yield chunk;
    }
    const trailer = Buffer.from(await reader.exactly(8, 'its gzip checksum'));
    if (!isHashed && trailer.readUInt32LE(0) !== checksum)
      throw corruptError('its gzip checksum is wrong');
    if (trailer.readUInt32LE(4) !== total % 2 ** 32) throw corruptError('its gzip length is wrong');
    await reader.finish(trailing, 'its gzip stream');
  } finally {
    await reader.close();
  }
}

async function skipHeader(reader: ChunkReader): Promise<void> {
  const [first, second, method, flag = 0] = await reader.exactly(10, headerLabel);
  if (first !== gzipMagic[0] || second !== gzipMagic[1] || method !== 8 || flag > 31) {
    throw corruptError('it is not in gzip format');
  }
  if ((flag & flags.extra) !== 0) {
    const length = Buffer.from(await reader.exactly(2, headerLabel)).readUInt16LE();
    await reader.exactly(length, headerLabel);
  }
  if ((flag & flags.name) !== 0) await skipText(reader);
  if ((flag & flags.comment) !== 0) await skipText(reader);
  if ((flag & flags.headerChecksum) !== 0) await reader.exactly(2, headerLabel);
}

async function skipText(reader: ChunkReader): Promise<void> {
  for (let length = 0; length < maxHeaderTextBytes; length += 1) {
    const [byte] = await reader.exactly(1, headerLabel);
    if (byte === 0) return;
  }
  throw corruptError('its gzip header is too long');
}
