import type { ClientHttp2Stream } from 'node:http2';
import { noteSpentBuffer } from '../../../base/files/spent-buffers.ts';
import { BlockQueue } from './block-queue.ts';
import type { EndpointTls } from './connection.ts';
import type { SnapshotStream } from './endpoint.ts';
import { EtcdError, errorAtEndpoint, toEtcdError } from './etcd-error.ts';
import { type CallSession, type Dialling, dialHttp2, grpcRequest } from './grpc-over-http2.ts';
import { errorOfGrpcStatus } from './grpc-status.ts';
import { SnapshotDecoder } from './snapshot-decoder.ts';

export interface SnapshotCall extends Dialling {
  readonly tls?: EndpointTls | undefined;
  readonly token?: string | null;
  readonly signal: AbortSignal;
  /** The longest wait for more bytes from etcd. */
  readonly idleTimeoutMs?: number;
}

const defaultIdleTimeoutMs = 30_000;
/** The size of the SHA-256 that etcd sends after the database. `remaining_bytes` excludes it. */
const trailerBytes = 32;

/**
 * Calls `Maintenance.Snapshot` over a separate connection, because the regular client takes nearly
 * three times as long for a large database. The connection closes when the chunks end or fail, or
 * when the signal fires.
 */
export async function openSnapshot(url: string, call: SnapshotCall): Promise<SnapshotStream> {
  if (call.signal.aborted) throw abortedAt(url);
  const reader = new SnapshotReader(url, call);
  try {
    const totalBytes = await reader.totalBytes;
    return { totalBytes, chunks: reader.chunks() };
  } catch (error) {
    reader.close();
    throw error;
  }
}

class SnapshotReader {
  readonly totalBytes: Promise<number>;
  readonly #url: string;
  readonly #signal: AbortSignal;
  readonly #session: CallSession;
  readonly #request: ClientHttp2Stream;
  readonly #queue: BlockQueue;
  readonly #decoder: SnapshotDecoder;
  readonly #idleTimeoutMs: number;
  /** Runs only while waiting for etcd, and not while the consumer applies backpressure. */
  #idleTimer: NodeJS.Timeout | null = null;
  #receivedBytes = 0;
  #outcome: EtcdError | null | undefined;
  #settleTotal: { resolve(total: number): void; reject(error: Error): void } | null = null;

  constructor(url: string, call: SnapshotCall) {
    const { tls, token = null, signal, idleTimeoutMs = defaultIdleTimeoutMs } = call;
    this.#url = url;
    this.#signal = signal;
    this.#idleTimeoutMs = idleTimeoutMs;
    this.totalBytes = new Promise((resolve, reject) => {
      this.#settleTotal = { resolve, reject };
    });
    this.#queue = new BlockQueue({
      onFull: () => this.#pause(),
      onDrain: () => this.#resume(),
    });
    this.#decoder = new SnapshotDecoder((chunk, start, end) => {
      this.#receivedBytes += end - start;
      this.#queue.put(chunk, start, end);
    });
    this.#session = (call.dial ?? dialHttp2)(url, tls);
    this.#session.on('error', (error) => this.#onConnectionError(error));
    this.#request = grpcRequest(this.#session, 'Maintenance/Snapshot', { token });
    this.#listen(this.#request);
    this.#startIdleTimer();
    signal.addEventListener('abort', this.#onAbort, { once: true });
  }

  async *chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (let block = await this.#queue.take(); block !== null; block = await this.#queue.take()) {
        yield block;
        noteSpentBuffer(block.length);
      }
    } finally {
      this.close();
    }
  }

  close(): void {
    this.#end(abortedAt(this.#url));
  }

  #listen(request: ClientHttp2Stream): void {
    request.on('response', (headers) => {
      const status = headers[':status'];
      this.#outcome = errorOfGrpcStatus(headers);
      if (status !== 200) this.#end(this.#unavailable(`received HTTP ${status}`));
    });
    request.on('trailers', (headers) => {
      this.#outcome = errorOfGrpcStatus(headers);
    });
    request.on('data', (chunk: Buffer) => this.#onData(chunk));
    request.on('end', () => this.#complete());
    request.on('error', (error) => this.#onConnectionError(error));
    request.on('close', () => this.#end(this.#unavailable('the connection was closed')));
  }

  #onData(chunk: Buffer): void {
    this.#idleTimer?.refresh();
    try {
      this.#decoder.push(chunk);
    } catch (error) {
      this.#end(toEtcdError(error));
      return;
    }
    const { databaseBytes } = this.#decoder;
    if (this.#settleTotal === null || databaseBytes === null) return;
    this.#settleTotal.resolve(databaseBytes + trailerBytes);
    this.#settleTotal = null;
  }

  #complete(): void {
    const total = (this.#decoder.databaseBytes ?? 0) + trailerBytes;
    if (this.#outcome) this.#end(errorAtEndpoint(this.#url, this.#outcome));
    else if (this.#outcome === undefined) this.#end(this.#unavailable('the connection was closed'));
    else if (this.#receivedBytes !== total || !this.#decoder.betweenMessages) {
      const message = `received ${this.#receivedBytes} bytes of the snapshot, expected ${total}`;
      this.#end(new EtcdError('unexpected-answer', `${this.#url}: ${message}.`));
    } else this.#end(null);
  }

  #startIdleTimer(): void {
    const message = `received no snapshot data for ${this.#idleTimeoutMs} ms`;
    const onIdle = () => this.#end(new EtcdError('deadline', `${this.#url}: ${message}.`));
    this.#idleTimer = setTimeout(onIdle, this.#idleTimeoutMs);
  }

  #stopIdleTimer(): void {
    if (this.#idleTimer !== null) clearTimeout(this.#idleTimer);
    this.#idleTimer = null;
  }

  #onConnectionError(error: Error): void {
    this.#end(this.#unavailable(error.message, error));
  }

  /** Only the first call decides the result. */
  #end(error: EtcdError | null): void {
    this.#queue.end(error);
    if (error !== null) this.#settleTotal?.reject(error);
    this.#settleTotal = null;
    this.#stopIdleTimer();
    this.#signal.removeEventListener('abort', this.#onAbort);
    this.#session.destroy();
  }

  readonly #onAbort = () => this.#end(abortedAt(this.#url));

  #pause(): void {
    this.#stopIdleTimer();
    this.#request.pause();
  }

  #resume(): void {
    this.#startIdleTimer();
    this.#request.resume();
  }

  #unavailable(reason: string, cause?: unknown): EtcdError {
    return new EtcdError('unavailable', `${this.#url}: ${reason}.`, cause);
  }
}

function abortedAt(url: string): EtcdError {
  return new EtcdError('aborted', `The request to ${url} was cancelled.`);
}
