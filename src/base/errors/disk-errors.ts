import { E2dError, textOf } from './e2d-error.ts';
import { inodeRemedy } from './inodes.ts';
import { say } from './say.ts';

/** The remedy for `EROFS`. */
export const readOnlyRemedy = say`${{ action: 'remount' }}.`;

/** Remedies, by errno name, for errors that last until a disk, a permission or a limit is fixed. */
const remedies: Readonly<Record<string, string>> = {
  ENOSPC: say`${{ action: 'free-space' }}.`,
  EDQUOT: say`${{ action: 'free-space' }}, or raise the quota of the user that runs e2d.`,
  EROFS: readOnlyRemedy,
  EIO: 'Check the disk. Run "dmesg" to see the kernel\'s errors.',
  EMFILE: 'Raise the open file limit for e2d ("ulimit -n", or LimitNOFILE= in systemd).',
  ENFILE: "Raise the system's open file limit (sysctl fs.file-max).",
  EACCES: 'Give the user that runs e2d read and write access.',
  EPERM: 'Give the user that runs e2d read and write access.',
};

export function remedyForErrno(code: string): string | undefined {
  return remedies[code];
}

/** Returns true if an error, or any error that caused it, has one of these errno names. */
export function isCausedBy(error: unknown, codes: readonly string[]): boolean {
  if (!(error instanceof Error)) return false;
  return (
    codes.includes((error as NodeJS.ErrnoException).code ?? '') || isCausedBy(error.cause, codes)
  );
}

/** Tells whether a disk is full or read-only, as it is after an error until it is remounted. */
export function isDiskUnwritable(problem: unknown): boolean {
  const code = problem instanceof Error && 'code' in problem ? problem.code : null;
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EROFS';
}

/**
 * Wraps a file system error in `E2D_DISK` with a remedy, and returns anything else unchanged. The
 * message names `directory` if the system error has no path.
 */
export function explainDiskError(thrown: unknown, directory?: string): unknown {
  if (!(thrown instanceof Error) || thrown instanceof E2dError) return thrown;
  const { code = '', path } = thrown as NodeJS.ErrnoException;
  const remedy = remedies[code];
  // A forbidden port gives the same errno, but without a path.
  const isFileError = path !== undefined || !['EACCES', 'EPERM'].includes(code);
  if (remedy === undefined || !isFileError) return thrown;
  const where = path === undefined && directory !== undefined ? ` in ${directory}` : '';
  return new E2dError(`Cannot read or write a file${where}: ${textOf(thrown)}.`, {
    code: 'E2D_DISK',
    remedy: (code === 'ENOSPC' && path !== undefined && inodeRemedy(path)) || remedy,
    cause: thrown,
  });
}
