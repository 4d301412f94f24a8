import { lstat, stat } from 'node:fs/promises';

/** Creating an error doubles the cost of the call. Older versions of Node.js throw anyway. */
const withoutError = { bigint: false, throwIfNoEntry: false } as const;

/** Follows links. A path that cannot be examined is an error, not a missing file. */
export function exists(path: string): Promise<boolean> {
  return stat(path, withoutError).then((info) => info !== undefined, falseIfMissing);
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
