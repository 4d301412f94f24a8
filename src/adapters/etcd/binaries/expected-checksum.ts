import { option } from '../../../../machines/advice/wording.ts';
import type { EtcdChecksum } from '../../../../machines/desired-state.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import { exactVersionOf, parseVersionPin } from './etcd-version.ts';
import { builtInChecksum, releaseArchOf } from './releases.ts';

/** Returns an operator's checksums for a version. Throws unless it is a full version. */
export function givenChecksum(
  requested: string | undefined,
  sha256: readonly string[],
): EtcdChecksum {
  const version = exactVersionOf(requested ? parseVersionPin(requested) : null);
  if (version !== null) return { version, sha256, source: 'operator' };
  throw new E2dError('A checksum belongs to one release, but no full etcd version was given.', {
    code: 'E2D_ETCD_VERSION',
    remedy: 'Give a version with three numbers, such as 3.6.14.',
  });
}

/** Like `givenChecksum`, for an installation on this machine. */
export function givenForThisMachine(requested: string | undefined, sha256: readonly string[]) {
  const checksum = givenChecksum(requested, sha256);
  const builtIn = builtInChecksum(checksum.version, releaseArchOf());
  if (builtIn === undefined) return checksum;
  if (sha256.includes(builtIn)) return undefined;
  throw contradictsBuiltIn(checksum, [builtIn]);
}

export function contradictsBuiltIn(given: EtcdChecksum, builtIn: readonly string[]): E2dError {
  return new E2dError(
    `The checksum ${given.sha256.join(',')} contradicts e2d's built-in checksum for etcd ` +
      `${given.version}, ${builtIn.join(' or ')}.`,
    {
      code: 'E2D_ETCD_VERSION',
      remedy: say`Check the version, or omit the checksum. For your own build, use ${option('etcd-bin-dir')}.`,
    },
  );
}

/** Returns the cluster's checksum of a version, unless e2d has a built-in one for this machine. */
export function storedChecksum(
  stored: readonly EtcdChecksum[] | undefined,
  version: string | undefined,
): EtcdChecksum | undefined {
  const found = stored?.find((one) => one.version === version);
  return found && builtInChecksum(found.version, releaseArchOf()) === undefined ? found : undefined;
}

/** S23: refuses cached binaries that were unpacked from another archive than the expected one. */
export function refuseOtherArchive(binaries: EtcdBinaries, checksum?: EtcdChecksum): void {
  const { sha256 } = binaries;
  if (checksum === undefined || sha256 === undefined || checksum.sha256.includes(sha256)) return;
  throw cachedFromElsewhere(binaries, checksum);
}

export function cachedFromElsewhere(binaries: EtcdBinaries, expected: EtcdChecksum): E2dError {
  const { version, dir, sha256, source } = binaries;
  const origin = sha256 === undefined ? source : `an archive with SHA-256 ${sha256}`;
  return new E2dError(
    `etcd ${version} in ${dir} comes from ${origin}, but the expected SHA-256 is ` +
      `${expected.sha256.join(' or ')}.`,
    {
      code: 'E2D_ETCD_CHECKSUM',
      remedy: `If the expected checksum is right, delete ${dir}, so that e2d downloads it again.`,
    },
  );
}
