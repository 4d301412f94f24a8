import { randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { writeAll } from '../../../base/files/write-all.ts';
import { Checksum } from '../checksum.ts';
import {
  chown,
  type link,
  lstat,
  mkdir,
  type OpenFile,
  open,
  rename,
  stat,
  unlink,
} from '../limited-files.ts';
import { untilAborted } from '../retry.ts';
import { codeOf, syncDirectory } from './errors.ts';
import { TEMPORARY_PREFIX } from './paths.ts';
import { ignoreMissing } from './read.ts';

export interface TemporaryFile {
  readonly path: string;
  readonly file: OpenFile;
}

/** Converts a file system error to a backup store error. */
export type ErrorWrapper = <T>(work: Promise<T>) => Promise<T>;

/** link(2): creates the new name atomically, or fails with EEXIST when it is taken. */
export type Link = typeof link;

/** Opens a new temporary file, creating its directory if needed. */
export async function openTemporary(
  root: string,
  directories: readonly string[],
): Promise<TemporaryFile> {
  const path = join(root, ...directories, TEMPORARY_PREFIX + randomBytes(8).toString('hex'));
  const chownToOwner = await storeOwnerChown(root);
  for (let attempt = 1; ; attempt++) {
    await makeDirectories(root, directories, chownToOwner);
    try {
      const file = await open(path, 'wx+', 0o600);
      await chownToOwner((uid, gid) => file.chown(uid, gid));
      return { path, file };
    } catch (error) {
      // Another process may have just removed the directory along with its last object.
      if (codeOf(error) !== 'ENOENT' || attempt === 5) throw error;
    }
  }
}

type Chown = (uid: number, gid: number) => Promise<void>;
type ChownToStoreOwner = (chown: Chown) => Promise<void>;

/**
 * Returns a function that chowns new files to the owner of the backup store. Without it, the
 * service could not read a snapshot that root took manually. A file server that refuses the chown
 * manages its own users, so that error is ignored.
 */
async function storeOwnerChown(root: string): Promise<ChownToStoreOwner> {
  if (process.geteuid?.() !== 0) return async () => undefined;
  const { uid, gid } = await stat(root);
  return async (chown) => {
    if (uid === 0) return;
    await chown(uid, gid).catch((error: unknown) => {
      if (!/^(EPERM|EINVAL|ENOTSUP|EOPNOTSUPP|ENOSYS)$/.test(codeOf(error))) throw error;
    });
  };
}

async function makeDirectories(
  root: string,
  directories: readonly string[],
  chownToOwner: ChownToStoreOwner,
): Promise<void> {
  let directory = root;
  for (const part of directories) {
    directory = join(directory, part);
    const created = directory;
    if (await makeDirectory(created)) await chownToOwner((uid, gid) => chown(created, uid, gid));
  }
}

/** Creates a directory. Returns false if it already exists. */
export async function makeDirectory(directory: string): Promise<boolean> {
  try {
    await mkdir(directory, { mode: 0o700 });
    return true;
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
    return false;
  }
}

/**
 * Writes all of `body`, overlapping each write with producing the next chunk. An abort takes effect
 * even if the body is stalled. Errors from the body are passed through. Rejects with
 * `E2D_SNAPSHOT_CORRUPT` if the file reads back differently.
 */
export async function writeBody(
  file: OpenFile,
  body: AsyncIterable<Uint8Array>,
  { signal, guard: wrapErrors }: { readonly signal: AbortSignal; readonly guard: ErrorWrapper },
): Promise<void> {
  const chunks = body[Symbol.asyncIterator]();
  let ended = false;
  let writing: Promise<void> = Promise.resolve();
  const sync = new IncrementalSync(file);
  const checksum = new Checksum();
  let sizeBytes = 0;
  try {
    for (;;) {
      const chunk = await untilAborted(chunks.next(), signal);
      ended = chunk.done === true;
      await wrapErrors(writing);
      if (chunk.done === true) break;
      await wrapErrors(sync.before(chunk.value.length));
      sizeBytes += chunk.value.length;
      checksum.add(chunk.value);
      writing = writeAll(file, chunk.value);
      // Avoids an unhandled rejection. The promise is awaited when the next chunk arrives.
      writing.catch(() => undefined);
    }
  } finally {
    // No write may be pending when the caller gets the file back.
    await Promise.allSettled([writing, sync.idle()]);
    // Do not wait, because a stalled body would never respond. Only the first error is reported.
    if (!ended) chunks.return?.().catch(() => undefined);
  }
  const found = await wrapErrors(sync.finish());
  if (found.sizeBytes !== sizeBytes) {
    throw corruptError(`${sizeBytes} bytes were written, but ${found.sizeBytes} were read back`);
  }
  if (found.checksum !== checksum.finish()) {
    throw corruptError('the data read back from the backup store differs from what was written');
  }
}

const syncEveryBytes = 16 * 1024 * 1024;

/**
 * Syncs data and reads it back while more is being written. Otherwise gigabytes would pile up in
 * memory and be flushed at the end, blocking everything else on that disk.
 */
class IncrementalSync {
  readonly #file: OpenFile;
  readonly #readBack: FileReadBack;
  #syncing: Promise<void> = Promise.resolve();
  #writtenBytes = 0;
  #syncedBytes = 0;

  constructor(file: OpenFile) {
    this.#file = file;
    this.#readBack = new FileReadBack(file);
  }

  /**
   * Must be called before writing `bytes` more. Rejects if earlier data could not be synced or read
   * back.
   */
  async before(bytes: number): Promise<void> {
    if (this.#writtenBytes - this.#syncedBytes >= syncEveryBytes) {
      await this.#syncing;
      this.#syncedBytes = this.#writtenBytes;
      this.#syncing = this.#syncAndReadBack(this.#writtenBytes);
      // Avoids an unhandled rejection. The promise is awaited before the next sync.
      this.#syncing.catch(() => undefined);
    }
    this.#writtenBytes += bytes;
  }

  /** Resolves when no sync is under way; rejects when the latest one failed. */
  idle(): Promise<void> {
    return this.#syncing;
  }

  /** Syncs the file once all is written, and returns what was read back. */
  async finish(): Promise<ReadBackResult> {
    // A sync error is reported to only one call, so the last sync would not repeat an earlier one.
    await this.#syncing;
    await this.#file.sync();
    return this.#readBack.readToEnd();
  }

  async #syncAndReadBack(end: number): Promise<void> {
    await this.#file.datasync();
    await this.#readBack.upTo(end);
  }
}

