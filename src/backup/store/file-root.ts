import { dirname, resolve } from 'node:path';
import { codeOf, fileFault, syncFolder } from './file-fault.ts';
import { mkdir, stat } from './limited-files.ts';
import { storeError } from './store-error.ts';

/** The folder of a store on disk, and its relation to the path of the store. */
export interface FileRoot {
  readonly folder: string;
  /**
   * True when the path is the one file of the first e2d: the folder is then beside it, and may not
   * exist yet.
   */
  readonly besideFile: boolean;
  /**
   * The identity of the folder; null while it does not exist. A change means that a disk came or
   * went.
   */
  readonly identity: string | null;
}

/**
 * Finds the folder with the objects of the store at `path`: `path` itself when it is a folder, and
 * `<path>.e2d` when it is a regular file.
 *
 * A path that leads nowhere is never taken for an empty store, even when the folder could be made.
 * A backup disk that is not mounted looks just like that, and a cluster that lost its disks would
 * be founded anew although its snapshots are safe (S1, S7). An existing parent proves nothing
 * either, because it may be the bare mount point. So only `makeFileRoot` makes the folder, when an
 * operator asks for it. Only the folder beside a file may be missing: the file shows that the disk
 * is there.
 */
export async function findFileRoot(path: string): Promise<FileRoot> {
  const found = await kindOf(path);
  const beside = `${path}.e2d`;
  if (found?.isDirectory) return { folder: path, besideFile: false, identity: found.identity };
  const besides = await kindOf(beside);
  if (besides?.isDirectory) return { folder: beside, besideFile: true, identity: besides.identity };
  if (found === null) throw missing(path);
  if (found.isFile && besides === null) return { folder: beside, besideFile: true, identity: null };
  throw storeError('failed', {
    place: placeOf(path),
    doing: 'be opened',
    detail: `${found.isFile ? beside : path} is not a folder`,
    remedy: 'Name a folder with --snapshot-backup-url.',
  });
}

/** Makes the folder of a store in a parent that exists. It is no error when it is there already. */
export async function makeFileRoot(path: string): Promise<void> {
  const folder = resolve(path);
  try {
    await mkdir(folder, { mode: 0o700 });
    await syncFolder(dirname(folder));
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw fileFault(error, placeOf(folder), 'be made');
  }
}

export function placeOf(path: string): string {
  return `file://${path}`;
}

interface Kind {
  readonly isDirectory: boolean;
  readonly isFile: boolean;
  readonly identity: string;
}

async function kindOf(path: string): Promise<Kind | null> {
  try {
    const found = await stat(path, { bigint: true });
    const identity = `${found.dev}:${found.ino}`;
    return { isDirectory: found.isDirectory(), isFile: found.isFile(), identity };
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null;
    throw fileFault(error, placeOf(path), 'be opened');
  }
}

function missing(path: string) {
  return storeError('missing', {
    place: placeOf(path),
    doing: 'be opened',
    detail: 'there is no such folder, and e2d does not make it',
    remedy:
      'Is the path right, the same on every node, and is its disk or share mounted? ' +
      `Only for a store that is new to all nodes make the folder: "mkdir -p ${path}".`,
  });
}
