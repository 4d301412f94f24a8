import { corruptError } from '../../../base/errors/format-errors.ts';

/** Whether bytes after the end of a layer are an error, or are read and discarded. */
export type TrailingBytes = 'refuse' | 'ignore';

const emptyChunk = new Uint8Array(0);

/** Reads exact byte counts, or whole chunks, from a stream of chunks. */
export class ChunkReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #buffered: Uint8Array = emptyChunk;
  #ended = false;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#source = chunks[Symbol.asyncIterator]();
  }

  /** The next chunk, never an empty one; null at the end. */
  async next(): Promise<Uint8Array | null> {
    const buffered = this.#buffered;
    this.#buffered = emptyChunk;
    if (buffered.length > 0) return buffered;
    while (!this.#ended) {
      const { done, value } = await this.#source.next();
      if (done === true) this.#ended = true;
      else if (value.length > 0) return value;
    }
    return null;
  }

  /** Puts back a chunk that `next` returned, or the last part of it. */
  putBack(chunk: Uint8Array): void {
    this.#buffered = this.#buffered.length === 0 ? chunk : Buffer.concat([chunk, this.#buffered]);
  }

  /** Returns the next `count` bytes without consuming them; fewer only at the end. */
  async peek(count: number): Promise<Uint8Array> {
    const chunk = (await this.next()) ?? emptyChunk;
    this.putBack(chunk);
    // Putting back only a part would copy the rest of the chunk.
    if (chunk.length >= count) return chunk.subarray(0, count);
    const bytes = await this.take(count);
    this.putBack(bytes);
    return bytes;
  }

  /** The next `count` bytes; fewer only at the end. */
  async take(count: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for await (const part of this.upTo(count)) parts.push(part);
    const [only] = parts;
    return parts.length === 1 && only !== undefined ? only : Buffer.concat(parts);
  }

  /** Returns the next `count` bytes. Throws `E2D_SNAPSHOT_CORRUPT` if the stream ends first. */
  async exactly(count: number, what: string): Promise<Uint8Array> {
    const bytes = await this.take(count);
    if (bytes.length < count) throw corruptError(`it is truncated in ${what}`);
    return bytes;
  }

  /**
   * Consumes the bytes after a layer. Throws `E2D_SNAPSHOT_CORRUPT` if there are any and `trailing`
   * is `refuse`.
   */
  async finish(trailing: TrailingBytes, layer: string): Promise<void> {
    for await (const _ of this.rest()) {
      if (trailing === 'refuse') throw corruptError(`it has extra bytes after ${layer}`);
    }
  }

  /** Yields the next `limit` bytes as chunks; fewer only at the end. */
  async *upTo(limit: number): AsyncGenerator<Uint8Array> {
    for (let remaining = limit; remaining > 0;) {
      const chunk = await this.next();
      if (chunk === null) return;
      if (chunk.length > remaining) this.putBack(chunk.subarray(remaining));
      const part = chunk.subarray(0, remaining);
      remaining -= part.length;
      yield part;
    }
  }

  /** Yields all remaining chunks. A consumer that stops early closes the source. */
  async *rest(): AsyncGenerator<Uint8Array> {
    try {
      for (let chunk = await this.next(); chunk !== null; chunk = await this.next()) yield chunk;
    } finally {
      await this.close();
    }
  }

  /** Closes the source, even before its end. */
  async close(): Promise<void> {
    if (this.#ended) return;
    this.#ended = true;
    await this.#source.return?.();
  }
}
