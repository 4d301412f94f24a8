import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { anySignal } from '../../../base/clock/deadline.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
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

export interface Download {
  readonly url: URL;
  readonly authorization: string | null;
  /** The file to write. */
  readonly file: string;
  readonly signal: AbortSignal;
  /** The longest time without new bytes; 20 s unless given. */
  readonly stallTimeoutMs?: number;
  readonly onBytes: (receivedBytes: number, totalBytes: number | null) => void;
}

const responseTimeoutMs = 5_000;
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
    const response = await sendRequest(request);
    try {
      return await receive(response, request);
    } catch (error) {
      request.signal.throwIfAborted();
      if (attempt === maxAttempts) throw new Error(`the download failed: ${textOf(error)}`);
      await delay(retryDelayMs * attempt * (0.5 + Math.random()), null, request);
    }
  }
}

interface Transfer {
  readonly body: Readable;
  readonly totalBytes: number | null;
  readonly abort: AbortController;
}

async function sendRequest({ url, authorization, signal }: Download): Promise<Transfer> {
  const abort = new AbortController();
  const responseTimer = setTimeout(() => abort.abort(), responseTimeoutMs);
  const host = url.host;
  try {
    const headers = authorization === null ? {} : { authorization };
    const response = await fetch(url, { headers, signal: anySignal([signal, abort.signal]) });
    if (!response.ok || response.body === null) {
      await response.body?.cancel();
      throw new Error(`${host} returned HTTP ${response.status} for ${url.pathname}`);
    }
    const length = Number(response.headers.get('content-length') ?? Number.NaN);
    const totalBytes = Number.isSafeInteger(length) ? length : null;
    return { body: Readable.fromWeb(response.body), totalBytes, abort };
  } catch (error) {
    signal.throwIfAborted();
    if (abort.signal.aborted) {
      throw new Error(`${host} did not answer within ${responseTimeoutMs / 1000} s`);
    }
    const cause = error instanceof TypeError ? error.cause : undefined;
    throw cause === undefined ? error : new Error(`${host} is unreachable: ${textOf(cause)}`);
  } finally {
    clearTimeout(responseTimer);
  }
}

async function receive({ body, totalBytes, abort }: Transfer, request: Download): Promise<string> {
  const hash = createHash('sha256');
  const stallTimer = setTimeout(
    () => abort.abort(new Error('the transfer stalled')),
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
