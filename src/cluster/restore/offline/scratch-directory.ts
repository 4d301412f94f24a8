import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { z } from 'zod';
import { readSmallFile } from '../../../adapters/etcd/data-dir/small-file.ts';
import {
  identifyProcess,
  isSameProcessAlive,
  type ProcessIdentity,
} from '../../../adapters/etcd/process/proc.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { nullIfMissing } from '../../../base/files/missing.ts';

/**
 * Matches `scratch-<pid>-<start>-<boot id>-<random>`. The name includes the owner, so a scratch
 * directory never exists without one.
 */
const scratchName = /^scratch-(\d+)-(\d+)-([0-9a-f-]{36})-\w{6}$/;
const identityFile = 'etcd.json';
const killTimeoutMs = 10_000;

const identitySchema = z.object({
  pid: z.int().positive(),
  startTime: z.string().regex(/^\d+$/),
  bootId: z.string().min(1),
});

/** Creates a private directory in `parentDir`. The caller must remove it. */
export async function makeScratchDirectory(parentDir: string): Promise<string> {
  const self = await identifyProcess(process.pid);
  if (self === null) throw new Error('this process is not in the process table');
  const { pid, startTime, bootId } = self;
  return mkdtemp(join(parentDir, `scratch-${pid}-${startTime}-${bootId}-`));
}

/** Records which process runs in a scratch directory. */
export async function recordScratchProcess(directory: string, pid: number): Promise<void> {
  const identity = await identifyProcess(pid);
  if (identity === null) return;
  await writeFile(join(directory, identityFile), JSON.stringify(identity), { mode: 0o600 });
}

/**
 * Removes the scratch directories that a killed e2d left in `parentDir`, after killing their etcds,
 * and returns their names. Directories of a running e2d are kept.
 */
export async function removeStaleScratch(parentDir: string): Promise<readonly string[]> {
  const removed: string[] = [];
  for (const name of (await readdir(parentDir).catch(nullIfMissing)) ?? []) {
    const owner = ownerOf(name);
    if (owner === null || (await isSameProcessAlive(owner))) continue;
    const directory = join(parentDir, name);
    const leftover = await leftoverScratchProcess(directory);
    if (leftover !== null) await killAndWait(leftover);
    await rm(directory, { recursive: true, force: true });
    removed.push(name);
  }
  return removed;
}

function ownerOf(name: string): ProcessIdentity | null {
  const [, pid, startTime, bootId] = scratchName.exec(name) ?? [];
  if (pid === undefined || startTime === undefined || bootId === undefined) return null;
  return { pid: Number(pid), startTime, bootId };
}

async function leftoverScratchProcess(directory: string): Promise<ProcessIdentity | null> {
  try {
    return identitySchema.parse(JSON.parse(await readSmallFile(join(directory, identityFile))));
  } catch {
    // The file is missing or partial, so etcd never served. It dies when its log pipe closes.
    return null;
  }
}

async function killAndWait(leftover: ProcessIdentity): Promise<void> {
  for (let waitedMs = 0; await isSameProcessAlive(leftover); waitedMs += 20) {
    if (waitedMs > killTimeoutMs) {
      throw new E2dError(`Cannot kill a leftover scratch etcd (process ${leftover.pid}).`, {
        code: 'E2D_ETCD_STUCK',
        remedy: 'Check for an unresponsive disk.',
      });
    }
    try {
      process.kill(leftover.pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    await pause(20);
  }
}
