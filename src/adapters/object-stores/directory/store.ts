import { dirname, join, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import {
  link,
  lstat,
  realpath,
  stat,
  unlink,
  unlinkEventually,
  withCallLimit,
} from '../limited-files.ts';
import type {
  Bounds,
  ListBounds,
  ObjectStore,
  OpenStore,
  SingleObject,
  StoredObject,
} from '../object-store.ts';
import { untilAborted, withRetries } from '../retry.ts';
import { listAction, refuseReplacing, storeError } from '../store-error.ts';
import { fileStoreError, mayPass, syncDirectory } from './errors.ts';
import { type FileRoot, fileUrlOf, findFileRoot, isKeyPart, keyParts } from './paths.ts';
import {
  type FoundFile,
  filesUnder,
  type InaccessibleDirectory,
  ignoreMissing,
  isTemporary,
  readRegularFile,
  removeEmptyDirectories,
  removeStaleTemporaryFiles,
} from './read.ts';
import {
  type ErrorWrapper,
  type Link,
  makeDirectory,
  openTemporary,
  publish,
  replaceAtomically,
  type TemporaryFile,
  writeBody,
} from './write.ts';

export interface FileStoreOptions {
  /** Replaces link(2). */
  readonly link?: Link;
}

/**
 * Opens a backup store in a local directory, or next to the snapshot file that `path` names. The
 * disk is not read until first use, so it may be mounted later. See `findFileRoot` for why a
 * missing directory is an error rather than an empty backup store.
 */
export function openFileStore(path: string, options: FileStoreOptions = {}): OpenStore {
  const absolute = resolve(path);
  const objects = new FileStore(
    absolute,
    options.link === undefined ? link : withCallLimit(options.link),
  );
  return { objects, single: (bounds) => singleFile(absolute, bounds), canBeUnmounted: true };
}

class FileStore implements ObjectStore {
  readonly place: string;
  readonly #path: string;
  readonly #link: Link;
  /** The temporary files in the last listing, of both live and dead writers. */
  #temporary: readonly FoundFile[] = [];
  /** The directory's identity at the last listing. */
  #listedIdentity: string | null = null;

  constructor(path: string, link: Link) {
    this.#path = path;
    this.#link = link;
    this.place = fileUrlOf(path);
  }

  async list(
    prefix: string,
    { signal, except, after = '' }: ListBounds,
  ): Promise<readonly StoredObject[]> {
    const listing = this.#withRetries(listAction(prefix), signal, async () => {
      const root = await findFileRoot(this.#path);
      this.#listedIdentity = root.identity;
      if (root.identity === null) return [];
      const objects: StoredObject[] = [];
      const temporary: FoundFile[] = [];
      const isExcluded = (key: string) => except !== undefined && key.startsWith(except);
      const enter = (key: string) =>
        (`${key}/`.startsWith(prefix) || prefix.startsWith(`${key}/`)) && !isExcluded(`${key}/`);
      const wants = (key: string, name: string) =>
        isTemporary(name) || (isKeyPart(name) && key.startsWith(prefix) && !isExcluded(key));
      const closed = (found: InaccessibleDirectory) => objects.push({ ...found, sizeBytes: 0 });
      for await (const file of filesUnder(root.directory, { enter, wants, closed, after })) {
        signal.throwIfAborted();
        const { key, name, sizeBytes } = file;
        if (isTemporary(name)) temporary.push(file);
        else objects.push({ key, sizeBytes });
      }
      this.#temporary = temporary;
      await this.#checkSameMount(root);
      return objects.sort((a, b) => (a.key < b.key ? -1 : 1));
    });
    return untilAborted(listing, signal);
  }

  async read(key: string, { signal }: Bounds): Promise<Readable> {
    const doing = `read ${JSON.stringify(key)}`;
    const opening = this.#withRetries(doing, signal, async () => {
      const { path } = await this.#resolveKey(key);
      return await readRegularFile(path, { signal, place: this.place, doing });
    });
    return untilAborted(opening, signal);
  }

  async create(key: string, body: AsyncIterable<Uint8Array>, { signal }: Bounds): Promise<true> {
    const doing = `write ${JSON.stringify(key)}`;
    const wrapErrors: ErrorWrapper = (work) =>
      work.catch((error: unknown) => {
        throw fileStoreError(error, this.place, doing);
      });
    const { root, path, temporary } = await this.#withRetries(doing, signal, () =>
      this.#prepareCreate(key),
    );
    const { file } = temporary;
    try {
      await this.#removeStaleTemporaries(root, temporary);
      await writeBody(file, body, { signal, guard: wrapErrors });
      await wrapErrors(file.close());
      signal.throwIfAborted();
      await wrapErrors(
        publish({ from: temporary.path, to: path, root: root.directory, link: this.#link }),
      );
      return true;
    } catch (error) {
      await discard(temporary, root);
      throw error;
    }
  }

  async replace(key: string, text: string, { signal }: Bounds): Promise<void> {
    refuseReplacing(key, this.place);
    await this.#withRetries(`write ${JSON.stringify(key)}`, signal, async () => {
      const { root, path, temporary } = await this.#openTemporaryFor(
        await this.#resolveKeyForWrite(key),
      );
      try {
        await replaceAtomically(temporary, text, path);
      } catch (error) {
        await discard(temporary, root);
        throw error;
      }
    });
  }

  async remove(key: string, { signal }: Bounds): Promise<void> {
    await this.#withRetries(`remove ${JSON.stringify(key)}`, signal, async () => {
      const { path, root } = await this.#resolveKey(key);
      if ((await ignoreMissing(unlink(path), true)) === null) return;
      await syncDirectory(dirname(path));
      await removeEmptyDirectories(dirname(path), root.directory);
    });
  }

  close(): void {
    // Nothing is open between calls.
  }

  async #withRetries<T>(doing: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    try {
      return await withRetries(work, { signal, mayPass });
    } catch (error) {
      signal.throwIfAborted();
      throw fileStoreError(error, this.place, doing);
    }
  }

  /**
   * Resolves a key to a path. Symbolic links to directories are rejected, because they could lead
   * out of the backup store.
   */
  async #resolveKey(key: string): Promise<ResolvedKey> {
    const parts = keyParts(key, this.place);
    const root = await findFileRoot(this.#path);
    const path = join(root.directory, ...parts);
    for (let depth = 1; depth < parts.length; depth++) {
      const directory = join(root.directory, ...parts.slice(0, depth));
      const info = await ignoreMissing(lstat(directory), true);
      if (info === null) break;
      if (!info.isDirectory()) throw this.#directoryError(`${directory} is not a directory`);
    }
    return { root, path, directories: parts.slice(0, -1) };
  }

  /** Refuses to write if the disk has changed, because the last listing does not apply to it. */
  async #resolveKeyForWrite(key: string): Promise<ResolvedKey> {
    const found = await this.#resolveKey(key);
    if (this.#listedIdentity === null || this.#listedIdentity === found.root.identity) return found;
    throw this.#directoryError(mountChangedDetail);
  }

  async #prepareCreate(key: string): Promise<ResolvedKey & { readonly temporary: TemporaryFile }> {
    const found = await this.#resolveKeyForWrite(key);
    if ((await ignoreMissing(lstat(found.path), true)) !== null)
      throw storeError('exists', { place: this.place, doing: `write ${JSON.stringify(key)}` });
    return this.#openTemporaryFor(found);
  }

  async #openTemporaryFor(
    found: ResolvedKey,
  ): Promise<ResolvedKey & { readonly temporary: TemporaryFile }> {
    const { root, directories } = found;
    if (root.identity === null) {
      await makeDirectory(root.directory);
      await syncDirectory(dirname(root.directory));
    }
    return { ...found, temporary: await openTemporary(root.directory, directories) };
  }

  /**
   * Removes stale temporary files before each write, because they may be filling the disk. Failures
   * are retried next time.
   */
  async #removeStaleTemporaries({ directory }: FileRoot, { file }: TemporaryFile): Promise<void> {
    if (this.#temporary.length === 0) return;
    const { mtimeMs: nowMs } = await file.stat();
    const known = this.#temporary;
    this.#temporary = await removeStaleTemporaryFiles(directory, known, nowMs).catch(() => known);
  }

  /** Throws if the disk was mounted or unmounted during a listing, which is then incomplete. */
  async #checkSameMount(before: FileRoot): Promise<void> {
    const after = await findFileRoot(this.#path);
    if (after.identity !== before.identity) throw this.#directoryError(mountChangedDetail);
  }

  #directoryError(detail: string) {
    return storeError('failed', { place: this.place, doing: 'use its directory', detail });
  }
}

