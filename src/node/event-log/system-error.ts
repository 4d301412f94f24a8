import { textOf } from '../../base/errors/e2d-error.ts';

const messages: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EDQUOT: 'disk quota exceeded',
  EIO: 'disk I/O error (EIO)',
  EISDIR: 'it is a directory',
  EMFILE: 'too many open files',
  ENOENT: 'no such file or directory',
  ENOSPC: 'no space left on device',
  ENOTDIR: 'part of the path is not a directory',
  EPERM: 'operation not permitted',
  EROFS: 'the file system is read-only',
};

/** Describes a system error and its file, phrased as the end of a sentence. */
export function describeSystemError(thrown: unknown): string {
  const code = field(thrown, 'code');
  const known = code === undefined ? undefined : messages[code];
  if (known === undefined) return textOf(thrown);
  const path = field(thrown, 'path');
  return path === undefined ? known : `${known} (${path})`;
}

function field(thrown: unknown, name: string): string | undefined {
  const value: unknown = thrown instanceof Error ? Reflect.get(thrown, name) : undefined;
  return typeof value === 'string' ? value : undefined;
}
