import { lstat } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { OwnData } from '../../../machines/disk-facts.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { textOf } from '../../errors/e2d-error.ts';

/** These errors describe the path itself. Any other only means that it is not accessible now. */
const invalidPathCodes = new Set(['ENOTDIR', 'ELOOP', 'ENAMETOOLONG']);

/**
 * Returns the state of the data after reading the data dir failed. A missing permission, an
 * unresponsive disk or too many open files say nothing about the data itself (S1).
 */
export async function inaccessibleData(dataDir: string, error: unknown): Promise<OwnData> {
  const { code = '', path = dataDir } = error as NodeJS.ErrnoException;
  const problem = `${dataDir} cannot be read: ${textOf(error)}`;
  if (invalidPathCodes.has(code)) return { kind: 'unreadable', problem };
  if (code === 'EACCES' || code === 'EPERM') return permissionDenied(dataDir, path);
  if (code === 'EIO') return { kind: 'unknown', problem, remedy: brokenDiskRemedy };
  return { kind: 'unknown', problem };
}

const brokenDiskRemedy =
  'check the kernel log; if the disk has failed permanently, mount an empty disk in its place';

async function permissionDenied(dataDir: string, path: string): Promise<OwnData> {
  const user = process.geteuid?.() ?? 0;
  const group = process.getegid?.() ?? 0;
  const { shown: visiblePath, uid } = await nearestVisible(path);
  return {
    kind: 'unknown',
    problem: `e2d runs as user ${user} and cannot access ${visiblePath}, which belongs to user ${uid}`,
    remedy:
      uid === user
        ? `chmod -R u+rwX ${shellQuote(dataDir)}`
        : `chown -R ${user}:${group} ${shellQuote(dataDir)}`,
  };
}

/** Returns the path itself, or its nearest ancestor whose owner can be read. */
async function nearestVisible(
  path: string,
): Promise<{ readonly shown: string; readonly uid: number }> {
  try {
    return { shown: path, uid: (await lstat(path)).uid };
  } catch (error) {
    if (path === dirname(path)) throw error;
    return nearestVisible(dirname(path));
  }
}
