import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { compressedSuffix } from './segment-name.ts';
import { describeSystemError } from './system-error.ts';

/** A file path, or a byte stream with a name for messages. */
export type LogSource = string | NamedBytes;

export interface NamedBytes {
  readonly name: string;
  readonly bytes: AsyncIterable<Uint8Array>;
}

export function sourceName(source: LogSource): string {
  return typeof source === 'string' ? source : source.name;
}

/**
 * Yields the bytes of a log, decompressed if necessary.
 * @throws E2dError `E2D_LOG_UNREADABLE` if they cannot be read or decompressed.
 */
export async function* bytesOf(source: LogSource): AsyncGenerator<Uint8Array> {
  const name = sourceName(source);
  try {
    yield* decompress(typeof source === 'string' ? await chunksOfFile(source) : source.bytes);
  } catch (error) {
    if (error instanceof E2dError) throw error;
    throw new E2dError(`Cannot read the event log ${name}: ${readFailure(error)}.`, {
      code: 'E2D_LOG_UNREADABLE',
      remedy: 'Pass a segment, or a directory of segments, that this user can read.',
      cause: error,
    });
  }
}

function readFailure(error: unknown): string {
  const isGzipError =
    error instanceof Error && 'code' in error && String(error.code).startsWith('Z_');
  return isGzipError ? `it is a damaged gzip file (${error.message})` : describeSystemError(error);
}

/** Falls back to the `.gz` name, because a segment may be compressed after it was listed. */
async function chunksOfFile(path: string): Promise<AsyncIterable<Uint8Array>> {
  try {
    return await openStream(path);
  } catch (error) {
    if (!path.endsWith('.jsonl') || !isMissing(error)) throw error;
    return await openStream(`${path}${compressedSuffix}`).catch((second: unknown) => {
      throw isMissing(second) ? error : second;
    });
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

function openStream(path: string): Promise<AsyncIterable<Uint8Array>> {
  return new Promise((resolve, reject) => {
    const file = createReadStream(path);
    file.once('open', () => resolve(file));
    file.once('error', reject);
  });
}

/** Detects gzip by its first two bytes, whatever the file name. */
async function* decompress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  try {
    let head: Uint8Array = new Uint8Array();
    while (head.length < 2) {
      const next = await iterator.next();
      if (next.done) break;
      head = head.length === 0 ? next.value : Buffer.concat([head, next.value]);
    }
    const rest = withHead(head, iterator);
    if (head[0] === 0x1f && head[1] === 0x8b) yield* gunzip(rest);
    else yield* rest;
  } finally {
    await iterator.return?.();
  }
}

async function* withHead(
  head: Uint8Array,
  iterator: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  if (head.length > 0) yield head;
  for (let next = await iterator.next(); !next.done; next = await iterator.next()) {
    yield next.value;
  }
}

async function* gunzip(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const compressed = Readable.from(chunks, { objectMode: false });
  const decompressed = createGunzip();
  compressed.once('error', (error) => decompressed.destroy(error));
  compressed.pipe(decompressed);
  try {
    yield* decompressed;
  } finally {
    compressed.destroy();
    decompressed.destroy();
  }
}
