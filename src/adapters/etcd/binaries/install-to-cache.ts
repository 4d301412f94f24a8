import { chmod, mkdir, mkdtemp, readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { words } from '../../../../machines/advice/wording.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { syncFile } from '../../../base/files/sync-directory.ts';
import { type Manifest, manifestFile, readCached } from './cache.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import type { EtcdVersion } from './etcd-version.ts';
import { readBinaryVersion } from './probe-binaries.ts';

const workPrefix = '.installing-';
const abandonedAfterMs = 24 * 3600 * 1000;
const binaryNames = ['etcd', 'etcdctl', 'etcdutl'];

/**
 * Gives `use` a work directory and always removes it afterwards. It is inside the cache, so that a
 * rename into the cache is atomic.
 */
export async function withWorkDir<T>(
  cacheDir: string,
  use: (workDir: string) => Promise<T>,
): Promise<T> {
  const workDir = await makeWorkDir(cacheDir);
  try {
    return await use(workDir);
  } finally {
    await rm(workDir, { recursive: true, force: true });
  }
}

async function makeWorkDir(cacheDir: string): Promise<string> {
  try {
    await makePublicDirectory(cacheDir);
    await removeAbandoned(cacheDir);
    return await mkdtemp(join(cacheDir, workPrefix));
  } catch (cause) {
    throw new E2dError(`Cannot write to the etcd cache ${cacheDir}: ${textOf(cause)}.`, {
      code: 'E2D_ETCD_CACHE',
      remedy: words`${{ action: 'repair-etcd-cache' }}.`,
      cause,
    });
  }
}

/**
 * Creates a world-readable directory. Binaries are not secret, and all users share them even if the
 * daemon keeps its other files private.
 */
async function makePublicDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  for (let created = path; created.length >= first.length; created = dirname(created))
    await chmod(created, 0o755);
}

/** Removes work directories older than a day. Only a killed installation leaves one behind. */
async function removeAbandoned(cacheDir: string): Promise<void> {
  for (const name of await readdir(cacheDir)) {
    if (!name.startsWith(workPrefix)) continue;
    const path = join(cacheDir, name);
    const { mtimeMs } = await stat(path).catch(() => ({ mtimeMs: Date.now() }));
    if (Date.now() - mtimeMs > abandonedAfterMs) await rm(path, { recursive: true, force: true });
  }
}

export interface CacheInstall {
  readonly cacheDir: string;
  /** A directory inside a work directory, with `etcd`, `etcdctl` and optionally `etcdutl`. */
  readonly dir: string;
  /** The version that `etcd --version` must print; any other is refused. */
  readonly version: EtcdVersion;
  readonly source: string;
  /** The SHA-256 of the archive, if the binaries come from one. */
  readonly sha256?: string;
  readonly signal: AbortSignal;
}

/**
 * Moves unpacked binaries into the cache if they run on this machine. Several processes may do this
 * at once: the first rename wins and the others use its result.
 */
export async function installToCache(install: CacheInstall): Promise<EtcdBinaries> {
  const { cacheDir, dir, version, source, sha256 } = install;
  await verify(install);
  const manifest: Manifest = { version, source, ...(sha256 !== undefined && { sha256 }) };
  const manifestPath = join(dir, manifestFile);
  await writeFile(manifestPath, `${JSON.stringify(manifest, null, 2)}\n`);
  await chmod(manifestPath, 0o644);
  await chmod(dir, 0o755);
  for (const name of await readdir(dir)) await syncFile(join(dir, name));
  await syncFile(dir);
  await moveInto(dir, { cacheDir, version });
  await syncFile(cacheDir);
  const installed = await readCached(cacheDir, version);
  if (installed === null)
    throw new Error(`${join(cacheDir, version)} disappeared during the installation`);
  return installed;
}

async function verify({ dir, version, signal }: CacheInstall): Promise<void> {
  const names = await readdir(dir);
  for (const name of ['etcd', 'etcdctl']) {
    if (!names.includes(name)) throw new Error(`the download does not contain ${name}`);
  }
  for (const name of binaryNames) if (names.includes(name)) await chmod(join(dir, name), 0o755);
  const actual = await readBinaryVersion(join(dir, 'etcd'), signal);
  if (actual !== version) throw new Error(`the download contains etcd ${actual}, not ${version}`);
}

async function moveInto(
  dir: string,
  { cacheDir, version }: { cacheDir: string; version: EtcdVersion },
): Promise<void> {
  const target = join(cacheDir, version);
  try {
    await rename(dir, target);
  } catch (error) {
    if ((await readCached(cacheDir, version)) !== null) return;
    if (!isOccupied(error)) throw error;
    // The target is an incomplete installation. Move it into the work directory, which is removed.
    await rename(target, `${dir}.damaged`);
    await rename(dir, target);
  }
}

function isOccupied(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return code === 'ENOTEMPTY' || code === 'EEXIST' || code === 'ENOTDIR';
}
