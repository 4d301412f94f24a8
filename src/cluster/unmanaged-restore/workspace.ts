import { lstat, mkdir, readdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { runBinary } from '../../adapters/etcd/binaries/run-binary.ts';
import { acquireStateLock } from '../../adapters/etcd/data-dir/state-lock.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { isKnownToExist, isTaken } from '../../base/files/exists.ts';
import { isAtOrAbove, missingMount, readMounts, realPathOf } from '../../base/files/mounts.ts';
import { refused } from '../recovery/refusals.ts';
import type { UnmanagedMember } from './member.ts';
import { give } from './owner.ts';
import { hasReached, readRecord, workName } from './record.ts';

/**
 * Runs `work` as the only restore of this member. Afterwards it removes whatever no confirmed
 * restore needs, including the directories that it had to create.
 */
export async function inWorkspace<T>(
  member: UnmanagedMember,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  const directories = [member.dataDir, ...(member.walDir === null ? [] : [member.walDir])];
  await refuseUnusable(member, directories);
  const created: string[] = [];
  for (const directory of directories) {
    if (await createForEtcd(directory, member, signal)) created.unshift(directory);
  }
  const lock = await acquireStateLock(join(member.dataDir, workName)).catch((error: unknown) => {
    if (!(error instanceof E2dError) || error.code !== 'E2D_ALREADY_RUNNING') throw error;
    throw new E2dError(`Another e2d is restoring ${member.dataDir}.`, {
      code: 'E2D_ALREADY_RUNNING',
      remedy: 'Wait for it, or stop it with Ctrl-C. The same command continues its work.',
    });
  });
  try {
    // A killed command may have left data that takes the space of this one's.
    await removeUnneeded(member, directories);
    return await work();
  } finally {
    await removeUnneeded(member, directories).catch(() => undefined);
    await lock.release();
    await rm(`${lock.path}.free`, { force: true });
    const ifEmpty = [...directories.map((one) => join(one, workName)), ...created];
    for (const directory of ifEmpty) await rmdir(directory).catch(() => undefined);
  }
}

async function refuseUnusable(member: UnmanagedMember, directories: readonly string[]) {
  const { dataDir, walDir, owner, supervisor } = member;
  const uid = process.geteuid?.() ?? 0;
  if (uid !== 0 && (supervisor.kind !== 'other' || (owner?.uid ?? uid) !== uid))
    throw refused(`User ${uid} cannot restore the etcd in ${dataDir}.`, 'Run this as root.');
  if (walDir !== null && isAtOrAbove(join(dataDir, 'member'), walDir)) {
    throw refused(
      `The WAL directory ${walDir} is inside the data that a restore replaces.`,
      `Change etcd's --wal-dir to ${dataDir}/member/wal, or to a directory outside of member.`,
    );
  }
  const mounts = await readMounts();
  for (const directory of directories) {
    // etcd's user must not be able to tell root which units to start, or what to remove.
    const work = join(directory, workName);
    if (((await lstat(work).catch(() => null))?.uid ?? uid) !== uid) {
      throw refused(
        `${work} has the record of an earlier restore, but belongs to another user.`,
        `If you changed its owner, run "chown -R ${uid} ${shellQuote(work)}". Otherwise move it away.`,
      );
    }
    const point = missingMount(await realPathOf(directory), mounts);
    if (point === null) continue;
    throw refused(
      `/etc/fstab lists ${point}, which is not mounted. That disk would later hide the restored data.`,
      `Run "mount ${shellQuote(point)}", or remove it from /etc/fstab.`,
    );
  }
}

/** Returns whether it was missing. All that is built in it inherits its SELinux label. */
async function createForEtcd(directory: string, { owner }: UnmanagedMember, signal: AbortSignal) {
  if (await isTaken(directory)) return false;
  await mkdir(dirname(directory), { recursive: true, mode: 0o755 });
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await give(directory, owner);
  if (await isKnownToExist('/sys/fs/selinux/enforce')) {
    const run = { args: [directory], env: process.env, signal, timeoutMs: 60_000 };
    // Without the tool, the directory keeps the label that etcd itself would have got for it.
    await runBinary('restorecon', run).catch(() => undefined);
  }
  return true;
}

async function removeUnneeded(member: UnmanagedMember, directories: readonly string[]) {
  const record = await readRecord(member);
  const needed = record === null || hasReached(record, 'installed') ? null : record.incoming;
  for (const directory of directories) {
    const found = await readdir(join(directory, workName), { withFileTypes: true }).catch(() => []);
    for (const entry of found) {
      const place = join(workName, entry.name);
      if (entry.isDirectory() && place !== needed)
        await rm(join(directory, place), { recursive: true, force: true });
    }
  }
}
