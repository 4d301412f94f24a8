import { copyFile, type FileHandle, open, rename, rm, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '../../../base/files/missing.ts';

export interface LogLimits {
  readonly maxBytes: number;
  /** The number of rotated files to keep. `etcd.log.1` is the newest of them. */
  readonly keep: number;
}

export const defaultLogLimits: LogLimits = { maxBytes: 16 * 1024 * 1024, keep: 4 };
const tailBytes = 64 * 1024;

/**
 * The file that etcd logs to, through an inherited descriptor. etcd cannot reopen it, and must not
 * depend on a pipe to e2d. So an oversized file is renamed before a launch, but copied and
 * truncated while etcd runs. The descriptor is in append mode, so etcd continues at the new end.
 * Lines written between the copy and the truncation are lost, once per `maxBytes`. That is the
 * price of an etcd that does not depend on e2d being alive.
 */
export class EtcdLog {
  readonly path: string;
  readonly #limits: LogLimits;

  constructor(stateDir: string, limits: LogLimits = defaultLogLimits) {
    this.path = join(stateDir, 'etcd.log');
    this.#limits = limits;
  }

  /** Returns a descriptor to append to, which the caller must close, and the current size. */
  async openForLaunch(): Promise<{ readonly file: FileHandle; readonly offset: number }> {
    if ((await sizeOf(this.path)) > this.#limits.maxBytes) {
      await this.#shiftOlder();
      await rename(this.path, `${this.path}.1`);
    }
    const file = await open(this.path, 'a', 0o600);
    return { file, offset: (await file.stat()).size };
  }

  /** Rotates the file while etcd runs, if it is too long. Returns true if it did. */
  async rotateIfLong(): Promise<boolean> {
    if ((await sizeOf(this.path)) <= this.#limits.maxBytes) return false;
    await this.#shiftOlder();
    await copyFile(this.path, `${this.path}.1`);
    await truncate(this.path, 0);
    return true;
  }

  /**
   * Reads up to 64 KiB from the end of the log, but nothing before `offset`. A file shorter than
   * `offset` has been truncated since, so all of it is newer.
   */
  async tail(offset: number): Promise<string> {
    const file = await open(this.path, 'r').catch(nullIfMissing);
    if (file === null) return '';
    try {
      const { size } = await file.stat();
      const start = Math.max(offset <= size ? offset : 0, size - tailBytes);
      const buffer = Buffer.alloc(Math.max(0, size - start));
      const { bytesRead } = await file.read(buffer, 0, buffer.length, start);
      return buffer.toString('utf8', 0, bytesRead);
    } finally {
      await file.close();
    }
  }

  /** Frees the name `etcd.log.1`, and deletes the oldest file. */
  async #shiftOlder(): Promise<void> {
    await rm(`${this.path}.${this.#limits.keep}`, { force: true });
    for (let number = this.#limits.keep - 1; number >= 1; number -= 1) {
      await rename(`${this.path}.${number}`, `${this.path}.${number + 1}`).catch(nullIfMissing);
    }
  }
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(nullIfMissing))?.size ?? 0;
}
