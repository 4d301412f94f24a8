import { join } from 'node:path';
import { E2dError } from '../../errors/e2d-error.ts';
import { download } from './download.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import { installToCache, withWorkDir } from './install-to-cache.ts';
import type { Installation } from './installation.ts';
import type { EtcdRelease } from './releases.ts';
import { runBinary } from './run-binary.ts';

const unpackTimeoutMs = 60_000;

/**
 * Installs an official archive. Throws an `E2dError` (`E2D_ETCD_CHECKSUM`) if the checksum is
 * wrong, and a plain error if the download fails or the binary does not run.
 */
export async function installRelease(
  release: EtcdRelease,
  installation: Installation,
): Promise<EtcdBinaries> {
  const { cacheDir, env, signal, onProgress } = installation;
  const { version, directory } = release;
  const what = `etcd ${version}`;
  return withWorkDir(cacheDir, async (workDir) => {
    const file = join(workDir, 'archive.tar.gz');
    const onBytes = (receivedBytes: number, totalBytes: number | null) =>
      onProgress({ kind: 'download', what, receivedBytes, totalBytes });
    const { url, authorization } = release;
    const sha256 = await download({ url, authorization, file, signal, onBytes });
    if (sha256 !== release.sha256) throw checksumError(release, sha256);
    const members = ['etcd', 'etcdctl', 'etcdutl'].map((name) => `${directory}/${name}`);
    const args = ['-xzf', file, '-C', workDir, '--no-same-owner', ...members];
    await runBinary('tar', { args, env, signal, timeoutMs: unpackTimeoutMs });
    const dir = join(workDir, directory);
    return installToCache({ cacheDir, dir, version, source: 'official release', signal });
  });
}

function checksumError({ url, sha256 }: EtcdRelease, actual: string): E2dError {
  return new E2dError(
    `${url.href} has SHA-256 ${actual}, expected ${sha256}. The download is corrupt or not ` +
      'authentic.',
    {
      code: 'E2D_ETCD_CHECKSUM',
      remedy:
        'Nothing was installed. Try again. If it fails again, check E2D_ETCD_RELEASES_URL and ' +
        'any proxy between this machine and that server.',
    },
  );
}
