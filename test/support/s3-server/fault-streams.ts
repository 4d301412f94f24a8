import { setTimeout as pause } from 'node:timers/promises';
import type { Fault } from './faults.ts';

/** Thrown to break the connection without an answer. */
export class ConnectionCut extends Error {
  readonly gracefully: boolean;

  constructor(gracefully: boolean) {
    super('the connection is cut');
    this.gracefully = gracefully;
  }
}

async function* cutAfter(
  body: AsyncIterable<Buffer>,
  bytes: number,
  gracefully: boolean,
): AsyncGenerator<Buffer> {
  let remainingBytes = bytes;
  for await (const chunk of body) {
    if (chunk.length >= remainingBytes) {
      yield chunk.subarray(0, remainingBytes);
      throw new ConnectionCut(gracefully);
    }
    remainingBytes -= chunk.length;
    yield chunk;
  }
}

async function* throttled(
  body: AsyncIterable<Buffer>,
  bytesPerSecond: number,
): AsyncGenerator<Buffer> {
  const step = Math.max(1, Math.ceil(bytesPerSecond / 20));
  for await (const chunk of body) {
    for (let at = 0; at < chunk.length; at += step) {
      const slice = chunk.subarray(at, at + step);
      await pause((slice.length / bytesPerSecond) * 1000);
      yield slice;
    }
  }
}

async function* withFlippedBit(
  body: AsyncIterable<Buffer>,
  at: number,
  start: number,
): AsyncGenerator<Buffer> {
  let offset = start;
  for await (const chunk of body) {
    const inside = at - offset;
    offset += chunk.length;
    if (inside < 0 || inside >= chunk.length) {
      yield chunk;
      continue;
    }
    const copy = Buffer.from(chunk);
    copy.writeUInt8(copy.readUInt8(inside) ^ 1, inside);
    yield copy;
  }
}

export function faultyUpload(body: AsyncIterable<Buffer>, fault: Fault): AsyncIterable<Buffer> {
  let stream = body;
  if (fault.bytesPerSecond !== undefined) stream = throttled(stream, fault.bytesPerSecond);
  if (fault.cutUploadAfterBytes !== undefined) {
    stream = cutAfter(stream, fault.cutUploadAfterBytes, false);
  }
  return stream;
}

/** `start` is the offset of the body within the object. */
export function faultyDownload(
  body: AsyncIterable<Buffer>,
  fault: Fault,
  start: number,
): AsyncIterable<Buffer> {
  let stream = body;
  if (fault.flipByteAt !== undefined) stream = withFlippedBit(stream, fault.flipByteAt, start);
  if (fault.bytesPerSecond !== undefined) stream = throttled(stream, fault.bytesPerSecond);
  if (fault.cutDownloadAfterBytes !== undefined) {
    stream = cutAfter(stream, fault.cutDownloadAfterBytes, false);
  }
  if (fault.endDownloadAfterBytes !== undefined) {
    stream = cutAfter(stream, fault.endDownloadAfterBytes, true);
  }
  return stream;
}
