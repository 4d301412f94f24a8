import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { EtcdBinaries } from '../../src/adapters/etcd/binaries/etcd-binaries.ts';
import { supportOf } from '../../src/adapters/etcd/binaries/etcd-version.ts';
import { findEtcd } from '../../src/adapters/etcd/binaries/find.ts';
import { installEtcd } from '../../src/adapters/etcd/binaries/install.ts';
import { progressLines } from '../../src/adapters/etcd/binaries/progress-lines.ts';
import { buildFor } from './built-program.ts';
import { defaultEtcdVersion } from './etcd-versions.ts';
import { testCacheHome } from './isolation.ts';

const installTimeoutMs = 10 * 60_000;

/**
 * Global setup for tests that need real binaries. It finds or installs etcd and sets
 * `E2D_ETCD_BIN_DIR`, unless that is already set. It also builds `dist/`.
 */
export default async function prepareRealTools(): Promise<void> {
  // Several projects of one run list this setup.
  if (process.env['TEST_TOOLS_READY'] !== undefined) return;
  const { dir, version, warnings } = await provideEtcd();
  process.env['E2D_ETCD_BIN_DIR'] = dir;
  process.env['TEST_ETCD_VERSION'] = version;
  const notes = warnings.map((warning) => ` ${warning}`).join('');
  process.stderr.write(`Tests run etcd ${version} of ${dir}.${notes}\n`);
  const tuned = process.env['TEST_FAULTS_NODE'] ?? process.execPath;
  if (tuned !== process.execPath) {
    build(tuned);
    rmSync(buildFor(tuned), { recursive: true, force: true });
    cpSync(buildFor(process.execPath), buildFor(tuned), { recursive: true });
  }
  build(process.execPath);
  process.env['TEST_TOOLS_READY'] = '1';
}

async function provideEtcd(): Promise<EtcdBinaries> {
  // The run blocks etcd's download site, so etcd comes from apt. Without apt, allow the download.
  const releases = existsSync('/usr/bin/apt-get') ? {} : { E2D_ETCD_RELEASES_URL: '' };
  const search = {
    env: { ...process.env, ...releases },
    // A cache of its own: the versions that upgrade tests install must not become the default.
    cacheDir: join(testCacheHome(), 'default-etcd'),
    signal: AbortSignal.timeout(installTimeoutMs),
  };
  const { binaries, passedOver } = await findEtcd(search);
  if (binaries?.origin === 'bin-dir') return binaries;
  if (binaries !== null && supportOf(binaries.version) === 'supported') return binaries;
  const write = (text: string) => process.stderr.write(text);
  const onProgress = progressLines({ isTerminal: process.stderr.isTTY, write });
  return installEtcd({ ...search, version: defaultEtcdVersion, onProgress, passedOver });
}

/** Does not check types. The check that runs before the tests does that. */
function build(node: string): void {
  const buildScript = resolve(import.meta.dirname, '../../build.js');
  const { status, stderr } = spawnSync(node, [buildScript], { encoding: 'utf8' });
  if (status !== 0) throw new Error(`e2d cannot be built:\n${stderr}`);
}
