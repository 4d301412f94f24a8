import { dirname, resolve } from 'node:path';
import { option } from '../../../../machines/advice/wording.ts';
import { shellQuote } from '../../../../machines/shell-quote.ts';
import { say } from '../../../base/errors/say.ts';
import { mkdir, stat } from '../limited-files.ts';
import { storeError } from '../store-error.ts';
import { codeOf, fileStoreError, syncDirectory } from './errors.ts';

/** The directory of a backup store on disk, and how it relates to the configured path. */
export interface FileRoot {
  readonly directory: string;
  /**
   * True if the path is the original e2d's single snapshot file. The directory is then next to that
   * file, and may not exist yet.
   */
  readonly isNextToFile: boolean;
  /**
   * The directory's device and inode, or null if it does not exist. A change means that a disk was
   * mounted or unmounted.
   */
  readonly identity: string | null;
}

/**
 * Finds the directory of the backup store at `path`: `path` itself if it is a directory, or
 * `<path>.e2d` if it is a regular file.
 *
 * A missing path is never treated as an empty backup store, because an unmounted backup disk looks
 * the same. A cluster that lost its disks would then bootstrap empty although its snapshots are
 * safe (S1, S7). An existing parent proves nothing either, because it may be the bare mount point.
 * So only `makeFileRoot` creates the directory, at an operator's request. Only `<path>.e2d` may be
 * missing, because the file shows that the disk is mounted.
 */
export async function findFileRoot(path: string): Promise<FileRoot> {
  const found = await statPath(path);
  const siblingPath = `${path}.e2d`;
  if (found?.isDirectory) return { directory: path, isNextToFile: false, identity: found.identity };
  const siblingInfo = await statPath(siblingPath);
  if (siblingInfo?.isDirectory)
    return { directory: siblingPath, isNextToFile: true, identity: siblingInfo.identity };
  if (found === null) throw missingDirectoryError(path);
  if (found.isFile && siblingInfo === null)
    return { directory: siblingPath, isNextToFile: true, identity: null };
  throw storeError('failed', {
    place: fileUrlOf(path),
    doing: 'open its directory',
    detail: `${found.isFile ? siblingPath : path} is not a directory`,
    remedy: say`Set ${option('snapshot-backup-url')} to a directory.`,
  });
}

/** Creates a backup store's directory, unless it exists. The parent must exist. */
export async function makeFileRoot(path: string): Promise<void> {
  const directory = resolve(path);
  try {
    await mkdir(directory, { mode: 0o700 });
    await syncDirectory(dirname(directory));
  } catch (error) {
    if (codeOf(error) !== 'EEXIST')
      throw fileStoreError(error, fileUrlOf(directory), 'create its directory');
  }
}

export function fileUrlOf(path: string): string {
  return `file://${path}`;
}

interface PathInfo {
  readonly isDirectory: boolean;
  readonly isFile: boolean;
  readonly identity: string;
}

async function statPath(path: string): Promise<PathInfo | null> {
  try {
    const found = await stat(path, { bigint: true });
    const identity = `${found.dev}:${found.ino}`;
    return { isDirectory: found.isDirectory(), isFile: found.isFile(), identity };
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw fileStoreError(error, fileUrlOf(path), 'open its directory');
  }
}

function missingDirectoryError(path: string) {
  return storeError('missing', {
    place: fileUrlOf(path),
    doing: 'open its directory',
    detail: 'e2d does not create it automatically',
    remedy:
      'Check that the path is correct and the same on every node, and that its disk or share ' +
      'is mounted. Only if no node has used this backup store before, run ' +
      `"mkdir -p ${shellQuote(path)}".`,
  });
}

/** This root-owned directory at the top of a disk cannot be listed, and never holds an object. */
const LOST_AND_FOUND = 'lost+found';
/**
 * The prefix for the names of files that are being written. A name that begins with a dot is never
 * an object.
 */
export const TEMPORARY_PREFIX = '.e2d-tmp-';

/**
 * Checks whether a file or directory name is valid in a key. Names that start with a dot are not:
 * '.', '..', e2d's temporary files, and names that file systems create (`.snapshot`, `.nfs...`).
 */
export function isKeyPart(name: string): boolean {
  return name !== '' && !name.startsWith('.') && name !== LOST_AND_FOUND && !/[/\0]/.test(name);
}

/**
 * Splits a key into its parts. Throws if the key would escape the backup store or be hidden in it.
 */
export function keyParts(key: string, storeUrl: string): readonly string[] {
  const parts = key.split('/');
  if (parts.every(isKeyPart)) return parts;
  throw storeError('failed', {
    place: storeUrl,
    doing: `use the key ${JSON.stringify(key)}`,
    detail: 'each part of a key must be a file name that does not start with a dot',
    remedy: 'Pass a snapshot ID from "e2d snapshot list".',
  });
}
