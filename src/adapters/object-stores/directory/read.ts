import { constants } from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { lstat, type OpenFile, open, readdir, rmdir, unlink } from '../limited-files.ts';
import type { Bounds } from '../object-store.ts';
import { type StoreErrorDetails, storeError } from '../store-error.ts';
import { codeOf, fileStoreError, isForbidden } from './errors.ts';
import { isKeyPart, TEMPORARY_PREFIX } from './paths.ts';

export type FileReadContext = Bounds & Pick<StoreErrorDetails, 'place' | 'doing'>;

/** Each read has a fixed cost and needs a new buffer, so a large file gets larger chunks. */
const MIN_CHUNK_BYTES = 64 * 1024;
const MAX_CHUNK_BYTES = 1024 * 1024;

/**
 * Opens a regular file as a stream. Failures before the file is open reject with the system error.
 */
export async function readRegularFile(path: string, context: FileReadContext): Promise<Readable> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const info = await file.stat();
    if (!info.isFile()) {
      const problem = info.isDirectory() ? 'missing' : 'failed';
      throw storeError(problem, { ...context, detail: `${path} is not a regular file` });
    }
    context.signal.throwIfAborted();
    const chunkBytes = Math.min(Math.max(info.size, MIN_CHUNK_BYTES), MAX_CHUNK_BYTES);
    return streamOf(file, chunkBytes, context);
  } catch (error) {
    await file.close();
    throw error;
  }
}

function streamOf(file: OpenFile, chunkBytes: number, context: FileReadContext): Readable {
  return new Readable({
    highWaterMark: chunkBytes,
    signal: context.signal,
    read() {
      file.read(Buffer.allocUnsafe(chunkBytes), 0, chunkBytes).then(
        ({ bytesRead, buffer }) => {
          this.push(bytesRead === 0 ? null : buffer.subarray(0, bytesRead));
        },
        (error: unknown) => this.destroy(fileStoreError(error, context.place, context.doing)),
      );
    },
    destroy(error, done) {
      file.close().then(
        () => done(error),
        (closeError: unknown) =>
          done(error ?? fileStoreError(closeError, context.place, context.doing)),
      );
    },
  });
}

export interface FoundFile {
  /** Relative to the directory that was walked. */
  readonly key: string;
  readonly name: string;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
}

/** A directory that this process has no permission to read. */
export interface InaccessibleDirectory {
  /** Ends with `/`. */
  readonly key: string;
  readonly problem: string;
}

interface WalkOptions {
  readonly enter: (key: string) => boolean;
  /** Returns false for a file that the caller has no use for, which saves examining it. */
  readonly wants: (key: string, name: string) => boolean;
  readonly closed?: (directory: InaccessibleDirectory) => void;
  /** Only keys that sort after this one are visited. */
  readonly after?: string;
  /** The subdirectory that the recursion has reached, relative to the walked directory. */
  readonly below?: string;
}

const STALE_TEMPORARY_MS = 24 * 60 * 60 * 1000;

/**
 * Yields the regular files in `directory` and in the subdirectories that `enter` accepts. Symbolic
 * links are neither followed nor yielded. Entries that disappear during the walk are skipped, but
 * `directory` itself must exist. `closed` is called for each unreadable subdirectory. Without it,
 * such a directory is an error.
 */
export async function* filesUnder(
  directory: string,
  options: WalkOptions,
): AsyncGenerator<FoundFile> {
  const { enter, wants, closed, after = '', below = '' } = options;
  const names = await ignoreMissing(readdir(join(directory, below)), below !== '').catch(
    (error) => {
      if (below === '' || closed === undefined || !isForbidden(error)) throw error;
      closed({ key: `${below}/`, problem: textOf(error) });
      return null;
    },
  );
  for (const name of names ?? []) {
    const key = below === '' ? name : `${below}/${name}`;
    if (`${key}/` < after && !after.startsWith(`${key}/`)) continue;
    const isWanted = key > after && wants(key, name);
    if (!isWanted && !enter(key)) continue;
    const info = await ignoreMissing(lstat(join(directory, key)), true);
    if (info?.isDirectory() && isKeyPart(name) && enter(key)) {
      yield* filesUnder(directory, { ...options, below: key });
    }
    if (info?.isFile() && isWanted)
      yield { key, name, sizeBytes: info.size, modifiedMs: info.mtimeMs };
  }
}

export function isTemporary(name: string): boolean {
  return name.startsWith(TEMPORARY_PREFIX);
}

/**
 * Removes the temporary files that have not been written for a day, and returns the rest, which may
 * belong to another running e2d. `nowMs` is the file system's own time, because a file server's
 * clock may differ.
 */
export async function removeStaleTemporaryFiles(
  directory: string,
  temporary: readonly FoundFile[],
  nowMs: number,
): Promise<readonly FoundFile[]> {
  const isStale = ({ modifiedMs }: FoundFile) => modifiedMs <= nowMs - STALE_TEMPORARY_MS;
  for (const { key } of temporary.filter(isStale)) {
    const path = join(directory, key);
    await ignoreMissing(unlink(path), true);
    await removeEmptyDirectories(dirname(path), directory);
  }
  return temporary.filter((file) => !isStale(file));
}

/** Removes `from` and its parents while they are empty, but never `root`. */
export async function removeEmptyDirectories(from: string, root: string): Promise<void> {
  for (let directory = from; directory !== root; directory = dirname(directory)) {
    try {
      await rmdir(directory);
    } catch (error) {
      if (/^(ENOTEMPTY|EEXIST)$/.test(codeOf(error))) return;
      if (codeOf(error) !== 'ENOENT') throw error;
    }
  }
}

export async function ignoreMissing<T>(work: Promise<T>, mayBeMissing: boolean): Promise<T | null> {
  try {
    return await work;
  } catch (error) {
    if (mayBeMissing && codeOf(error) === 'ENOENT') return null;
    throw error;
  }
}
