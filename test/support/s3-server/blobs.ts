import { closeSync, createReadStream, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** Larger bodies go to a file, so that the server's memory use does not grow with object size. */
const MAX_IN_MEMORY_BYTES = 256 * 1024;
const READ_BYTES = 256 * 1024;

/** Stored bytes. */
export interface Blob {
  readonly sizeBytes: number;
  /** Reads from `start` up to but excluding `end`. */
  read(start: number, end: number): AsyncIterable<Buffer>;
  drop(): void;
}

function inMemory(bytes: Buffer): Blob {
  return {
    sizeBytes: bytes.length,
    async *read(start, end) {
      yield bytes.subarray(start, end);
    },
    drop() {},
  };
}

function inFile(path: string, sizeBytes: number): Blob {
  return {
    sizeBytes,
    read: (start, end) =>
      createReadStream(path, { start, end: end - 1, highWaterMark: READ_BYTES }),
    drop: () => rmSync(path, { force: true }),
  };
}

export class Blobs {
  readonly #directory: string;
  #written = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Leaves nothing behind if reading the body fails. */
  async write(body: AsyncIterable<Buffer>): Promise<Blob> {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    let file: { readonly path: string; readonly fd: number } | null = null;
    try {
      for await (const chunk of body) {
        sizeBytes += chunk.length;
        if (file === null && sizeBytes <= MAX_IN_MEMORY_BYTES) {
          chunks.push(chunk);
          continue;
        }
        if (file === null) {
          file = this.#create();
          for (const earlier of chunks.splice(0)) writeSync(file.fd, earlier);
        }
        writeSync(file.fd, chunk);
      }
    } catch (error) {
      if (file !== null) rmSync(file.path, { force: true });
      throw error;
    } finally {
      if (file !== null) closeSync(file.fd);
    }
    return file === null ? inMemory(Buffer.concat(chunks)) : inFile(file.path, sizeBytes);
  }

  #create() {
    this.#written += 1;
    const path = join(this.#directory, `blob-${this.#written}`);
    return { path, fd: openSync(path, 'wx') };
  }
}
