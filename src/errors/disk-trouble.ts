import { E2dError, textOf } from './e2d-error.ts';

/** The remedy for `EROFS`. systemd's `ProtectSystem=` makes most paths read-only for a service. */
export const readOnlyRemedy =
  'Mount that disk for writing. Where e2d is a service, its unit must name the folder, too ' +
  '("systemctl edit e2d", with ReadWritePaths= below [Service]); then restart it.';

/** Remedies, by errno name, for errors that last until a disk, a permission or a limit is fixed. */
const remedies: Readonly<Record<string, string>> = {
  ENOSPC: 'Make room on that disk.',
  EDQUOT: 'Make room on that disk, or raise the quota of the user that e2d runs as.',
  EROFS: readOnlyRemedy,
  EIO: 'Look at that disk: the log of the kernel ("dmesg") says more.',
  EMFILE: 'Raise the limit of open files for e2d ("ulimit -n", or LimitNOFILE= of systemd).',
  ENFILE: 'Raise the limit of open files of this machine (sysctl fs.file-max).',
  EACCES: 'Let the user that e2d runs as read and write it.',
  EPERM: 'Let the user that e2d runs as read and write it.',
};

/** Tells whether a disk is full or read-only, as it is after an error until it is remounted. */
export function isDiskUnwritable(problem: unknown): boolean {
  const code = problem instanceof Error && 'code' in problem ? problem.code : null;
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EROFS';
}

/**
 * Wraps a file system error in `E2D_DISK` with a remedy, and returns anything else unchanged. The
 * message names `folder` if the system error has no path.
 */
export function explainDiskTrouble(thrown: unknown, folder?: string): unknown {
  if (!(thrown instanceof Error) || thrown instanceof E2dError) return thrown;
  const { code = '', path } = thrown as NodeJS.ErrnoException;
  const remedy = remedies[code];
  // A forbidden port gives the same errno, but without a path.
  const isOfFiles = path !== undefined || !['EACCES', 'EPERM'].includes(code);
  if (remedy === undefined || !isOfFiles) return thrown;
  const where = path === undefined && folder !== undefined ? ` in ${folder}` : '';
  return new E2dError(`A file that e2d needs${where} cannot be used: ${textOf(thrown)}.`, {
    code: 'E2D_DISK',
    remedy,
    cause: thrown,
  });
}
