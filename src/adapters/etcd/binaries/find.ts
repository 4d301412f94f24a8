import { dirname, resolve } from 'node:path';
import { option } from '../../../../machines/advice/wording.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { cacheDirOf, readCache } from './cache.ts';
import {
  type EtcdBinaries,
  type EtcdOrigin,
  type EtcdSearch,
  warningsFor,
} from './etcd-binaries.ts';
import { matchesPin, parseVersionPin, supportOf, type VersionPin } from './etcd-version.ts';
import { firstExecutable, readBinaryVersion } from './probe-binaries.ts';

/** The result of a search: at most one etcd, and the reasons why other places gave none. */
export interface EtcdSearchResult {
  readonly binaries: EtcdBinaries | null;
  /** Why each place that was searched had no usable etcd. */
  readonly passedOver: readonly string[];
}

/**
 * Looks for etcd in `--etcd-bin-dir`, in e2d's cache and on PATH, and installs nothing. An unusable
 * `--etcd-bin-dir` is an error, so that another binary is never silently used instead.
 */
export async function findEtcd(search: EtcdSearch): Promise<EtcdSearchResult> {
  const pin = pinOf(search);
  const binDir = binDirOf(search);
  if (binDir !== null) {
    return { binaries: await useBinDir(binDir, pin, search.signal), passedOver: [] };
  }
  const cached = await readCache(cacheDirOf(search));
  const match = cached.find(({ version }) => version !== search.except && matchesPin(version, pin));
  if (match !== undefined) return { binaries: match, passedOver: [] };
  return findOnPath(search, pin);
}

/** Returns the requested version, or null. */
export function pinOf({ version, env }: Pick<EtcdSearch, 'version' | 'env'>): VersionPin | null {
  const text = version ?? env['E2D_ETCD_VERSION'] ?? '';
  return text === '' ? null : parseVersionPin(text);
}

/** Returns the configured bin dir as an absolute path, or null. */
export function binDirOf({ binDir, env }: Pick<EtcdSearch, 'binDir' | 'env'>): string | null {
  const configured = binDir ?? env['E2D_ETCD_BIN_DIR'] ?? '';
  return configured === '' ? null : resolve(configured);
}

async function useBinDir(
  dir: string,
  pin: VersionPin | null,
  signal: AbortSignal,
): Promise<EtcdBinaries> {
  const probe = await probeBinDirs([dir], 'bin-dir', signal);
  if (probe.kind === 'unusable') throw badBinDir(dir, probe.reason);
  if (probe.kind === 'absent') throw badBinDir(dir, 'it contains no etcd executable');
  const { version } = probe.binaries;
  if (!matchesPin(version, pin)) {
    throw badBinDir(dir, `it contains etcd ${version}, but version ${pin?.text} is required`);
  }
  return probe.binaries;
}

function badBinDir(dir: string, reason: string): E2dError {
  return new E2dError(say`Cannot use ${option('etcd-bin-dir')} ${dir}: ${reason}.`, {
    code: 'E2D_ETCD_BIN_DIR',
    remedy: say`Use a directory that contains etcd and etcdctl 3.5 to 3.7, or omit ${option('etcd-bin-dir')}.`,
  });
}

export async function findOnPath(
  { env, signal }: Pick<EtcdSearch, 'env' | 'signal'>,
  pin: VersionPin | null,
): Promise<EtcdSearchResult> {
  const directories = (env['PATH'] ?? '')
    .split(':')
    .filter((directory) => directory.startsWith('/'));
  const probe = await probeBinDirs(directories, 'path', signal);
  if (probe.kind === 'absent') return { binaries: null, passedOver: ['there is no etcd on PATH'] };
  if (probe.kind === 'unusable')
    return { binaries: null, passedOver: [`on PATH, ${probe.reason}`] };
  const { binaries } = probe;
  if (matchesPin(binaries.version, pin)) return { binaries, passedOver: [] };
  return { binaries: null, passedOver: [`${binaries.etcd} on PATH is etcd ${binaries.version}`] };
}

type BinDirProbe =
  | { readonly kind: 'found'; readonly binaries: EtcdBinaries }
  | { readonly kind: 'absent' }
  | { readonly kind: 'unusable'; readonly reason: string };

async function probeBinDirs(
  directories: readonly string[],
  origin: EtcdOrigin,
  signal: AbortSignal,
): Promise<BinDirProbe> {
  const etcd = await firstExecutable('etcd', directories);
  if (etcd === null) return { kind: 'absent' };
  const dir = dirname(etcd);
  const searchPath = [dir, ...directories];
  const etcdctl = await firstExecutable('etcdctl', searchPath);
  if (etcdctl === null)
    return { kind: 'unusable', reason: `${etcd} exists but etcdctl is missing` };
  const etcdutl = await firstExecutable('etcdutl', searchPath);
  try {
    const version = await readBinaryVersion(etcd, signal);
    if (supportOf(version) === 'refused')
      return { kind: 'unusable', reason: `${etcd} is etcd ${version}, which is too old` };
    const warnings = warningsFor(version, etcdutl);
    const binaries = { dir, etcd, etcdctl, etcdutl, version, origin, source: null, warnings };
    return { kind: 'found', binaries };
  } catch (error) {
    signal.throwIfAborted();
    return { kind: 'unusable', reason: `${etcd} failed to run: ${textOf(error)}` };
  }
}
