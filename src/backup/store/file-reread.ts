import { Checksum } from './checksum.ts';
import type { OpenFile } from './limited-files.ts';

const bufferBytes = 1024 * 1024;

/** The size and `Checksum` of a file, to compare it with what was written. */
export interface ReadBackResult {
  readonly sizeBytes: number;
  readonly checksum: string;
}

/** Reads a file back, optionally in steps while it is still being written. */
export class FileReadBack {
  readonly #file: Pick<OpenFile, 'read'>;
  readonly #buffer = Buffer.allocUnsafe(bufferBytes);
  readonly #checksum = new Checksum();
  #bytes = 0;

  constructor(file: Pick<OpenFile, 'read'>) {
    this.#file = file;
  }

  /**
   * Reads up to the offset `end`, or to the end of a shorter file. `onRead` receives the number of
   * bytes read so far, and can throw to stop the read.
   */
  async upTo(end: number, onRead?: (bytes: number) => void): Promise<void> {
    while (this.#bytes < end) {
      const length = Math.min(bufferBytes, end - this.#bytes);
      const { bytesRead } = await this.#file.read(this.#buffer, 0, length, this.#bytes);
      if (bytesRead === 0) return;
      this.#checksum.add(this.#buffer.subarray(0, bytesRead));
      this.#bytes += bytesRead;
      onRead?.(this.#bytes);
    }
  }

  /**
   * Reads the rest, and returns the size and checksum of the whole file, including any unexpected
   * bytes.
   */
  async readToEnd(onRead?: (bytes: number) => void): Promise<ReadBackResult> {
    await this.upTo(Number.POSITIVE_INFINITY, onRead);
    return { sizeBytes: this.#bytes, checksum: this.#checksum.finish() };
  }
}
