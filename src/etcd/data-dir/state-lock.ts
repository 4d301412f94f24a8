import { randomBytes } from 'node:crypto';
import { link, open, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { isDiskUnwritable } from '../../errors/disk-trouble.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import { jsonOrNull } from '../../errors/json-or-null.ts';
import { nullIfMissing } from '../../files/missing.ts';
import { identifyProcess, isSameProcessAlive } from '../process/proc.ts';
import { ensureStateDir } from './ensure-data-dir.ts';
import { readSmallFile } from './small-file.ts';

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

const attempts = 10;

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
  const folder = { path: resolve(stateDir), id: await idOf(stateDir) };
  const text = `${JSON.stringify({ ...self, nonce, folder } satisfies Holder)}\n`;
  const draft = `${path}.${nonce}`;
  try {
    await writeDraft(draft, text, freeIn(stateDir)).catch(async (problem) => {
      if (!isDiskUnwritable(problem)) throw problem;
      // Reuse the disk space of the lock that a killed e2d left behind.
      await clearIfStale(path, stateDir, `${draft}.old`);
      await writeDraft(draft, text, freeIn(stateDir));
    });
    for (let attempt = 0; attempt < attempts; attempt += 1) {
      if (await linkUnlessThere(draft, path)) {
        return { path, release: () => release(path, text, freeIn(stateDir)) };
      }
      await clearIfStale(path, stateDir, `${draft}.old`);
    }
  } finally {
    await rm(draft, { force: true });
  }
  throw alreadyRunning(stateDir, 'several processes are starting at the same time');
}

/** Tells whether a running process holds the lock. Changes nothing. */
export async function isStateLockHeld(stateDir: string): Promise<boolean> {
  const holder = parseHolder((await readOrNull(join(stateDir, 'e2d.lock'))) ?? '');
  return holder !== null && (await isSameProcessAlive(holder));
}

async function release(path: string, text: string, free: string): Promise<void> {
  if ((await readOrNull(path)) === text) await renameIfThere(path, free);
}

function freeIn(stateDir: string): string {
  return join(stateDir, 'e2d.lock.free');
}

/** Overwrites a released lock file if there is one, to reuse its disk block. */
async function writeDraft(draft: string, text: string, free: string): Promise<void> {
  if (!(await renameIfThere(free, draft))) {
    return writeFile(draft, text, { mode: 0o600 });
  }
  const file = await open(draft, 'r+');
  try {
    await file.write(text, 0);
    await file.truncate(Buffer.byteLength(text));
  } finally {
    await file.close();
  }
}

/** Throws if the holder is alive. Otherwise removes the lock, if it is still the stale one. */
async function clearIfStale(path: string, stateDir: string, grave: string): Promise<void> {
  const seen = await readOrNull(path);
  if (seen === null) return;
  const holder = parseHolder(seen);
  if (holder !== null && (await isSameProcessAlive(holder))) {
    const { folder } = holder;
    const isCopy = folder !== undefined && folder.id !== (await idOf(stateDir));
    throw isCopy
      ? copied(stateDir, { pid: holder.pid, path: folder.path })
      : alreadyRunning(stateDir, `process ${holder.pid}`);
  }
  if (!(await renameIfThere(path, grave))) return;
  if ((await readOrNull(grave)) === seen) {
    await renameIfThere(grave, freeIn(stateDir));
    return;
  }
  // Another e2d took over the stale lock between our read and our rename, so restore its lock.
  await linkUnlessThere(grave, path);
  await rm(grave, { force: true });
}

/** Returns false if there was no file to rename. */
async function renameIfThere(from: string, to: string): Promise<boolean> {
  return (await rename(from, to).catch(nullIfMissing)) !== null;
}

async function idOf(folder: string): Promise<string> {
  const { dev, ino } = await stat(folder, { bigint: true });
  return `${dev}:${ino}`;
}

function parseHolder(text: string): Holder | null {
  return holderSchema.safeParse(jsonOrNull(text)).data ?? null;
}

async function linkUnlessThere(from: string, to: string): Promise<boolean> {
  try {
    await link(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

async function readOrNull(path: string): Promise<string | null> {
  return readSmallFile(path).catch(nullIfMissing);
}

function alreadyRunning(stateDir: string, holder: string): E2dError {
  return new E2dError(`The state directory ${stateDir} is in use by another e2d: ${holder}.`, {
    code: 'E2D_ALREADY_RUNNING',
    remedy: 'Stop the other e2d, or give this one its own --data-dir (and --state-dir).',
  });
}

/**
 * The error for a copied state dir. It must not advise stopping the holder, which is a healthy
 * node.
 */
function copied(stateDir: string, holder: { readonly pid: number; readonly path: string }) {
  return new E2dError(
    `The state directory ${stateDir} is a copy: its lock file belongs to process ` +
      `${holder.pid}, the e2d that uses ${holder.path}.`,
    {
      code: 'E2D_ALREADY_RUNNING',
      remedy:
        'Leave that e2d running, and start this node with an empty --data-dir (and ' +
        '--state-dir). Two nodes cannot share one member.',
    },
  );
}
