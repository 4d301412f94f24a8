import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../../base/files/atomic-file.ts';
import { syncDirectory, syncFile } from '../../../base/files/sync-directory.ts';
import { freeBytesIn } from '../../../base/preflight/free-space.ts';
import { ensureDataDir } from '../data-dir/ensure-data-dir.ts';
import { readSmallFile } from '../data-dir/small-file.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import { firstExecutable, readBinaryVersion } from './probe-binaries.ts';

const directoryName = 'kept-etcd';

/** A node keeps the binary that it runs and the one before. */
const keptCount = 2;

/** Nodes can share a cache, so each one puts an empty marker file into the copies that it lists. */
const markerPrefix = '.used-by-';

const copySchema = z.object({
  version: z.string(),
  /** e2d runs the binary in this directory, so no other kind of path is accepted. */
  dir: z.string().regex(new RegExp(`^/.*/${directoryName}/\\d+\\.\\d+\\.\\d+-\\d+$`)),
  /** The path of the original binary, and its `fileStamp` when it was started. */
  source: z.string(),
  stamp: z.string().nullable(),
});
const recordSchema = z.object({ copies: z.array(copySchema) });

/** A copy of an etcd binary that has served on this node. */
export type KeptCopy = z.infer<typeof copySchema>;

/** A running etcd. `exe` is the path that it was started from, which may be overwritten by now. */
export interface RunningBinary {
  readonly pid: number;
  readonly exe: string;
  readonly version: string;
  /** The `fileStamp` of `exe` when it was started. */
  readonly stamp: string | null;
}

/** Returns a value that changes when the file is replaced, or null if there is no file. */
export async function fileStamp(path: string): Promise<string | null> {
  const found = await stat(path).catch(() => null);
  return found && `${found.ino}:${found.size}:${found.mtimeMs}`;
}

export function isKeptCopy(exe: string): boolean {
  return basename(dirname(dirname(exe))) === directoryName;
}

/**
 * The copies of etcd that one node can fall back to (S27). They go into the cache directory, which
 * keeps them off etcd's disk, or into the state directory if the cache cannot be used.
 */
export class KeptCopies {
  readonly #recordPath: string;
  readonly #directories: readonly string[];
  readonly #temporaryName: string;
  readonly #marker: string;

  constructor({ stateDir, cacheDir }: Readonly<Record<'stateDir' | 'cacheDir', string>>) {
    this.#recordPath = join(stateDir, 'kept-etcd.json');
    this.#directories = [cacheDir, stateDir].map((dir) => join(dir, directoryName));
    const node = createHash('sha256').update(stateDir).digest('hex').slice(0, 16);
    this.#temporaryName = `.${node}`;
    this.#marker = `${markerPrefix}${node}`;
  }

  /** Lists this node's copies, newest first. A damaged record counts as empty. */
  async list(): Promise<readonly KeptCopy[]> {
    const text = await readSmallFile(this.#recordPath).catch(() => '');
    return recordSchema.safeParse(jsonOrNull(text)).data?.copies ?? [];
  }

  /** Returns the binaries of a copy, or null if it no longer runs. */
  async open({ dir, version }: KeptCopy, signal: AbortSignal): Promise<EtcdBinaries | null> {
    const etcd = join(dir, 'etcd');
    const found = await versionOf(etcd, signal);
    if (found !== version) return null;
    return {
      dir,
      etcd,
      etcdctl: join(dir, 'etcdctl'),
      etcdutl: await firstExecutable('etcdutl', [dir]),
      version: found,
      origin: 'kept',
      source: null,
      warnings: [],
    };
  }

  /** Copies a running etcd unless a copy exists, and prunes older copies. */
  async keep(running: RunningBinary, signal: AbortSignal): Promise<void> {
    const { exe: source, version, stamp } = running;
    const dir = await this.#copy(running, signal);
    const before = await this.list();
    const existing = before.find((copy) => copy.dir === dir);
    const newest = existing && isKeptCopy(source) ? existing : { version, dir, source, stamp };
    const copies = [newest, ...before.filter((copy) => copy !== existing)].slice(0, keptCount);
    // The copy is usable without a marker, for example in a cache that has become read-only.
    await writeFile(join(dir, this.#marker), '', { mode: 0o600 }).catch(() => undefined);
    if (JSON.stringify(newest) === JSON.stringify(before[0])) return;
    await writeFileAtomically(this.#recordPath, `${JSON.stringify({ copies })}\n`);
    await this.#prune(copies);
  }

  /** Releases the copies that this node no longer lists, and removes those that no node uses. */
  async #prune(listed: readonly KeptCopy[]): Promise<void> {
    for (const directory of this.#directories) {
      for (const dir of (await namesIn(directory)).map((name) => join(directory, name))) {
        if (listed.some((copy) => copy.dir === dir)) continue;
        if (!(await namesIn(dir)).includes(this.#marker)) continue;
        await rm(join(dir, this.#marker), { force: true });
        const isUsed = (await namesIn(dir)).some((name) => name.startsWith(markerPrefix));
        if (!isUsed) await rm(dir, { recursive: true, force: true });
      }
    }
  }

  /**
   * `/proc/PID/exe` still has the content of a binary that was replaced or deleted. The path is
   * needed only for a wrapper script, whose process runs another file.
   */
  async #copy({ pid, exe, version }: RunningBinary, signal: AbortSignal): Promise<string> {
    for (const etcd of [`/proc/${pid}/exe`, exe]) {
      const found = await stat(etcd).catch(() => null);
      if (found === null) continue;
      const targets = this.#directories.map((directory) =>
        join(directory, `${version}-${found.size}`),
      );
      for (const target of targets) {
        if ((await firstExecutable('etcd', [target])) !== null) return target;
      }
      if ((await versionOf(etcd, signal)) !== version) continue;
      const tools = (await versionOf(exe, signal)) === version ? await toolsAlongside(exe) : [];
      return this.#copyToFirst(targets, { version, etcd, tools }, signal);
    }
    throw new Error(`neither process ${pid} nor ${exe} has that version`);
  }

  async #copyToFirst(
    targets: readonly string[],
    files: { readonly version: string; readonly etcd: string; readonly tools: readonly string[] },
    signal: AbortSignal,
  ): Promise<string> {
    const errors: string[] = [];
    for (const target of targets) {
      const temporary = join(dirname(target), this.#temporaryName);
      try {
        await keepCopy({ ...files, target, temporary }, signal);
        return target;
      } catch (error) {
        signal.throwIfAborted();
        errors.push(`${dirname(target)}: ${textOf(error).replace(/\.$/, '')}`);
      }
    }
    throw new Error(errors.join('; '));
  }
}

function namesIn(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(() => []);
}

async function versionOf(etcd: string, signal: AbortSignal) {
  const version = await readBinaryVersion(etcd, signal).catch(() => null);
  signal.throwIfAborted();
  return version;
}

async function toolsAlongside(exe: string): Promise<readonly string[]> {
  const names = ['etcdctl', 'etcdutl'];
  const tools = await Promise.all(names.map((name) => firstExecutable(name, [dirname(exe)])));
  return tools.filter((tool) => tool !== null);
}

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
async function keepCopy(request: CopyRequest, signal: AbortSignal): Promise<void> {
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
