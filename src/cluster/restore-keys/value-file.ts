import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';

const bufferBytes = 256 * 1024;
const blockBytes = 4 * 1024;

/**
 * Holds the values of a large restore on disk. They can be secrets, so the file is private and has
 * no name: the kernel removes it even if e2d is killed. Its calls are synchronous, because a round
 * trip to the thread pool costs many times more than reading one value from the page cache.
 */
export class ValueFile {
  #descriptor: number | undefined;
  readonly #buffer = Buffer.allocUnsafe(bufferBytes);
  #bufferedBytes = 0;
  #writtenBytes = 0;
  /** What was read last. The next value is often its neighbour. */
  #block = { offset: 0, bytes: Buffer.alloc(0) };

  /** Returns the offset of the value. */
  append(value: Uint8Array): number {
    const offset = this.#writtenBytes + this.#bufferedBytes;
    if (this.#bufferedBytes + value.length > bufferBytes) this.#flush();
    if (value.length > bufferBytes) this.#write(value);
    else {
      this.#buffer.set(value, this.#bufferedBytes);
      this.#bufferedBytes += value.length;
    }
    return offset;
  }

  read(offset: number, length: number): Buffer {
    const end = offset + length;
    if (end > this.#writtenBytes) this.#flush();
    if (offset < this.#block.offset || end > this.#block.offset + this.#block.bytes.length) {
      const start = offset - (offset % blockBytes);
      const blockEnd = Math.min(this.#writtenBytes, Math.ceil(end / blockBytes) * blockBytes);
      const bytes = Buffer.allocUnsafe(blockEnd - start);
      this.#use((descriptor) => {
        if (readSync(descriptor, bytes, { position: start }) < bytes.length)
          throw new Error('it is truncated');
      });
      this.#block = { offset: start, bytes };
    }
    return this.#block.bytes.subarray(offset - this.#block.offset, end - this.#block.offset);
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #flush(): void {
    this.#write(this.#buffer.subarray(0, this.#bufferedBytes));
    this.#bufferedBytes = 0;
  }

  #write(bytes: Uint8Array): void {
    this.#use((descriptor) => {
      for (let at = 0; at < bytes.length;)
        at += writeSync(descriptor, bytes, at, bytes.length - at, this.#writtenBytes + at);
    });
    this.#writtenBytes += bytes.length;
  }

  #use(work: (descriptor: number) => void): void {
    try {
      this.#descriptor ??= openUnnamed();
      work(this.#descriptor);
    } catch (cause) {
      throw new E2dError(`Cannot use a temporary file in ${tmpdir()}: ${textOf(cause)}.`, {
        code: 'E2D_DISK',
        remedy: 'Set TMPDIR to a writable directory with enough space for the selected values.',
        cause,
      });
    }
  }
}

function openUnnamed(): number {
  const directory = mkdtempSync(join(tmpdir(), 'e2d-keys-'));
  try {
    return openSync(join(directory, 'values'), 'wx+', 0o600);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
