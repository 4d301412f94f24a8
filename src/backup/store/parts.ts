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

interface Filling {
  readonly number: number;
  readonly partBytes: number;
}

/**
 * Returns a buffer of at least `neededBytes`. The first part grows as needed, so that a small body
 * takes little memory. Later parts are allocated at full size, because all but the last are full.
 */
function withRoom(buffer: Buffer, neededBytes: number, { number, partBytes }: Filling): Buffer {
  if (buffer.length >= neededBytes) return buffer;
  let size = number > 1 ? partBytes : Math.max(buffer.length, FIRST_BUFFER_BYTES);
  while (size < neededBytes) size *= 4;
  const larger = Buffer.allocUnsafeSlow(Math.min(size, partBytes));
  buffer.copy(larger);
  return larger;
}

/** Splits a body into parts. There is always at least one, which may be empty. */
export async function* cutIntoParts(
  body: AsyncIterable<Uint8Array>,
  expectedBytes?: number,
): AsyncGenerator<Part> {
  const partBytes = partBytesFor(expectedBytes);
  let number = 1;
  let filling: Buffer = Buffer.alloc(0);
  let other: Buffer = Buffer.alloc(0);
  let filledBytes = 0;
  for await (const piece of body) {
    for (let taken = 0; taken < piece.length; ) {
      if (filledBytes === partBytes) {
        yield { number, bytes: filling.subarray(0, filledBytes), isLast: false };
        [filling, other] = [other, filling];
        filledBytes = 0;
        number += 1;
        continue;
      }
      const more = piece.subarray(taken, taken + partBytes - filledBytes);
      filling = withRoom(filling, filledBytes + more.length, { number, partBytes });
      filling.set(more, filledBytes);
      filledBytes += more.length;
      taken += more.length;
    }
  }
  yield { number, bytes: filling.subarray(0, filledBytes), isLast: true };
}

/** Yields `body`. Throws the reason of `signal` when it aborts, even while waiting for a piece. */
export async function* abortable(
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const pieces = body[Symbol.asyncIterator]();
  let isDone = false;
  try {
    for (;;) {
      const piece = await untilAborted(pieces.next(), signal);
      isDone = piece.done === true;
      if (piece.done === true) return;
      yield piece.value;
    }
  } finally {
    // Do not wait for a stalled body to close. Its errors are ignored, because one came before.
    if (!isDone) pieces.return?.()?.then(undefined, () => {});
  }
}
