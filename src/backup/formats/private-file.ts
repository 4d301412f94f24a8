import { randomBytes } from 'node:crypto';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { syncDirectory } from '../../files/sync-directory.ts';
import type { OpenFile } from '../store/limited-files.ts';

const ownerOnlyMode = 0o600;
const bufferBytes = 1024 * 1024;

/** A file that only its owner can read. It has a temporary name until it is complete. */
export class PrivateFile {
  readonly handle: FileHandle;
  readonly #temporaryPath: string;
  readonly #finalPath: string;
  #isOpen = true;
  #filling = Buffer.allocUnsafe(bufferBytes);
  #spare = Buffer.allocUnsafe(bufferBytes);
  #filled = 0;
  /** The write in progress. It continues while the next buffer is filled. */
  #writing: Promise<void> = Promise.resolve();

  private constructor(handle: FileHandle, path: string, to: string) {
    this.handle = handle;
    this.#temporaryPath = path;
    this.#finalPath = to;
  }

  /**
   * Creates the file in the same directory as `to`. Like the other methods, it rejects with
   * `E2D_OUTPUT_FILE`.
   */
  static async create(to: string): Promise<PrivateFile> {
    const name = `.${basename(to)}.${randomBytes(4).toString('hex')}.part`;
    const path = join(dirname(to), name);
    const handle = await wrapWriteError(to, open(path, 'wx+', ownerOnlyMode));
    return new PrivateFile(handle, path, to);
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const part = bytes.subarray(at, at + bufferBytes - this.#filled);
      this.#filling.set(part, this.#filled);
      at += part.length;
      this.#filled += part.length;
      if (this.#filled === bufferBytes) await this.#swap();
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
    await wrapWriteError(this.#finalPath, this.handle.sync());
    await this.#closeAndRename();
    await wrapWriteError(this.#finalPath, syncDirectory(dirname(this.#finalPath)));
  }

  /**
   * Gives the file its final name without syncing it. Only this process may use the file, because
   * its content is undefined after a power failure.
   */
  async publishWithoutSync(): Promise<void> {
    await this.flush();
    await this.#closeAndRename();
  }

  /** Removes the file, unless it has been published. */
  async discard(): Promise<void> {
    await Promise.allSettled([this.#writing]);
    await this.#close();
    await rm(this.#temporaryPath, { force: true });
  }

  async #closeAndRename(): Promise<void> {
    await wrapWriteError(this.#finalPath, this.#close());
    await wrapWriteError(this.#finalPath, rename(this.#temporaryPath, this.#finalPath));
  }

  async #swap(): Promise<void> {
    await this.#writing;
    const full = this.#filling.subarray(0, this.#filled);
    [this.#filling, this.#spare, this.#filled] = [this.#spare, this.#filling, 0];
    this.#writing = wrapWriteError(this.#finalPath, writeAll(this.handle, full));
    // Avoids an unhandled rejection. The next swap awaits the promise.
    this.#writing.catch(() => undefined);
  }

  async #close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.handle.close();
  }
}

export async function writeAll(handle: Pick<OpenFile, 'write'>, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length; ) {
    const { bytesWritten } = await handle.write(bytes, at);
    at += bytesWritten;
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
