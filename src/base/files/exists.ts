import { lstat, stat } from 'node:fs/promises';

/** Follows links. A path that cannot be examined is an error, not a missing file. */
export function exists(path: string): Promise<boolean> {
  return stat(path).then(() => true, falseIfMissing);
}

/** Like `exists`, but also true for a dangling link. */
export function isTaken(path: string): Promise<boolean> {
  return lstat(path).then(() => true, falseIfMissing);
}

/** Returns false also if the path cannot be examined. */
export function isKnownToExist(path: string): Promise<boolean> {
  return exists(path).catch(() => false);
}

export async function isFile(path: string): Promise<boolean> {
  return (await stat(path).catch(() => null))?.isFile() ?? false;
}

function falseIfMissing(error: NodeJS.ErrnoException): false {
  if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return false;
  throw error;
}
