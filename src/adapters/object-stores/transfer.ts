import { Readable } from 'node:stream';
import { deadline, linkedTo } from '../../base/clock/deadline.ts';
import type { Bounds, CreateBounds } from './object-store.ts';
import { untilAborted } from './retry.ts';
import { type StoreErrorDetails, storeError } from './store-error.ts';

const MIB = 1024 * 1024;
const FIRST_BUFFER_BYTES = 64 * 1024;
/** S3 allows 10,000 parts. The rest is a margin for a body that is larger than expected. */
const PLANNED_PARTS = 9_500;

export interface Part {
  /** Starts at 1. */
  readonly number: number;
  /** Valid until two more parts have been requested, because two buffers alternate. */
  readonly bytes: Buffer;
  readonly isLast: boolean;
}

/** The time limit for clean-up after a failure. The caller's signal may already have aborted. */
export const uploadCleanupTimeoutMs = 10_000;

/**
 * How long the answer to a large request may take. A proxy can accept the whole body at once, and
 * then stay silent while it passes the body on. Sending it again would only add to that.
 */
export const largeBodyTimeoutMs = 120_000;

export function isLargeBody(body: unknown): boolean {
  return body instanceof Uint8Array && body.length >= MIB;
}

/** A service's side of an upload. */
export interface PartReceiver {
  /** Called for one part at a time. The object becomes visible with the last one. */
  send(part: Part): Promise<void>;
  /** Discards a failed upload. Its own errors are ignored. */
  discard(bounds: Bounds): Promise<void>;
}

/**
 * Uploads a body. The next part is filled while one is being sent, and no other data is held in
 * memory. After a failure, it rejects only when no request is running and it has cleaned up.
 */
export async function uploadInParts(
  body: AsyncIterable<Uint8Array>,
  receiver: PartReceiver,
  { signal, expectedBytes }: CreateBounds,
): Promise<void> {
  const failed = linkedTo(signal);
  const parts = splitIntoParts(abortable(body, failed.signal), expectedBytes);
  let sending: Promise<void> = Promise.resolve();
  const used = new Set<ArrayBufferLike>();
  try {
    for await (const part of parts) {
      used.add(part.bytes.buffer);
      await sending;
      sending = receiver.send(part);
      // Stop waiting for the body as soon as a part fails.
      sending.catch((error: unknown) => failed.abort(error));
    }
    await sending;
    keepForReuse([...used]);
  } catch (error) {
    await sending.catch(() => undefined);
    const cleanup = deadline(uploadCleanupTimeoutMs);
    await untilAborted(receiver.discard({ signal: cleanup }), cleanup).catch(() => undefined);
    throw error;
  } finally {
    failed.release();
  }
}

/**
 * Returns the size of all parts of an upload but the last: Cloudflare R2 requires them to be equal.
 * S3 requires at least 5 MiB, and Google a multiple of 256 KiB.
 */
export function partBytesFor(expectedBytes = 0): number {
  return Math.max(5, Math.ceil(expectedBytes / PLANNED_PARTS / MIB)) * MIB;
}

interface PartInfo {
  readonly number: number;
  readonly partBytes: number;
}

/**
 * Returns a buffer of at least `neededBytes`. The first part grows as needed, so that a small body
 * takes little memory. Later parts are allocated at full size, because all but the last are full.
 */
function ensureCapacity(
  buffer: Buffer,
  neededBytes: number,
  { number, partBytes }: PartInfo,
): Buffer {
  if (buffer.length >= neededBytes) return buffer;
  let size = number > 1 ? partBytes : Math.max(buffer.length, FIRST_BUFFER_BYTES);
  while (size < neededBytes) size *= 4;
  const larger = size < MIB ? Buffer.allocUnsafeSlow(size) : wholePart(partBytes);
  buffer.copy(larger);
  return larger;
}

/**
 * The part buffers of the last large upload. New ones for each segment of a busy cluster would make
 * V8 collect its whole heap each time. They are held weakly, so they cost an idle process nothing.
 */
let reusable: WeakRef<ArrayBufferLike>[] = [];

function keepForReuse(buffers: readonly ArrayBufferLike[]): void {
  const whole = buffers.filter(({ byteLength }) => byteLength >= MIB);
  reusable = [...reusable, ...whole.map((buffer) => new WeakRef(buffer))].slice(-2);
}

