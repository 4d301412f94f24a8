import { option } from '../../../../machines/advice/wording.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import { cacheDirOf, readCache } from './cache.ts';
import { downloadHint } from './download-hint.ts';
import type { EtcdBinaries, EtcdSearch } from './etcd-binaries.ts';
import { matchesPin, supportOf, type VersionPin } from './etcd-version.ts';
import { cachedFromElsewhere, refuseOtherArchive } from './expected-checksum.ts';
import { pinOf } from './find.ts';
import { installPackages } from './install-packages.ts';
import { installRelease } from './install-release.ts';
import type { Installation } from './installation.ts';
import type { OnProgress } from './progress.ts';
import { chooseRelease } from './releases.ts';
import { resolveRelease } from './resolve-release.ts';

export interface EtcdInstallOptions extends Omit<EtcdSearch, 'binDir'> {
  readonly onProgress: OnProgress;
  /** The reasons why earlier attempts failed, for the error when nothing can be installed. */
  readonly passedOver?: readonly string[];
}

/**
 * Puts etcd into e2d's cache and returns it: the pinned version, else the newest patch of the
 * default minor version; from the official releases, else from the system's package manager. A
 * version that is cached already is not fetched again. Throws an `E2dError`: `E2D_ETCD_CHECKSUM`,
 * `E2D_ETCD_CACHE`, `E2D_DISK`, or `E2D_ETCD_NOT_FOUND` with every reason.
 */
export async function installEtcd(options: EtcdInstallOptions): Promise<EtcdBinaries> {
  const pin = pinOf(options);
  const { checksum, env, signal, onProgress } = options;
  if (pin !== null) assertSupported(pin);
  const installation = { pin, checksum, cacheDir: cacheDirOf(options), env, signal, onProgress };
  const release = chooseRelease(pin, { env });
  const desiredVersion = release?.version ?? pin?.text;
  const cached = await readCache(installation.cacheDir);
  const cachedMatch = cached.find(({ version }) => version === desiredVersion);
  if (cachedMatch !== undefined) {
    if (checksum === undefined || checksum.sha256.includes(cachedMatch.sha256 ?? ''))
      return cachedMatch;
    throw cachedFromElsewhere(cachedMatch, checksum);
  }

  const fallback = cached.find(({ version }) => matchesPin(version, pin));
  const reasons = [...(options.passedOver ?? [])];
  let hint: string | null = null;
  for (const { source, install, hintFor } of installMethods(installation)) {
    try {
      const binaries = await install();
      // Another process may have installed this version first.
      refuseOtherArchive(binaries, checksum);
      onProgress({ kind: 'installed', version: binaries.version, dir: binaries.dir });
      return binaries;
    } catch (error) {
      signal.throwIfAborted();
      // A full disk must not stop a node that has another suitable patch release.
      const canFallBack = fallback !== undefined && hasDiskCode(error);
      if (error instanceof E2dError && !canFallBack) throw error;
      hint ??= hintFor?.(error) ?? null;
      reasons.push(`${source}: ${textOf(error)}`);
      onProgress({ kind: 'refused', source, reason: textOf(error) });
    }
  }
  if (fallback !== undefined) return fallback;
  throw notFound(pin, reasons, hint);
}

function hasDiskCode(error: unknown): boolean {
  return error instanceof E2dError && error.code === 'E2D_DISK';
}

interface InstallMethod {
  readonly source: string;
  readonly install: () => Promise<EtcdBinaries>;
  readonly hintFor?: (error: unknown) => string | null;
}

function installMethods(installation: Installation): InstallMethod[] {
  const fromRelease = async () => installRelease(await resolveRelease(installation), installation);
  const releases = { source: 'official releases', install: fromRelease, hintFor: downloadHint };
  // A package has other bytes than the archive that the checksum asks for.
  if (installation.checksum !== undefined) return [releases];
  return [releases, { source: 'package manager', install: () => installPackages(installation) }];
}

function assertSupported(pin: VersionPin): void {
  if (supportOf(`${pin.major}.${pin.minor}.${pin.patch ?? 0}`) !== 'refused') return;
  throw new E2dError(`etcd ${pin.text} is not supported.`, {
    code: 'E2D_ETCD_VERSION',
    remedy: 'e2d runs etcd 3.5 to 3.7, and 3.4 with a warning.',
  });
}

function notFound(
  pin: VersionPin | null,
  reasons: readonly string[],
  hint: string | null,
): E2dError {
  const what = pin === null ? 'etcd' : `etcd ${pin.text}`;
  const message = `Cannot find or install ${what}: ${reasons.join('; ')}.`;
  return new E2dError(message, {
    code: 'E2D_ETCD_NOT_FOUND',
    remedy:
      (hint === null ? '' : `${hint} `) +
      say`Set ${option('etcd-bin-dir')} to a directory with etcd and etcdctl, or set ` +
      'E2D_ETCD_RELEASES_URL to a release mirror. For a release that e2d does not know, give ' +
      'its full version and its checksum.',
  });
}
