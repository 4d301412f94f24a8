import * as nodeFs from 'node:fs';
import { dirname } from 'node:path';

/** The system calls needed to write a segment. Tests replace them to inject failures. */
export type FileCalls = Pick<
  typeof nodeFs,
  'mkdirSync' | 'openSync' | 'writeSync' | 'fstatSync' | 'ftruncateSync' | 'closeSync' | 'rmSync'
>;

/**
 * The open segment. When `append` returns, the line is with the kernel, so it survives a crash of
 * this process but not a power loss.
 */
export class SegmentFile {
  readonly path: string;
  readonly #fd: number;
  readonly #calls: FileCalls;
  #bytes = 0;

  private constructor(path: string, fd: number, calls: FileCalls) {
    this.path = path;
    this.#fd = fd;
    this.#calls = calls;
  }

  /**
   * Creates the file with its header, and its directory if needed. On failure, removes the file.
   */
  static create(path: string, header: string, calls: FileCalls = nodeFs): SegmentFile {
    makeDirectories(dirname(path), calls);
    const file = new SegmentFile(path, calls.openSync(path, 'w', 0o600), calls);
    try {
      file.append(header);
      return file;
    } catch (error) {
      file.close();
      calls.rmSync(path, { force: true });
      throw error;
    }
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** False once the file has been deleted, because further writes would be lost silently. */
  isThere(): boolean {
    return this.#calls.fstatSync(this.#fd).nlink > 0;
  }

  /** Writes a whole line, or throws and leaves none of it. */
  append(text: string): void {
    const line = Buffer.from(`${text}\n`);
    try {
      for (let done = 0; done < line.length;) {
        const written = this.#calls.writeSync(this.#fd, line, done, line.length - done);
        if (written === 0) throw new Error('the write returned 0 bytes');
        done += written;
      }
    } catch (error) {
      this.#truncatePartialLine();
      throw error;
    }
    this.#bytes += line.length;
  }

  close(): void {
    this.#calls.closeSync(this.#fd);
  }

  #truncatePartialLine(): void {
    try {
      this.#calls.ftruncateSync(this.#fd, this.#bytes);
    } catch {
      // A failing disk may refuse this too. Readers tolerate a truncated last line.
    }
  }
}

/** Node's recursive mkdir would block e2d forever below a mount point whose source was deleted. */
function makeDirectories(path: string, calls: FileCalls): void {
  if (nodeFs.existsSync(path)) return;
  makeDirectories(dirname(path), calls);
  calls.mkdirSync(path, { mode: 0o700 });
}
