import { mkdir, readdir, readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import {
  type AptSource,
  type AptSuite,
  createPrivateApt,
  type PrivateApt,
  parseDeb822Sources,
  parseOneLineSources,
  parseOsRelease,
  suitesToSearch,
} from './apt.ts';
import { readCached } from './cache.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import {
  compareVersions,
  type EtcdVersion,
  matchesPin,
  parseEtcdVersion,
  supportOf,
} from './etcd-version.ts';
import { installToCache, withWorkDir } from './install-to-cache.ts';
import type { Installation } from './installation.ts';
import { runBinary } from './run-binary.ts';

const unpackTimeoutMs = 60_000;

/**
 * Installs the distribution's etcd-server and etcd-client without root, by unpacking them into the
 * cache. Throws a plain error with the reasons if no suite has a usable version.
 */
export async function installPackages(installation: Installation): Promise<EtcdBinaries> {
  const suites = await machineSuites();
  if (suites.length === 0) throw new Error('this machine has no Debian or Ubuntu package sources');
  return installFromSuites(suites, installation);
}

/**
 * Installs from the first suite whose etcd is acceptable and runs here. Without a pin, an
 * end-of-life etcd is used only if no suite has a supported one.
 */
export async function installFromSuites(
  suites: readonly AptSuite[],
  installation: Installation,
): Promise<EtcdBinaries> {
  const { pin, signal, onProgress } = installation;
  const reasons: string[] = [];
  const installFirst = async (from: readonly AptSuite[], accepts: VersionFilter) => {
    for (const suite of from) {
      try {
        return await installFromSuite({ ...installation, suite, accepts });
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof E2dError) throw error;
        const reason = `${suite.name}: ${textOf(error)}`;
        onProgress({ kind: 'refused', source: 'package manager', reason });
        reasons.push(reason);
      }
    }
    return null;
  };
  const outdated = new Set<AptSuite>();
  const isAcceptable: VersionFilter = (version, suite) => {
    if (pin !== null) return matchesPin(version, pin);
    if (supportOf(version) === 'end-of-life') outdated.add(suite);
    return supportOf(version) === 'supported';
  };
  const binaries =
    (await installFirst(suites, isAcceptable)) ??
    (await installFirst(
      suites.filter((suite) => outdated.has(suite)),
      (version) => supportOf(version) === 'end-of-life',
    ));
  if (binaries === null) throw new Error(reasons.join('; '));
  return binaries;
}

type VersionFilter = (version: EtcdVersion, suite: AptSuite) => boolean;

async function machineSuites(): Promise<AptSuite[]> {
  const osRelease = await readFile('/etc/os-release', 'utf8').catch(() => '');
  const sources = await Promise.all([
    readSources('/etc/apt/sources.list'),
    ...(await readdir('/etc/apt/sources.list.d').catch(() => []))
      .sort()
      .map((name) => readSources(join('/etc/apt/sources.list.d', name))),
  ]);
  return suitesToSearch(sources.flat(), parseOsRelease(osRelease)).map((suite) => {
    // A code name alone means nothing to most users.
    const distribution = suite.sources[0]?.component === 'universe' ? 'Ubuntu' : 'Debian';
    return { ...suite, name: `${distribution} ${suite.name}` };
  });
}

async function readSources(path: string): Promise<AptSource[]> {
  // A file that is missing or readable only by root is skipped.
  const text = await readFile(path, 'utf8').catch(() => '');
  if (path.endsWith('.sources')) return parseDeb822Sources(text);
  return path.endsWith('.list') ? parseOneLineSources(text) : [];
}

interface SuiteInstallation extends Installation {
  readonly suite: AptSuite;
  readonly accepts: VersionFilter;
}

async function installFromSuite(installation: SuiteInstallation): Promise<EtcdBinaries> {
  const { suite, cacheDir, env, signal, onProgress } = installation;
  return withWorkDir(cacheDir, async (dir) => {
    onProgress({ kind: 'step', text: `Reading the package lists of ${suite.name}` });
    const apt = await createPrivateApt({ dir, sources: suite.sources, env, signal });
    await apt.update();
    const candidate = await chooseCandidate(apt, (version) => installation.accepts(version, suite));
    const cached = await readCached(cacheDir, candidate.version);
    if (cached !== null) return cached;
    const text = `Downloading etcd-server and etcd-client ${candidate.packageVersion} of ${suite.name}`;
    onProgress({ kind: 'step', text });
    const unpacked = await unpack(apt, { dir, offer: candidate, env, signal });
    const source = `packages etcd-server and etcd-client ${candidate.packageVersion} of ${suite.name}`;
    return installToCache({
      cacheDir,
      dir: unpacked,
      version: candidate.version,
      source,
      signal,
    });
  });
}

interface Candidate {
  readonly version: EtcdVersion;
  readonly packageVersion: string;
}

async function chooseCandidate(
  apt: PrivateApt,
  accepts: (version: EtcdVersion) => boolean,
): Promise<Candidate> {
  const servers = await apt.versionsOf('etcd-server');
  const clients = new Set(await apt.versionsOf('etcd-client'));
  const candidates: Candidate[] = [];
  for (const packageVersion of servers) {
    const version = parseEtcdVersion(packageVersion);
    if (version !== null && clients.has(packageVersion))
      candidates.push({ version, packageVersion });
  }
  if (candidates.length === 0)
    throw new Error('no matching etcd-server and etcd-client packages are available');
  const newest = candidates
    .filter(({ version }) => accepts(version))
    .sort((a, b) => compareVersions(b.version, a.version))[0];
  if (newest !== undefined) return newest;
  throw new Error(`only etcd ${candidates.map(({ version }) => version).join(', ')} is available`);
}

interface Unpacking extends Pick<Installation, 'env' | 'signal'> {
  readonly dir: string;
  readonly offer: Candidate;
}

/** Returns a directory that contains only the binaries. */
async function unpack(
  apt: PrivateApt,
  { dir, offer: candidate, env, signal }: Unpacking,
): Promise<string> {
  const archives = join(dir, 'packages');
  const [root, binariesDir] = [join(dir, 'root'), join(dir, 'programs')];
  for (const directory of [archives, root, binariesDir]) await mkdir(directory);
  const names = ['etcd-server', 'etcd-client'].map((name) => `${name}=${candidate.packageVersion}`);
  await apt.download(names, archives);
  for (const name of await readdir(archives)) {
    const args = ['-x', join(archives, name), root];
    await runBinary('dpkg-deb', { args, env, signal, timeoutMs: unpackTimeoutMs });
  }
  const bin = join(root, 'usr', 'bin');
  for (const name of await readdir(bin)) {
    if (/^etcd(ctl|utl)?$/.test(name)) await rename(join(bin, name), join(binariesDir, name));
  }
  return binariesDir;
}
