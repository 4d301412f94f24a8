import { promisify } from 'node:util';
import { constants, crc32, deflateRaw } from 'node:zlib';
import { gzipHeader, gzipTrailer } from './gzip.ts';

/** Each block is one job for the thread pool. */
const blockBytes = 216 * 1024;
/** Leaves space for the text that fills a block. */
const bufferBytes = 256 * 1024;
/** It saves a sixth compared with level 3. Higher levels barely reduce the size. */
const level = 5;
/** The maximum distance of a back-reference in a deflate stream. */
const windowBytes = 32 * 1024;
const sampleBytes = 8;
/** A prime, so that the samples do not fall on the same field of equally long lines. */
const sampleEveryBytes = 16_001;
const minRepeatedSamples = 2;

const deflate = promisify(deflateRaw);

/**
 * Compresses latin1 text to one gzip stream, with a strategy for each block. Two buffers alternate,
 * because buffers that become garbage make V8 collect its whole heap.
 */
export class TextCompressor {
  readonly #write: (chunk: Uint8Array) => Promise<void>;
  #filling: Buffer = Buffer.allocUnsafeSlow(bufferBytes);
  #filled = 0;
  /** The previous block, and the buffer that holds it. */
  #previous: { readonly block: Buffer; readonly buffer: Buffer } | null = null;
  #flushedBytes = 0;
  #checksum = 0;
  /** Resolves when the previous block has been written. */
  #writing: Promise<void>;

  /** `write` is called for one chunk at a time. If it rejects, so does a later call. */
  constructor(write: (chunk: Uint8Array) => Promise<void>) {
    this.#write = write;
    this.#writing = awaitedLater(write(gzipHeader));
  }

  /** The size of what was added. */
  get bytes(): number {
    return this.#flushedBytes + this.#filled;
  }

  /** True if `flush` is due. Until then, more text only makes the buffer grow. */
  get isFull(): boolean {
    return this.#filled >= blockBytes;
  }

  /** Adds text, and returns its bytes. They are valid until the next `flush`. */
  add(text: string): Buffer {
    const [from, to] = [this.#filled, this.#filled + text.length];
    if (to > this.#filling.length)
      this.#filling = Buffer.concat([this.#filling.subarray(0, from)], 2 * to);
    this.#filling.write(text, from, 'latin1');
    this.#filled = to;
    return this.#filling.subarray(from, to);
  }

  /** Starts to compress what was added. Waits only for the previous block. */
  async flush(): Promise<void> {
    await this.#writing;
    // This ends the block at a byte boundary, so that the next one can simply follow it.
    const compressing = this.#compress(constants.Z_SYNC_FLUSH);
    const spare = this.#previous?.buffer ?? Buffer.allocUnsafeSlow(bufferBytes);
    this.#previous = { block: this.#filling.subarray(0, this.#filled), buffer: this.#filling };
    [this.#filling, this.#flushedBytes, this.#filled] = [spare, this.bytes, 0];
    this.#writing = awaitedLater(compressing.then(this.#write));
  }

  /** Resolves when the whole stream has been written. */
  async end(): Promise<void> {
    await this.#writing;
    await this.#write(await this.#compress(constants.Z_FINISH));
    await this.#write(gzipTrailer(this.#checksum, this.bytes));
  }

  /** Resolves when no write is running. */
  async settle(): Promise<void> {
    await Promise.allSettled([this.#writing]);
  }

  #compress(finishFlush: number): Promise<Buffer> {
    const block = this.#filling.subarray(0, this.#filled);
    this.#checksum = crc32(block, this.#checksum);
    const options = { level, finishFlush, chunkSize: block.length + constants.Z_MIN_CHUNK };
    if (this.isFull && !hasRepeats(block))
      return deflate(block, { ...options, strategy: constants.Z_HUFFMAN_ONLY });
    if (this.#previous === null) return deflate(block, options);
    // A copy, because that buffer is filled again while zlib works.
    const dictionary = Buffer.from(this.#previous.block.subarray(-windowBytes));
    return deflate(block, { ...options, dictionary });
  }
}

/** Avoids an unhandled rejection. */
function awaitedLater(work: Promise<void>): Promise<void> {
  work.catch(() => undefined);
  return work;
}

/**
 * Tells from samples whether a block repeats itself. Keys, hashes and encrypted values do not, and
 * searching them for repeats takes two thirds of zlib's time.
 */
function hasRepeats(block: Buffer): boolean {
  let repeated = 0;
  for (let at = sampleEveryBytes; at + sampleBytes <= block.length; at += sampleEveryBytes) {
    const before = block.subarray(Math.max(0, at - windowBytes), at);
    if (before.includes(block.subarray(at, at + sampleBytes))) repeated += 1;
    if (repeated === minRepeatedSamples) return true;
  }
  return false;
}
