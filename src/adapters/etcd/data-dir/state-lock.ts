import { randomBytes } from 'node:crypto';
import { link, open, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { outsideHelm, words } from '../../../../machines/advice/wording.ts';
import { isDiskUnwritable } from '../../../base/errors/disk-errors.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { identifyProcess, isSameProcessAlive } from '../process/proc.ts';
import { ensureStateDir } from './ensure-data-dir.ts';
import { readSmallFileIfPresent } from './small-file.ts';

const holderSchema = z.object({
  pid: z.int().positive(),
  startTime: z.string().min(1),
  bootId: z.string().min(1),
  /** Distinguishes two locks of the same process. */
  nonce: z.string().min(1),
  /** The directory that the lock was created for, to detect a copy of that directory. */
  folder: z.object({ path: z.string(), id: z.string() }).optional(),
});
type Holder = z.infer<typeof holderSchema>;

export interface StateLock {
  readonly path: string;
  /** Releases the lock, unless another one has replaced it. */
  release(): Promise<void>;
}

const maxAttempts = 10;

/**
 * Ensures that only one e2d uses a state dir. The lock is a file that names its holder, and is
 * taken over if the holder has exited or ran before the last boot. It is created as a hard link to
 * a complete file, so it is never read half-written. Throws `E2D_ALREADY_RUNNING`.
 *
 * e2d frees space on a full disk under this lock, so taking it must not need new disk space. A
 * released lock file is therefore kept as `e2d.lock.free`, and overwritten for the next lock.
 */
export async function acquireStateLock(stateDir: string): Promise<StateLock> {
  await ensureStateDir(stateDir);
  const path = join(stateDir, 'e2d.lock');
  const self = await identifyProcess(process.pid);
  if (self === null) throw new Error('cannot find this process in /proc');
  const nonce = randomBytes(8).toString('hex');
  const directory = { path: resolve(stateDir), id: await idOf(stateDir) };
  const text = `${JSON.stringify({ ...self, nonce, folder: directory } satisfies Holder)}\n`;
  const tempPath = `${path}.${nonce}`;
  try {
    await writeTempLock(tempPath, text, releasedLockPath(stateDir)).catch(async (problem) => {
      if (!isDiskUnwritable(problem)) throw problem;
      // Reuse the disk space of the lock that a killed e2d left behind.
      await clearIfStale(path, stateDir, `${tempPath}.old`);
      await writeTempLock(tempPath, text, releasedLockPath(stateDir));
    });
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      if (await linkIfAbsent(tempPath, path)) {
        return { path, release: () => release(path, text, releasedLockPath(stateDir)) };
      }
      await clearIfStale(path, stateDir, `${tempPath}.old`);
    }
  } finally {
    await rm(tempPath, { force: true });
  }
  throw alreadyRunning(stateDir, 'several processes are starting at the same time');
}

/** Tells whether a running process holds the lock. Changes nothing. */
export async function isStateLockHeld(stateDir: string): Promise<boolean> {
  const holder = parseHolder((await readSmallFileIfPresent(join(stateDir, 'e2d.lock'))) ?? '');
  return holder !== null && (await isSameProcessAlive(holder));
}

async function release(path: string, text: string, releasedPath: string): Promise<void> {
  if ((await readSmallFileIfPresent(path)) === text) await renameIfExists(path, releasedPath);
}

function releasedLockPath(stateDir: string): string {
  return join(stateDir, 'e2d.lock.free');
}

/** Overwrites a released lock file if there is one, to reuse its disk block. */
async function writeTempLock(tempPath: string, text: string, releasedPath: string): Promise<void> {
  if (!(await renameIfExists(releasedPath, tempPath))) {
    return writeFile(tempPath, text, { mode: 0o600 });
  }
  const file = await open(tempPath, 'r+');
  try {
    await file.write(text, 0);
    await file.truncate(Buffer.byteLength(text));
  } finally {
    await file.close();
  }
}

/** Throws if the holder is alive. Otherwise removes the lock, if it is still the stale one. */
async function clearIfStale(path: string, stateDir: string, stalePath: string): Promise<void> {
  const content = await readSmallFileIfPresent(path);
  if (content === null) return;
  const holder = parseHolder(content);
  if (holder !== null && (await isSameProcessAlive(holder))) {
    const { folder: lockedDirectory } = holder;
    const isCopy = lockedDirectory !== undefined && lockedDirectory.id !== (await idOf(stateDir));
    throw isCopy
      ? copiedStateDirError(stateDir, { pid: holder.pid, path: lockedDirectory.path })
      : alreadyRunning(stateDir, `process ${holder.pid}`);
  }
  if (!(await renameIfExists(path, stalePath))) return;
  if ((await readSmallFileIfPresent(stalePath)) === content) {
    await renameIfExists(stalePath, releasedLockPath(stateDir));
    return;
  }
  // Another e2d took over the stale lock between our read and our rename, so restore its lock.
  await linkIfAbsent(stalePath, path);
  await rm(stalePath, { force: true });
}

/** Returns false if there was no file to rename. */
async function renameIfExists(from: string, to: string): Promise<boolean> {
  return (await rename(from, to).catch(nullIfMissing)) !== null;
}

async function idOf(directory: string): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  return `${dev}:${ino}`;
}

function parseHolder(text: string): Holder | null {
  return holderSchema.safeParse(jsonOrNull(text)).data ?? null;
}

async function linkIfAbsent(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

function alreadyRunning(stateDir: string, holder: string): E2dError {
  return new E2dError(`The state directory ${stateDir} is in use by another e2d: ${holder}.`, {
    code: 'E2D_ALREADY_RUNNING',
    remedy: words`Stop the other e2d${outsideHelm(', or give this one its own --state-dir. A node also needs its own --data-dir')}.`,
  });
}

/**
 * The error for a copied state dir. It must not advise stopping the holder, which is a healthy
 * node.
 */
function copiedStateDirError(
  stateDir: string,
  holder: { readonly pid: number; readonly path: string },
) {
  return new E2dError(
    `The state directory ${stateDir} is a copy: its lock file belongs to process ` +
      `${holder.pid}, the e2d that uses ${holder.path}.`,
    {
      code: 'E2D_ALREADY_RUNNING',
      remedy: words`Leave that e2d running, and ${{ action: 'separate-data' }}. Two nodes cannot share one member.`,
    },
  );
}