const mountChangedDetail = 'its disk was mounted or unmounted during the operation';

interface ResolvedKey {
  readonly root: FileRoot;
  readonly path: string;
  readonly directories: readonly string[];
}

/**
 * Removes a temporary file after an error. Further errors are ignored, because the first one is
 * reported. A file that cannot be removed now is cleaned up once it is stale.
 */
async function discard({ file, path }: TemporaryFile, root: FileRoot): Promise<void> {
  await file.close().catch(() => undefined);
  await unlinkEventually(path).catch(() => undefined);
  await removeEmptyDirectories(dirname(path), root.directory).catch(() => undefined);
}

async function singleFile(path: string, { signal }: Bounds): Promise<SingleObject | null> {
  const place = fileUrlOf(path);
  const doing = 'read the snapshot file';
  signal.throwIfAborted();
  await findFileRoot(path);
  try {
    const info = await ignoreMissing(stat(path), true);
    if (!info?.isFile()) return null;
    return {
      name: path,
      sizeBytes: info.size,
      modifiedAt: info.mtime.toISOString(),
      read: async (bounds) => {
        try {
          return await readRegularFile(await realpath(path), { ...bounds, place, doing });
        } catch (error) {
          bounds.signal.throwIfAborted();
          throw fileStoreError(error, place, doing);
        }
      },
    };
  } catch (error) {
    throw fileStoreError(error, place, doing);
  }
}
