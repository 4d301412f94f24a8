import { randomUUID } from 'node:crypto';
import { readSync } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { writeAll } from '../../../base/files/write-all.ts';
import type { Words } from './words.ts';

const memoryWords = 2 ** 19;
const readWords = 1024;

/** A list of 32-bit integers that moves to a private file without a name once it has 2 MiB. */
export class SpilledWords {
  readonly #directory: string;
  #file: FileHandle | null = null;
  #canWrite = true;
  #fileWords = 0;
  #tail = new Int32Array(readWords);
  #tailWords = 0;
  readonly #lastRead = new Int32Array(readWords);
  #lastReadStart = -1;

  constructor(directory: string) {
    this.#directory = directory;
  }

  get length(): number {
    return this.#fileWords + this.#tailWords;
  }

  push(word: number): void {
    if (this.#tailWords === this.#tail.length) {
      const larger = new Int32Array(Math.ceil(1.5 * this.#tailWords));
      larger.set(this.#tail);
      this.#tail = larger;
    }
    this.#tail[this.#tailWords] = word;
    this.#tailWords += 1;
  }

  pushAll(words: Words): void {
    for (let at = 0; at < words.length; at += 1) this.push(words.get(at));
  }

  /** Only for a word that was pushed since the last spill. */
  set(at: number, word: number): void {
    this.#tail[at - this.#fileWords] = word;
  }

  get isLarge(): boolean {
    return this.#tailWords >= memoryWords && this.#canWrite;
  }

  /** Nothing may be pushed until it resolves. */
  async spillIfLarge(): Promise<void> {
    if (!this.isLarge) return;
    try {
      if (this.#file === null) {
        const path = join(this.#directory, `e2d-digests-${randomUUID()}`);
        this.#file = await open(path, 'wx+', 0o600);
        await unlink(path);
      }
      await writeAll(this.#file, new Uint8Array(this.#tail.buffer, 0, 4 * this.#tailWords));
      this.#fileWords += this.#tailWords;
      this.#tailWords = 0;
    } catch {
      // The file only saves memory. A full or read-only disk must not stop the backup.
      this.#canWrite = false;
    }
  }

  /** Only for a complete list. Reading from the page cache costs less than a thread pool call. */
  get(at: number): number {
    if (this.#file === null || at >= this.#fileWords) return this.#tail[at - this.#fileWords] ?? 0;
    const start = at - (at % readWords);
    if (start !== this.#lastReadStart) {
      const bytes = 4 * Math.min(readWords, this.#fileWords - start);
      if (readSync(this.#file.fd, this.#lastRead, 0, bytes, 4 * start) < bytes) {
        throw new Error(`a temporary file in ${this.#directory} is truncated`);
      }
      this.#lastReadStart = start;
    }
    return this.#lastRead[at - start] ?? 0;
  }

  /** Never rejects, because the content is no longer needed. */
  async close(): Promise<void> {
    this.#canWrite = false;
    await this.#file?.close().catch(() => undefined);
  }
}
