import { randomUUID } from 'node:crypto';
import { type FileHandle, open, statfs, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { neededFreeBytes } from '../../../../machines/defrag/disk-space.ts';
import { Checksum } from '../../../adapters/object-stores/checksum.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { writeAll } from '../../../base/files/write-all.ts';
import { countUnnamedBytes, scratchBytesLeft } from '../../../base/preflight/scratch-limit.ts';

/** Space is checked, synced and given back in steps of this size. */
const fileBytes = 16 * 2 ** 20;
const tmpfsType = 0x01021994;

interface SpoolFile {
  readonly handle: FileHandle;
  bytes: number;
  unreadChunks: number;
}

export interface SpooledChunk {
  readonly length: number;
  /** Fills a buffer of that length. Call it once. */
  moveTo(buffer: Uint8Array): Promise<void>;
}

/** Keeps chunks in private files without a name, so that a crash leaves nothing behind (S20). */
export class SpoolFiles {
  readonly #directory: string;
  readonly #databaseBytes: number;
  readonly #open = new Set<SpoolFile>();
  #writing: SpoolFile | null = null;

  constructor(directory: string, databaseBytes: number) {
    this.#directory = directory;
    this.#databaseBytes = databaseBytes;
  }

  /** Rejects if the disk fails or has no space to spare. Earlier chunks stay readable. */
  async add(chunk: Uint8Array): Promise<SpooledChunk> {
    const file = this.#writing ?? (await this.#create());
    const [position, checksum] = [file.bytes, checksumOf(chunk)];
    this.#writing = null;
    file.bytes += chunk.length;
    file.unreadChunks += 1;
    countUnnamedBytes(chunk.length);
    try {
      await writeAll(file.handle, chunk);
      // Gigabytes of unsynced data would delay etcd's own syncs.
      if (file.bytes >= fileBytes) await file.handle.datasync();
      else this.#writing = file;
    } catch (error) {
      await this.#release(file);
      throw error;
    }
    return this.#chunkAt(file, { position, checksum, length: chunk.length });
  }

  /** S19: rejects if others have used half of the reserve since the files were written. */
  async checkReserve(): Promise<void> {
    if (this.#open.size === 0 || (await this.#spareBytes(0.5).catch(() => 0)) >= 0) return;
    throw new E2dError(
      `The snapshot was cancelled to free its scratch space, because ${this.#directory} is almost full.`,
      { code: 'E2D_DISK', remedy: say`${{ action: 'enlarge-disk' }}.` },
    );
  }

  /** No `add` may be under way. Never rejects. */
  async close(): Promise<void> {
    await Promise.all([...this.#open].map((file) => this.#close(file)));
  }

  #chunkAt(file: SpoolFile, at: { position: number; length: number; checksum: string }) {
    const moveTo = async (buffer: Uint8Array) => {
      await file.handle.read(buffer, 0, at.length, at.position);
      await this.#release(file);
      // The backup store's own checksum would vouch for the damaged bytes.
      if (checksumOf(buffer) === at.checksum) return;
      throw new E2dError(`A temporary file in ${this.#directory} is damaged.`, {
        code: 'E2D_DISK',
        remedy: 'Check that disk.',
      });
    };
    return { length: at.length, moveTo };
  }

  async #create(): Promise<SpoolFile> {
    // A kill for memory can take etcd with it.
    if ((await statfs(this.#directory)).type === tmpfsType) throw new Error('it is in memory');
    if ((await this.#spareBytes(1)) < 2 * fileBytes)
      throw new Error(say`too little space is free, so ${{ action: 'enlarge-disk' }}`);
    const path = join(this.#directory, `e2d-spool-${randomUUID()}`);
    const file = { handle: await open(path, 'wx+', 0o600), bytes: 0, unreadChunks: 0 };
    this.#open.add(file);
    await unlink(path);
    return file;
  }

  /** S19: any disk may be etcd's. The backup chart's limit is shared with the queued changes. */
  async #spareBytes(reserveShare: number): Promise<number> {
    const { bavail, bsize } = await statfs(this.#directory);
    return Math.min(
      bavail * bsize - reserveShare * neededFreeBytes(this.#databaseBytes),
      (await scratchBytesLeft(this.#directory)) - reserveShare * neededFreeBytes(0),
    );
  }

  async #release(file: SpoolFile): Promise<void> {
    file.unreadChunks -= 1;
    if (file.unreadChunks === 0 && file !== this.#writing) await this.#close(file);
  }

  async #close(file: SpoolFile): Promise<void> {
    if (!this.#open.delete(file)) return;
    countUnnamedBytes(-file.bytes);
    // The content is no longer needed.
    await file.handle.close().catch(() => undefined);
  }
}

function checksumOf(bytes: Uint8Array): string {
  const checksum = new Checksum();
  checksum.add(bytes);
  return checksum.finish();
}
