import type { FileHandle } from 'node:fs/promises';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { PendingFile } from '../../../base/files/atomic-file.ts';
import { writeAll } from '../../../base/files/write-all.ts';

/** A `PendingFile` with buffered writes, for large content. */
export class PrivateFile {
  readonly handle: FileHandle;
  readonly #file: PendingFile;
  readonly #finalPath: string;
  #filling: Buffer;
  #spare: Buffer;
  #filled = 0;
  /** The write in progress. It continues while the next buffer is filled. */
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: PendingFile, to: string, bufferBytes: number) {
    this.handle = file.handle;
    this.#file = file;
    this.#finalPath = to;
    this.#filling = Buffer.allocUnsafe(bufferBytes);
    this.#spare = Buffer.allocUnsafe(bufferBytes);
  }

  /**
   * Creates the file in the same directory as `to`. Like the other methods, it rejects with
   * `E2D_OUTPUT_FILE`.
   */
  static async create(to: string, { bufferBytes = 1024 * 1024 } = {}): Promise<PrivateFile> {
    const file = await wrapWriteError(to, PendingFile.create(to, { isHidden: true }));
    return new PrivateFile(file, to, bufferBytes);
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + this.#filling.length - this.#filled);
      this.#filling.set(part, this.#filled);
      at += part.length;
      this.#filled += part.length;
      if (this.#filled === this.#filling.length) await this.#swap();
    }
  }

  /** Resolves when everything passed to `write` can be read from the handle. */
  async flush(): Promise<void> {
    await this.#swap();
    await this.#writing;
  }

  /** Makes the file durable, and gives it its final name. */
  async publish(): Promise<void> {
    await this.flush();
    await wrapWriteError(this.#finalPath, this.#file.publish());
  }

  /**
   * Gives the file its final name without syncing it. Only this process may use the file, because
   * its content is undefined after a power failure.
   */
  async publishWithoutSync(): Promise<void> {
    await this.flush();
    await wrapWriteError(this.#finalPath, this.#file.publish({ isDurable: false }));
  }

  /** Removes the file, unless it has been published. */
  async discard(): Promise<void> {
    await Promise.allSettled([this.#writing]);
    await this.#file.discard();
  }

  async #swap(): Promise<void> {
    await this.#writing;
    const full = this.#filling.subarray(0, this.#filled);
    [this.#filling, this.#spare, this.#filled] = [this.#spare, this.#filling, 0];
    this.#writing = wrapWriteError(this.#finalPath, writeAll(this.handle, full));
    // Avoids an unhandled rejection. The next swap awaits the promise.
    this.#writing.catch(() => undefined);
  }
}

async function wrapWriteError<T>(to: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (cause) {
    throw new E2dError(`Cannot write ${to}: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      cause,
    });
  }
}
