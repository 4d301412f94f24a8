import { createInflateRaw, type InflateRaw, inflateRawSync } from 'node:zlib';
import { corruptError } from '../../../base/errors/format-errors.ts';
import type { ChunkReader } from './chunk-reader.ts';

const chunkSize = 256 * 1024;
/** The maximum distance of a back-reference in a deflate stream. */
const windowBytes = 32 * 1024;
const smallStreamBytes = 32 * 1024;

/**
 * Reads one deflate stream, and leaves the bytes after it in the reader. Stored blocks, which make
 * up a stream without compression, are copied as they are: that is several times faster.
 */
export async function* inflate(reader: ChunkReader): AsyncGenerator<Uint8Array> {
  let window: Uint8Array = new Uint8Array(0);
  for (;;) {
    const block = storedBlock(await reader.peek(5));
    if (block === null) return yield* inflateBlocks(reader, window);
    await reader.take(5);
    // TLS delivers small chunks, and each of them would need a copy of the window.
    const bytes = await reader.take(block.length);
    const joined = bytes.length < windowBytes ? Buffer.concat([window, bytes]) : bytes;
    window = joined.subarray(-windowBytes);
    if (bytes.length > 0) yield bytes;
    if (bytes.length < block.length) throw corruptError('its gzip stream is truncated');
    if (block.isLast) return;
  }
}

/** Reads the header of a stored block that starts at a byte boundary; null for any other block. */
function storedBlock(header: Uint8Array): { length: number; isLast: boolean } | null {
  const [kind = 0xff, lengthLow = 0, lengthHigh = 0, checkLow = 0, checkHigh = 0] = header;
  if (kind > 1 || header.length < 5) return null;
  const length = lengthLow | (lengthHigh << 8);
  const check = checkLow | (checkHigh << 8);
  return length === (check ^ 0xffff) ? { length, isLast: kind === 1 } : null;
}

/**
 * Reads all blocks up to the last one. `dictionary` is the output before them, to which they may
 * refer back.
 */
async function* inflateBlocks(
  reader: ChunkReader,
  dictionary: Uint8Array,
): AsyncGenerator<Uint8Array> {
  const small = await inflateSmall(reader, dictionary);
  if (small !== null) {
    if (small.length > 0) yield small;
    return;
  }
  const inflater = createInflateRaw({ chunkSize, dictionary });
  const feeder = new Feeder(reader, inflater);
  const feeding = feeder.run();
  try {
    for await (const chunk of inflater) yield chunk;
  } catch (error) {
    throw feeder.failure ?? corruptError('its gzip stream cannot be read', error);
  } finally {
    inflater.destroy();
    await feeding;
  }
  // The source may fail after the last block, for example on a wrong authentication code.
  if (feeder.failure !== null) throw feeder.failure;
  feeder.unread();
}

/**
 * Reads a small stream that ends within the next chunk, as most segments do. A zlib stream and its
 * trips to the thread pool would cost far more than the work. Returns null, and consumes nothing,
 * for any other stream, including a damaged one.
 */
async function inflateSmall(reader: ChunkReader, dictionary: Uint8Array): Promise<Buffer | null> {
  const chunk = await reader.next();
  if (chunk === null) return null;
  let usedBytes = 0;
  try {
    if (chunk.length > smallStreamBytes) return null;
    const options = { dictionary, maxOutputLength: chunkSize, info: true };
    // The types of Node.js do not describe the result for `info`.
    const result: unknown = inflateRawSync(chunk, options);
    const { buffer, engine } = result as { buffer: Buffer; engine: InflateRaw };
    usedBytes = engine.bytesWritten;
    return buffer;
  } catch {
    return null;
  } finally {
    reader.putBack(chunk.subarray(usedBytes));
  }
}

/** Writes the reader's chunks to an inflater until either one ends. */
class Feeder {
  readonly #reader: ChunkReader;
  readonly #inflater: InflateRaw;
  /** The latest chunks given to the inflater; it may not have used all of them. */
  #unused: Uint8Array[] = [];
  #writtenBytes = 0;
  /** The error that ended the reading of the source; null when there was none. */
  failure: Error | null = null;

  constructor(reader: ChunkReader, inflater: InflateRaw) {
    this.#reader = reader;
    this.#inflater = inflater;
  }

  async run(): Promise<void> {
    try {
      while (!this.#inflater.readableEnded && !this.#inflater.destroyed) {
        const chunk = await this.#reader.next();
        if (chunk === null) {
          this.#inflater.end();
          return;
        }
        await this.#write(chunk);
      }
    } catch (error) {
      this.failure = error instanceof Error ? error : new Error(String(error));
      this.#inflater.destroy(this.failure);
    }
  }

  /** Resolves when the chunk has been consumed, or when the inflater has finished. */
  #write(chunk: Uint8Array): Promise<void> {
    if (this.#writtenBytes === this.#inflater.bytesWritten) this.#unused = [];
    this.#unused.push(chunk);
    this.#writtenBytes += chunk.length;
    return new Promise((resolve) => {
      const done = () => {
        this.#inflater.off('end', done).off('close', done);
        resolve();
      };
      this.#inflater.once('end', done).once('close', done);
      this.#inflater.write(chunk, done);
    });
  }

  /** Returns the bytes after the deflate stream to the reader. Call it after the stream ends. */
  unread(): void {
    const count = this.#writtenBytes - this.#inflater.bytesWritten;
    if (count > 0) this.#reader.putBack(Buffer.concat(this.#unused).subarray(-count));
  }
}
