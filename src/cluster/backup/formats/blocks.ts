/** Snapshots are compressed in independent blocks of this size. It is part of the stored format. */
export const blockBytes = 2 ** 20;
/** Enough for a block that does not compress, so that zlib needs only one buffer. */
export const maxOutputBytes = blockBytes + 4096;
const spareOutputBytes = 64 * 1024;
/** Keeps two cores busy, and leaves one of Node's four pool threads for files. */
const maxJobs = 3;

export interface Block {
  readonly bytes: Buffer;
  readonly index: number;
  /** Only the last block is short, and it can be empty. */
  readonly isLast: boolean;
}

/**
 * Compresses several blocks at a time. A block is valid until its compression has finished.
 *
 * `chunkSize` is the size of zlib's output buffer. It follows the last result, because V8 counts
 * the unused part too, and would collect its whole heap more often.
 */
export async function* compressBlocks(
  chunks: AsyncIterable<Uint8Array>,
  compress: (block: Block, chunkSize: number) => Promise<Buffer>,
): AsyncGenerator<Block> {
  let chunkSize = maxOutputBytes;
  const blocks = mapAhead(blocksOf(chunks), async (block) => {
    const bytes = await compress(block, chunkSize);
    chunkSize = Math.min(maxOutputBytes, Math.ceil(1.5 * bytes.length) + spareOutputBytes);
    return { ...block, bytes };
  });
  for await (const block of blocks) yield { ...block, bytes: takeOutput(block.bytes) };
}

/** Converts several items at a time, and yields the results in order. */
export async function* mapAhead<Item, Result>(
  items: AsyncIterable<Item>,
  convert: (item: Item) => Promise<Result>,
): AsyncGenerator<Result> {
  const jobs: Promise<Result>[] = [];
  for await (const item of items) {
    const job = convert(item);
    // Avoids an unhandled rejection before the job's turn.
    job.catch(() => undefined);
    jobs.push(job);
    if (jobs.length === maxJobs) yield* jobs.splice(0, 1);
  }
  yield* jobs;
}

/** Reuses its buffers, so that a large database creates less garbage. */
async function* blocksOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Block> {
  const buffers: Buffer[] = [];
  let bytes: Buffer = Buffer.allocUnsafeSlow(blockBytes);
  let [index, filled] = [0, 0];
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + blockBytes - filled);
      bytes.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < blockBytes) continue;
      yield { bytes, index, isLast: false };
      buffers[index % maxJobs] = bytes;
      [index, filled] = [index + 1, 0];
      bytes = buffers[index % maxJobs] ?? Buffer.allocUnsafeSlow(blockBytes);
    }
  }
  yield { bytes: bytes.subarray(0, filled), index, isLast: true };
}

/**
 * Moves the output of zlib to a new object, without copying it. A finished zlib job would otherwise
 * hold on to that memory until the whole heap is scanned.
 */
export function takeOutput(output: Buffer): Buffer {
  const { buffer, byteOffset, length } = output;
  // A small buffer may be part of a shared pool, which Node.js 26 pads beyond `poolSize`.
  if (!(buffer instanceof ArrayBuffer) || buffer.byteLength < 2 * Buffer.poolSize) return output;
  return Buffer.from(structuredClone(buffer, { transfer: [buffer] }), byteOffset, length);
}
