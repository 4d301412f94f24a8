import { promisify } from 'node:util';
import { constants, crc32, deflateRaw, deflateRawSync, type ZlibOptions } from 'node:zlib';
import { compressBlocks } from './blocks.ts';

/** It saves a tenth of a database compared with level 3. Higher levels barely reduce the size. */
const level = 4;
/** It has no file name and no timestamp, which lets a reader recognize the right key. */
export const gzipHeader: Uint8Array = Buffer.from('1f8b08000000000000ff', 'hex');
const lastBlock = Buffer.from('010000ffff', 'hex');
const blockBytes = 0xffff;
const blockHeaderBytes = 5;
const trailerBytes = 8;
const sampleBytes = 4096;
const sampleEveryBytes = 37 * sampleBytes;

const deflate = promisify(deflateRaw);

/** Compresses several blocks at a time into one gzip stream, like pigz. */
export async function* gzip(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let checksum = 0;
  let total = 0;
  yield gzipHeader;
  const blocks = compressBlocks(chunks, ({ bytes, isLast }, chunkSize) => {
    checksum = crc32(bytes, checksum);
    total += bytes.length;
    if (isLast) return deflate(bytes, { level });
    // This ends the block at a byte boundary, so that the next one can simply follow it.
    const flushing = { flush: constants.Z_SYNC_FLUSH, finishFlush: constants.Z_SYNC_FLUSH };
    return deflate(bytes, { ...effortFor(bytes), ...flushing, chunkSize });
  });
  for await (const { bytes } of blocks) yield bytes;
  yield gzipTrailer(checksum, total);
}

/**
 * zlib is slowest where it finds nothing, so samples decide how hard it searches. Between encrypted
 * values, only the runs of zeros that fill the pages can be saved.
 */
function effortFor(block: Buffer): ZlibOptions {
  const samples: Buffer[] = [];
  for (let at = 0; at < block.length; at += sampleEveryBytes)
    samples.push(block.subarray(at, at + sampleBytes));
  const sample = Buffer.concat(samples);
  const ratioWith = (options: ZlibOptions) =>
    deflateRawSync(sample, options).length / sample.length;
  const ratio = ratioWith({ level });
  if (ratio > 0.98) return { level: 0 };
  const onlyRuns = { strategy: constants.Z_RLE };
  return ratio > 0.4 && ratio > 0.95 * ratioWith(onlyRuns) ? onlyRuns : { level };
}

/**
 * Wraps `chunks` in an uncompressed gzip stream, like gzip level 0 but several times faster. Two
 * buffers alternate, so that a large database creates no garbage. An output chunk is therefore
 * valid only until two more have been requested. The output length depends only on the input
 * length, unless `flushes` passes each input chunk on at once.
 */
export async function* gzipStored(
  chunks: AsyncIterable<Uint8Array>,
  { blocksPerChunk = 4, flushes = false } = {},
): AsyncGenerator<Uint8Array> {
  let checksum = 0;
  let total = 0;
  let blocks = new StoredBlocks(blocksPerChunk);
  let spareBlocks = new StoredBlocks(blocksPerChunk);
  yield gzipHeader;
  for await (const chunk of chunks) {
    checksum = crc32(chunk, checksum);
    total += chunk.length;
    for (let at = 0; at < chunk.length;) {
      at += blocks.add(chunk, at);
      if (!blocks.isFull && !(flushes && at === chunk.length)) continue;
      yield blocks.take();
      [blocks, spareBlocks] = [spareBlocks, blocks];
    }
  }
  if (!blocks.isEmpty) yield blocks.take();
  yield endingFor(checksum, total);
}

/**
 * Returns the content of a stream that `gzipStored` wrote as a single block, without the cost of
 * starting zlib. Returns null for any other stream, including a damaged one.
 */
export function singleStoredBlock(packed: Uint8Array): Uint8Array | null {
  const start = gzipHeader.length + blockHeaderBytes;
  const content = packed.subarray(start, -(lastBlock.length + trailerBytes));
  if (content.length === 0 || content.length > blockBytes) return null;
  const before = Buffer.concat([gzipHeader, blockHeaderFor(content.length)]);
  const isIntact =
    before.equals(packed.subarray(0, start)) &&
    endingFor(crc32(content), content.length).equals(packed.subarray(start + content.length));
  return isIntact ? content : null;
}

function blockHeaderFor(length: number): Uint8Array {
  return Uint8Array.of(0, length, length >> 8, ~length, ~length >> 8);
}

function endingFor(checksum: number, totalBytes: number): Buffer {
  return Buffer.concat([lastBlock, gzipTrailer(checksum, totalBytes)]);
}

export function gzipTrailer(checksum: number, totalBytes: number): Buffer {
  const trailer = Buffer.alloc(trailerBytes);
  trailer.writeUInt32LE(checksum);
  trailer.writeUInt32LE(totalBytes % 2 ** 32, 4);
  return trailer;
}

/** Batches several blocks into one chunk, because a chunk has more overhead than a block. */
class StoredBlocks {
  readonly #bytes: Buffer;
  /** The start of the block that is being filled, and the number of bytes in it. */
  #start = 0;
  #filled = 0;

  constructor(blockCount: number) {
    this.#bytes = Buffer.allocUnsafeSlow(blockCount * (blockHeaderBytes + blockBytes));
  }

  get isEmpty(): boolean {
    return this.#start + this.#filled === 0;
  }

  get isFull(): boolean {
    return this.#start === this.#bytes.length;
  }

  /** Copies what fits into the block that is being filled. Returns the number of bytes copied. */
  add(chunk: Uint8Array, from: number): number {
    const part = chunk.subarray(from, from + blockBytes - this.#filled);
    this.#bytes.set(part, this.#start + blockHeaderBytes + this.#filled);
    this.#filled += part.length;
    if (this.#filled === blockBytes) this.#close();
    return part.length;
  }

  take(): Uint8Array {
    if (this.#filled > 0) this.#close();
    const taken = this.#bytes.subarray(0, this.#start);
    this.#start = 0;
    return taken;
  }

  #close(): void {
    this.#bytes.set(blockHeaderFor(this.#filled), this.#start);
    this.#start += blockHeaderBytes + this.#filled;
    this.#filled = 0;
  }
}
