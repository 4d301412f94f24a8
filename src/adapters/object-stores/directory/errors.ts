import { shellQuote } from '../../../../machines/shell-quote.ts';
import { readOnlyRemedy } from '../../../base/errors/disk-errors.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { NoAnswer } from '../call-limits.ts';
import { open } from '../limited-files.ts';
import { type StoreProblem, storeError } from '../store-error.ts';

const problemsByCode: Readonly<Record<string, StoreProblem>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EACCES: 'denied',
  EPERM: 'denied',
  EROFS: 'denied',
  ENOENT: 'missing',
  EEXIST: 'exists',
  ETIMEDOUT: 'unreachable',
  EHOSTDOWN: 'unreachable',
  EHOSTUNREACH: 'unreachable',
};

/** Returns the code of a failed system call, e.g. `ENOENT`, or '' for any other error. */
export function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string'
    ? error.code
    : '';
}

/** Converts a file system error to a backup store error. An `E2dError` is returned unchanged. */
export function fileStoreError(error: unknown, place: string, doing: string): E2dError {
  if (error instanceof E2dError) return error;
  if (error instanceof NoAnswer) {
    const remedy =
      'Check its server, network and mount. e2d resumes as soon as it responds. If you remount ' +
      'it, restart e2d.';
    return storeError('unreachable', { place, doing, cause: error, remedy });
  }
  const remedy = remedyOf(error, place);
  const details = { place, doing, cause: error, ...(remedy === null ? {} : { remedy }) };
  return storeError(problemsByCode[codeOf(error)] ?? 'failed', details);
}

/** Returns a more specific remedy than the default, or null. */
function remedyOf(error: unknown, place: string): string | null {
  if (codeOf(error) === 'EROFS') return readOnlyRemedy;
  if (codeOf(error) === 'ENOSPC') {
    return 'Free space, or keep fewer snapshots. If the disk has space, check its inodes with "df -i".';
  }
  return isForbidden(error) ? ownershipRemedy(place) : null;
}

/**
 * Tells whether this user lacks permission. Another user may have it, unlike on a read-only disk.
 */
export function isForbidden(error: unknown): boolean {
  return /^(EACCES|EPERM)$/.test(codeOf(error));
}

function ownershipRemedy(place: string): string {
  const owner = `${process.geteuid?.()}:${process.getegid?.()}`;
  const command = `chown -R ${owner} ${shellQuote(place.replace(/^file:\/\//, ''))}`;
  return (
    `This process runs as user ${owner}. If the service runs as that user too, run ` +
    `"${command}". Otherwise run this command as the service's user.`
  );
}

/** Checks whether an error is transient, as in a busy process or on a network file system. */
export function mayPass(error: unknown): boolean {
  return /^(EAGAIN|EINTR|EBUSY|EMFILE|ENFILE|ESTALE|ETIMEDOUT)$/.test(codeOf(error));
}

/** Syncs a directory, so that its entries are as durable as the files themselves. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } catch (error) {
    // Some network file systems do not support this, and do not need it.
    if (!/^(EINVAL|ENOTSUP|EOPNOTSUPP|ENOSYS)$/.test(codeOf(error))) throw error;
  } finally {
    await directory.close();
  }
}