function wholePart(partBytes: number): Buffer {
  const buffer = reusable.pop()?.deref();
  return buffer?.byteLength === partBytes ? Buffer.from(buffer) : Buffer.allocUnsafeSlow(partBytes);
}

/** Splits a body into parts. There is always at least one, which may be empty. */
export async function* splitIntoParts(
  body: AsyncIterable<Uint8Array>,
  expectedBytes?: number,
): AsyncGenerator<Part> {
  const partBytes = partBytesFor(expectedBytes);
  let number = 1;
  let current: Buffer = Buffer.alloc(0);
  let spare: Buffer = Buffer.alloc(0);
  let filledBytes = 0;
  for await (const chunk of body) {
    for (let offset = 0; offset < chunk.length;) {
      if (filledBytes === partBytes) {
        yield { number, bytes: current.subarray(0, filledBytes), isLast: false };
        [current, spare] = [spare, current];
        filledBytes = 0;
        number += 1;
        continue;
      }
      const slice = chunk.subarray(offset, offset + partBytes - filledBytes);
      current = ensureCapacity(current, filledBytes + slice.length, { number, partBytes });
      current.set(slice, filledBytes);
      filledBytes += slice.length;
      offset += slice.length;
    }
  }
  yield { number, bytes: current.subarray(0, filledBytes), isLast: true };
}

/** Yields `body`. Throws the reason of `signal` when it aborts, even while waiting for a chunk. */
async function* abortable(
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  let isDone = false;
  try {
    for (;;) {
      const chunk = await untilAborted(chunks.next(), signal);
      isDone = chunk.done === true;
      if (chunk.done === true) return;
      yield chunk.value;
    }
  } finally {
    // Do not wait for a stalled body to close. Its errors are ignored, because one came before.
    if (!isDone) chunks.return?.()?.then(undefined, () => {});
  }
}

/** The maximum number of times that a download is resumed after a broken connection. */
const maxResumes = 8;
/** The idle timeout of a download. */
const idleTimeoutMs = 60_000;

/** A response with an object's content. */
export interface ObjectResponse {
  readonly body: Readable;
  /** Changes if the object is replaced. Null if the service does not report it. */
  readonly version: string | null;
  readonly sizeBytes: number | null;
}

export interface ResumeOptions extends Pick<StoreErrorDetails, 'place' | 'doing'> {
  readonly signal: AbortSignal;
  /** Requests the rest of the same version. */
  readonly resume: (offset: number, version: string) => Promise<Readable>;
}

/** Reads an object to its end. When the connection breaks, the download is resumed. */
export function resumableDownload(first: ObjectResponse, options: ResumeOptions): Readable {
  const chunks = resumingChunks(first, options);
  // A stream that is closed early calls its iterator's `throw`, if there is one. The generator
  // would take that for a broken connection, and send another request.
  const iterator = { next: () => chunks.next(), return: () => chunks.return(undefined) };
  return Readable.from({ [Symbol.asyncIterator]: () => iterator }, { objectMode: false });
}

async function* resumingChunks(
  first: ObjectResponse,
  options: ResumeOptions,
): AsyncGenerator<Uint8Array> {
  const { signal, resume, ...context } = options;
  let { body } = first;
  let offset = 0;
  for (let resumes = 0; ; resumes++) {
    let readError: unknown = null;
    try {
      for await (const chunk of withIdleTimeout(body)) {
        offset += chunk.length;
        yield chunk;
      }
      if (first.sizeBytes === null || offset === first.sizeBytes) return;
    } catch (error) {
      readError = error;
    } finally {
      body.destroy();
    }
    signal.throwIfAborted();
    if (first.version === null || resumes >= maxResumes) {
      const detail = `the connection was lost after ${offset} of ${first.sizeBytes ?? '?'} bytes`;
      throw storeError('unreachable', { ...context, cause: readError, detail });
    }
    body = await resume(offset, first.version);
  }
}

/** Destroys a body that has stalled. Time spent waiting for a slow consumer does not count. */
async function* withIdleTimeout(body: Readable): AsyncGenerator<Uint8Array> {
  const startTimer = () =>
    setTimeout(() => body.destroy(new Error('the download stalled')), idleTimeoutMs);
  let timer = startTimer();
  try {
    for await (const chunk of body) {
      clearTimeout(timer);
      yield chunk;
      timer = startTimer();
    }
  } finally {
    clearTimeout(timer);
  }
}
