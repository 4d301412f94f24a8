import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { syncDirectory, syncFile } from '../../files/sync-directory.ts';
import { freeBytesIn } from '../../preflight/free-space.ts';
import { ensureDataDir } from '../data-dir/ensure-data-dir.ts';
import { firstExecutable, readBinaryVersion } from './probe-binaries.ts';

/** A copy must not take the disk space that etcd or a snapshot needs next. */
const reservedBytes = 512 * 1024 * 1024;

export interface CopyRequest {
  readonly version: string;
  /** The path of the etcd binary, which may be `/proc/PID/exe`. */
  readonly etcd: string;
  /** The paths of etcdctl and etcdutl, where they exist. */
  readonly tools: readonly string[];
  /** The directory to create. It appears complete or not at all. */
  readonly target: string;
  /** A directory on the same file system that only this node uses. It is always removed. */
  readonly temporary: string;
}

/** Copies etcd and its tools. Rejects if the disk is too full or the copy does not run there. */
export async function keepCopy(request: CopyRequest, signal: AbortSignal): Promise<void> {
  const { version, etcd, tools, target, temporary } = request;
  await ensureDataDir(dirname(target));
  await rm(temporary, { recursive: true, force: true });
  await assertFreeSpace(dirname(target), [etcd, ...tools]);
  try {
    await mkdir(temporary, { mode: 0o700 });
    await copyExecutable(etcd, join(temporary, 'etcd'));
    // This also detects a noexec mount.
    const copied = await readBinaryVersion(join(temporary, 'etcd'), signal);
    if (copied !== version) throw new Error(`${etcd} changed to etcd ${copied} during the copy`);
    for (const tool of tools) {
      signal.throwIfAborted();
      await copyExecutable(tool, join(temporary, basename(tool)));
    }
    await syncDirectory(temporary);
    await publish(temporary, target);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

async function assertFreeSpace(directory: string, files: readonly string[]): Promise<void> {
  const sizes = await Promise.all(files.map(async (file) => (await stat(file)).size));
  const neededBytes = sizes.reduce((sum, size) => sum + size, reservedBytes);
  const freeBytes = await freeBytesIn(directory);
  if (freeBytes === null || freeBytes >= neededBytes) return;
  throw new Error(`less than ${Math.ceil(neededBytes / 2 ** 20)} MiB of disk space is free`);
}

async function copyExecutable(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  await chmod(to, 0o700);
  await syncFile(to);
}

/** Another node that shares the cache may have made the same copy in the meantime. */
async function publish(temporary: string, target: string): Promise<void> {
  try {
    await rename(temporary, target);
  } catch {
    if ((await firstExecutable('etcd', [target])) !== null) return;
    await rm(target, { recursive: true, force: true });
    await rename(temporary, target);
  }
  await syncDirectory(dirname(target));
}
