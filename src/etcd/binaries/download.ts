import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { anySignal } from '../../clock/deadline.ts';
import { textOf } from '../../errors/e2d-error.ts';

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
