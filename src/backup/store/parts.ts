import { untilAborted } from './retry.ts';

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
  const larger = Buffer.allocUnsafeSlow(Math.min(size, partBytes));
  buffer.copy(larger);
  return larger;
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
    for (let offset = 0; offset < chunk.length; ) {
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
export async function* abortable(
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
