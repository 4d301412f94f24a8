import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { machine } from '../../../../machines/advice/wording.ts';
import { describeChecksum } from '../../../../machines/versions/checksums.ts';
import { explainDiskError, isDiskUnwritable } from '../../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { EtcdBinaries } from './etcd-binaries.ts';
import { supportOf } from './etcd-version.ts';
import { installToCache, withWorkDir } from './install-to-cache.ts';
import type { Installation } from './installation.ts';
import { type ReleaseRequest, requestReleaseFile } from './release-request.ts';
import type { EtcdRelease } from './releases.ts';
import { runBinary } from './run-binary.ts';

const unpackTimeoutMs = 60_000;

/**
 * Installs an official archive. Throws `E2D_ETCD_CHECKSUM` if the checksum is wrong, `E2D_DISK` if
 * the disk is full, and a plain error if the download fails or the binary does not run.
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
    const sha256 = await download({ url, authorization, file, env, signal, onBytes });
    if (!release.sha256.includes(sha256)) throw checksumError(release, sha256);
    const tools = supportOf(version) === 'end-of-life' ? ['etcdctl'] : ['etcdctl', 'etcdutl'];
    const members = ['etcd', ...tools].map((name) => `${directory}/${name}`);
    const args = ['-xzf', file, '-C', workDir, '--no-same-owner', ...members];
    await unpack(args, installation);
    const dir = join(workDir, directory);
    return installToCache({ cacheDir, dir, version, source: sourceOf(release), sha256, signal });
  }).catch((error: unknown) => {
    throw isDiskUnwritable(error) ? explainDiskError(error, cacheDir) : error;
  });
}

/** tar reports a full disk only as text, so this gives the error the code that Node.js would. */
async function unpack(args: readonly string[], { env, signal }: Installation): Promise<void> {
  try {
    const inEnglish = { ...env, LC_ALL: 'C' };
    await runBinary('tar', { args, env: inEnglish, signal, timeoutMs: unpackTimeoutMs });
  } catch (error) {
    const isFull = /No space left|quota exceeded|Wrote only|short write/i.test(textOf(error));
    throw isFull ? Object.assign(new Error(textOf(error)), { code: 'ENOSPC' }) : error;
  }
}

function sourceOf({ source }: EtcdRelease): string {
  const checksum = source === 'built-in' ? "e2d's built-in checksum" : describeChecksum({ source });
  return `official release, verified against ${checksum}`;
}

function checksumError({ url, sha256, source }: EtcdRelease, actual: string): E2dError {
  const advice =
    source === 'operator'
      ? 'Check the checksum, and give one for each processor architecture that you use'
      : 'Try again';
  return new E2dError(
    `${url.href} has SHA-256 ${actual}, expected ${sha256.join(' or ')}. The download is corrupt or not ` +
      'authentic.',
    {
      code: 'E2D_ETCD_CHECKSUM',
      remedy:
        `Nothing was installed. ${advice}. If it fails again, check E2D_ETCD_RELEASES_URL and ` +
        say`any proxy between this ${machine} and that server.`,
    },
  );
}

export interface Download extends ReleaseRequest {
  /** The file to write. */
  readonly file: string;
  /** The longest time without new bytes; 20 s unless given. */
  readonly stallTimeoutMs?: number;
  readonly onBytes: (receivedBytes: number, totalBytes: number | null) => void;
}

const stallTimeoutDefaultMs = 20_000;
const maxAttempts = 3;
const retryDelayMs = 500;
/** All etcd archives are far smaller, so a larger response is something else. */
const maxBytes = 200e6;

/**
 * Downloads to a file and returns its SHA-256 in hex. An interrupted transfer is retried. A request
 * that gets no response or an error status is not.
 */
export async function download(request: Download): Promise<string> {
  for (let attempt = 1; ; attempt += 1) {
    const response = await requestReleaseFile(request);
    try {
      return await receive(response, request);
    } catch (error) {
      request.signal.throwIfAborted();
      if (isDiskUnwritable(error)) throw error;
      if (attempt === maxAttempts) throw new Error(`the download failed: ${textOf(error)}`);
      await delay(retryDelayMs * attempt * (0.5 + Math.random()), null, request);
    }
  }
}

async function receive(body: IncomingMessage, request: Download): Promise<string> {
  const length = Number(body.headers['content-length']);
  const totalBytes = Number.isSafeInteger(length) ? length : null;
  const hash = createHash('sha256');
  const stallTimer = setTimeout(
    () => body.destroy(new Error('the transfer stalled')),
    request.stallTimeoutMs ?? stallTimeoutDefaultMs,
  );
  let receivedBytes = 0;
  async function* measured(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) {
      stallTimer.refresh();
      receivedBytes += chunk.length;
      if (receivedBytes > maxBytes) throw new Error(`the file is larger than ${maxBytes / 1e6} MB`);
      hash.update(chunk);
      request.onBytes(receivedBytes, totalBytes);
      yield chunk;
    }
  }
  try {
    await pipeline(body, measured, createWriteStream(request.file), { signal: request.signal });
  } finally {
    clearTimeout(stallTimer);
  }
  return hash.digest('hex');
}
