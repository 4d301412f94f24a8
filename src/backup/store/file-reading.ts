import { constants } from 'node:fs';
import { Readable } from 'node:stream';
import { fileStoreError } from './file-fault.ts';
import { type OpenFile, open } from './limited-files.ts';
import type { Bounds } from './object-store.ts';
import { type StoreFault, storeError } from './store-error.ts';

export type Reading = Bounds & Pick<StoreFault, 'place' | 'doing'>;

const CHUNK_BYTES = 256 * 1024;

/**
 * Opens a regular file as a stream. Failures before the file is open reject with the system error.
 */
export async function readRegularFile(path: string, reading: Reading): Promise<Readable> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const info = await file.stat();
    if (!info.isFile()) {
      const problem = info.isDirectory() ? 'missing' : 'failed';
      throw storeError(problem, { ...reading, detail: `${path} is not a regular file` });
    }
    reading.signal.throwIfAborted();
  } catch (error) {
    await file.close();
    throw error;
  }
  return bytesOf(file, reading);
}

function bytesOf(file: OpenFile, reading: Reading): Readable {
  return new Readable({
    highWaterMark: CHUNK_BYTES,
    signal: reading.signal,
    read() {
      file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES).then(
        ({ bytesRead, buffer }) => {
          this.push(bytesRead === 0 ? null : buffer.subarray(0, bytesRead));
        },
        (error: unknown) => this.destroy(fileStoreError(error, reading.place, reading.doing)),
      );
    },
    destroy(error, done) {
      file.close().then(
        () => done(error),
        (closing: unknown) => done(error ?? fileStoreError(closing, reading.place, reading.doing)),
      );
    },
  });
}
