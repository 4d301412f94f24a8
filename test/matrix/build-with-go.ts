import { mkdir, rename, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { EtcdBinaries } from '../../src/adapters/etcd/binaries/etcd-binaries.ts';
import type { EtcdVersion } from '../../src/adapters/etcd/binaries/etcd-version.ts';
import { installToCache, withWorkDir } from '../../src/adapters/etcd/binaries/install-to-cache.ts';
import { runBinary } from '../../src/adapters/etcd/binaries/run-binary.ts';

const modules = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
  etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
};
const fetchTimeoutMs = 5 * 60_000;
const buildTimeoutMs = 15 * 60_000;

/** Asks Go's module proxy for the newest patch release of a minor version, such as `3.6`. */
export async function newestPatchOf(minor: string, signal: AbortSignal): Promise<string> {
  const args = ['list', '-m', '-f', '{{.Version}}', `${modules.etcd}@v${minor}`];
  const options = { args, env: process.env, cwd: tmpdir(), signal, timeoutMs: fetchTimeoutMs };
  return (await runBinary('go', options)).trim().replace(/^v/, '');
}

export interface GoBuild {
  readonly version: EtcdVersion;
  readonly cacheDir: string;
  readonly signal: AbortSignal;
}

/**
 * Builds etcd from its Go modules into e2d's cache. It is the released source without the released
 * build's version stamps, good for testing behaviour. Throws when there is no Go toolchain that is
 * new enough, or its module proxy cannot be reached.
 */
export async function buildWithGo({ version, cacheDir, signal }: GoBuild): Promise<EtcdBinaries> {
  return withWorkDir(cacheDir, async (workDir) => {
    const dir = await compileEtcd({ version, workDir, signal });
    const source = `Go modules go.etcd.io/etcd v${version}`;
    return installToCache({ cacheDir, dir, version, source, signal });
  });
}

/** Returns the new directory in `workDir` that has the binaries. It honors `GOARCH`. */
export async function compileEtcd({
  version,
  workDir,
  signal,
}: Omit<GoBuild, 'cacheDir'> & { readonly workDir: string }): Promise<string> {
  const cwd = join(workDir, 'module');
  const dir = join(workDir, 'programs');
  await mkdir(cwd);
  await mkdir(dir);
  await writeFile(join(cwd, 'go.mod'), 'module e2d.invalid/etcd-build\n\ngo 1.24\n');
  // A larger GOGC trades the compiler's memory for CPU time.
  const env = { ...process.env, GOFLAGS: '-mod=mod', GOWORK: 'off', CGO_ENABLED: '0', GOGC: '400' };
  // The linker drops the debug information, so the compiler need not write it.
  const flags = ['-trimpath', '-gcflags=all=-dwarf=false', '-ldflags=-s -w'];
  const go = (args: readonly string[], timeoutMs: number) =>
    runBinary('go', { args, env, cwd, signal, timeoutMs });
  const moduleVersions = Object.values(modules).map((module) => `${module}@v${version}`);
  await go(['get', ...moduleVersions], fetchTimeoutMs);
  for (const [name, module] of Object.entries(modules)) {
    const built = join(workDir, name);
    await go(['build', ...flags, '-o', built, module], buildTimeoutMs);
    await rename(built, join(dir, name));
  }
  return dir;
}
