import { constants } from 'node:fs';
import { Readable } from 'node:stream';
import { fileStoreError } from './file-store-error.ts';
import { type OpenFile, open } from './limited-files.ts';
import type { Bounds } from './object-store.ts';
import { type StoreErrorDetails, storeError } from './store-error.ts';

export type FileReadContext = Bounds & Pick<StoreErrorDetails, 'place' | 'doing'>;

const CHUNK_BYTES = 256 * 1024;

/**
 * Opens a regular file as a stream. Failures before the file is open reject with the system error.
 */
export async function readRegularFile(path: string, context: FileReadContext): Promise<Readable> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const info = await file.stat();
    if (!info.isFile()) {
      const problem = info.isDirectory() ? 'missing' : 'failed';
      throw storeError(problem, { ...context, detail: `${path} is not a regular file` });
    }
    context.signal.throwIfAborted();
  } catch (error) {
    await file.close();
    throw error;
  }
  return streamOf(file, context);
}

function streamOf(file: OpenFile, context: FileReadContext): Readable {
  return new Readable({
    highWaterMark: CHUNK_BYTES,
    signal: context.signal,
    read() {
      file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES).then(
        ({ bytesRead, buffer }) => {
          this.push(bytesRead === 0 ? null : buffer.subarray(0, bytesRead));
        },
        (error: unknown) => this.destroy(fileStoreError(error, context.place, context.doing)),
      );
    },
    destroy(error, done) {
      file.close().then(
        () => done(error),
        (closeError: unknown) =>
          done(error ?? fileStoreError(closeError, context.place, context.doing)),
      );
    },
  });
}
