import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

/** The limits of one connection. */
export interface ExchangeLimits {
  readonly requestBytes: number;
  /** The idle timeout, for traffic in either direction. */
  readonly idleMs: number;
  /** The timeout from the start of the connection to the last byte of the response. */
  readonly wholeMs: number;
  /** If set, this limit replaces the other two once the request has arrived. */
  readonly answerMs?: number;
}

export const exchangeLimits: ExchangeLimits = {
  requestBytes: 64 * 1024,
  idleMs: 10_000,
  wholeMs: 30_000,
};

/** A slow or large response, which has its own timeout. */
export interface StreamedResponse {
  /** The idle timeout. */
  readonly idleMs: number;
  readonly chunks: AsyncIterable<string | Uint8Array>;
}

/** Reads one line, writes one line of JSON, and closes. Also closes when a limit is exceeded. */
export function serveJsonRequest(
  socket: Socket,
  handleRequest: (line: string) => Promise<object>,
  limits: ExchangeLimits = exchangeLimits,
): void {
  serveRequest(socket, async (line) => `${JSON.stringify(await handleRequest(line))}\n`, limits);
}

/** Like `serveJsonRequest`, with any kind of response. Input after the first line is discarded. */
export function serveRequest(
  socket: Socket,
  handleRequest: (line: string) => Promise<string | StreamedResponse>,
  { requestBytes, idleMs, wholeMs, answerMs }: ExchangeLimits,
): void {
  const chunks: Buffer[] = [];
  let size = 0;
  let totalTimer = setTimeout(() => socket.destroy(), wholeMs);
  socket.setTimeout(idleMs, () => socket.destroy());
  socket.on('close', () => clearTimeout(totalTimer));
  // A client that disconnects early affects only its own connection.
  socket.on('error', () => socket.destroy());
  socket.on('data', onData);

  function onData(chunk: Buffer): void {
    const newline = chunk.indexOf(0x0a);
    chunks.push(newline < 0 ? chunk : chunk.subarray(0, newline));
    size += newline < 0 ? chunk.length : newline;
    if (size > requestBytes) {
      socket.destroy();
    } else if (newline >= 0) {
      socket.off('data', onData);
      // Discard further input, because unread bytes would cause the response to be truncated.
      socket.resume();
      // A request that fails closes its connection, and must not crash e2d.
      reply(Buffer.concat(chunks).toString('utf8')).catch(() => socket.destroy());
    }
  }

  async function reply(line: string): Promise<void> {
    if (answerMs !== undefined) {
      clearTimeout(totalTimer);
      totalTimer = setTimeout(() => socket.destroy(), answerMs);
      socket.setTimeout(answerMs);
    }
    const response = await handleRequest(line);
    if (socket.destroyed) return;
    if (typeof response === 'string') {
      socket.end(response);
      return;
    }
    clearTimeout(totalTimer);
    socket.setTimeout(response.idleMs);
    await pipeline(Readable.from(response.chunks), socket);
    // The client has its response, so it should disconnect soon.
    socket.setTimeout(idleMs);
  }
}
