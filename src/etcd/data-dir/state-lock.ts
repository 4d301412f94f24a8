import { randomBytes } from 'node:crypto';
import { link, open, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import { takesNoWrites } from '../../errors/disk-trouble.ts';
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
  /** Tells two locks of one process apart. */
  nonce: z.string().min(1),
  /** The folder that it was made for: a copy of the folder is another one. */
  folder: z.object({ path: z.string(), id: z.string() }).optional(),
});
type Holder = z.infer<typeof holderSchema>;

export interface StateLock {
  readonly path: string;
  /** Gives the lock up; only if it is still this one. */
  release(): Promise<void>;
}

const attempts = 10;

/**
 * Makes sure that one e2d only works with a state dir. The lock is a file that names its holder;
 * one whose holder has ended (or ran before the last boot) is taken over. It appears with its text
 * in it (a hard link of a finished file), so that nobody ever reads a half-written one.
 *
 * What e2d removes from a full disk it removes under this lock, which must take no new room itself:
 * so the file of a former lock stays as `e2d.lock.free`, and is written over for the next one.
 * Throws `E2D_ALREADY_RUNNING`.
 */
export async function acquireStateLock(stateDir: string): Promise<StateLock> {
  await ensureStateDir(stateDir);
  const path = join(stateDir, 'e2d.lock');
  const self = await identifyProcess(process.pid);
  if (self === null) throw new Error('this process is not in /proc');
  const nonce = randomBytes(8).toString('hex');
  const folder = { path: resolve(stateDir), id: await idOf(stateDir) };
  const text = `${JSON.stringify({ ...self, nonce, folder } satisfies Holder)}\n`;
  const draft = `${path}.${nonce}`;
  try {
    await writeDraft(draft, text, freeIn(stateDir)).catch(async (problem) => {
      if (!takesNoWrites(problem)) throw problem;
      // The lock that a killed e2d has left has room for ours.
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
  throw alreadyRunning(stateDir, 'several others that are starting right now');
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

/** Writes the text over that of a former lock, in the same block of the disk, if there is one. */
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

/**
 * Throws while the holder lives. Else puts the lock out of the way, if it is still the stale one.
 */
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
  // Another e2d has taken the stale lock over between our look and our rename: give it back.
  await linkUnlessThere(grave, path);
  await rm(grave, { force: true });
}

/** Tells whether there was a file to rename. */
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
  return new E2dError(`The state dir ${stateDir} is in use by another e2d: ${holder}.`, {
    code: 'E2D_ALREADY_RUNNING',
    remedy: 'Stop the other e2d, or give this one a --data-dir (and --state-dir) of its own.',
  });
}

/**
 * Makes the error for a copied state dir. It does not say to stop the holder of the lock: that
 * would stop a node that is well.
 */
function copied(stateDir: string, holder: { readonly pid: number; readonly path: string }) {
  return new E2dError(
    `The state dir ${stateDir} is a copy: its lock names process ${holder.pid}, which is the e2d ` +
      `of ${holder.path}.`,
    {
      code: 'E2D_ALREADY_RUNNING',
      remedy:
        'Leave that e2d alone, and start this node with an empty --data-dir (and --state-dir): ' +
        'two nodes cannot be one member.',
    },
  );
}
