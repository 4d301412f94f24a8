import { dirname, join } from 'node:path';
import { textOf } from '../../errors/e2d-error.ts';
import { isKeyPart, TEMPORARY_PREFIX } from './file-key.ts';
import { codeOf, isForbidden } from './file-store-error.ts';
import { lstat, readdir, rmdir, unlink } from './limited-files.ts';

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
  { enter, closed, after = '', below = '' }: WalkOptions,
): AsyncGenerator<FoundFile> {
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
    const info = await ignoreMissing(lstat(join(directory, key)), true);
    if (info?.isDirectory() && isKeyPart(name) && enter(key)) {
      yield* filesUnder(directory, { enter, ...(closed && { closed }), after, below: key });
    }
    if (info?.isFile() && key > after)
      yield { key, name, sizeBytes: info.size, modifiedMs: info.mtimeMs };
  }
}

export function isTemporary({ name }: FoundFile): boolean {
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