/** Writes `text` to the temporary file, and renames it over `to`. */
export async function replaceAtomically(
  { file, path }: TemporaryFile,
  text: string,
  to: string,
): Promise<void> {
  await writeAll(file, Buffer.from(text));
  await file.sync();
  await file.close();
  await rename(path, to);
  await syncDirectory(dirname(to));
}

interface PublishOptions {
  readonly from: string;
  readonly to: string;
  readonly root: string;
  readonly link: Link;
}

/**
 * Gives a written file its final name, and makes the name durable up to `root`. Never replaces a
 * file: rejects with EEXIST when the name is taken. After any other failure the name does not
 * exist.
 */
export async function publish(options: PublishOptions): Promise<void> {
  const { from, to, root, link } = options;
  const method = await linkOrRename(from, to, link);
  try {
    if (method === 'linked') await unlink(from);
    for (let directory = dirname(to); ; directory = dirname(directory)) {
      await syncDirectory(directory);
      if (directory === root) return;
    }
  } catch (error) {
    await ignoreMissing(unlink(to), true);
    throw error;
  }
}

async function linkOrRename(from: string, to: string, link: Link): Promise<'linked' | 'renamed'> {
  try {
    await link(from, to);
    return 'linked';
  } catch (error) {
    // NFS retries a request whose reply was lost, and then finds the link that it just created.
    if (codeOf(error) === 'EEXIST' && (await lstat(from)).nlink > 1) return 'linked';
    if (!/^(EPERM|ENOTSUP|EOPNOTSUPP|ENOSYS|EMLINK)$/.test(codeOf(error))) throw error;
    await renameUnderClaim(from, to);
    return 'renamed';
  }
}

/**
 * Publishes a file on a file system without hard links (FAT, some network file systems). A rename
 * would replace an existing file, so the name is first claimed with an exclusively created file. A
 * dead process's claim is cleaned up with the other temporary files.
 */
async function renameUnderClaim(from: string, to: string): Promise<void> {
  const claim = join(dirname(to), `${TEMPORARY_PREFIX}claim-${basename(to)}`);
  await (await open(claim, 'wx', 0o600)).close();
  try {
    if ((await ignoreMissing(lstat(to), true)) !== null)
      throw Object.assign(new Error(`${to} already exists`), { code: 'EEXIST' });
    await rename(from, to);
  } finally {
    // A leftover claim is harmless, and is cleaned up later.
    await unlink(claim).catch(() => undefined);
  }
}

/** Most files are small segments, for which a large buffer would only be garbage. */
const bufferBytes = { first: 32 * 1024, later: 1024 * 1024 };

/** The size and `Checksum` of a file, to compare it with what was written. */
interface ReadBackResult {
  readonly sizeBytes: number;
  readonly checksum: string;
}

/** Reads a file back, optionally in steps while it is still being written. */
export class FileReadBack {
  readonly #file: Pick<OpenFile, 'read'>;
  readonly #checksum = new Checksum();
  #buffer = Buffer.allocUnsafe(bufferBytes.first);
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
      if (this.#bytes >= bufferBytes.later && this.#buffer.length < bufferBytes.later) {
        this.#buffer = Buffer.allocUnsafe(bufferBytes.later);
      }
      const length = Math.min(this.#buffer.length, end - this.#bytes);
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
