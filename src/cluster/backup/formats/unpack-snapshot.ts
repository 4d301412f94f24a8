import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { noteSpentBuffer } from '../../../base/files/spent-buffers.ts';
import { withoutArchive } from './archives.ts';
import { expectedDatabaseBytes, hasBoltHeader } from './bolt.ts';
import { ByteCounter } from './byte-counter.ts';
import { ChunkReader } from './chunk-reader.ts';
import { ContentCheck, type ContentSummary } from './content-check.ts';
import { Layers, type LayersOptions, tooLargeError } from './layers.ts';
import { PrivateFile } from './private-file.ts';

/** The sizes and hashes of a snapshot, as recorded when it was taken. */
export interface ExpectedSnapshot {
  readonly storedBytes: number;
  readonly storedSha256: string;
  readonly contentBytes: number;
  readonly contentSha256: string;
}

export interface UnpackOptions extends Omit<LayersOptions, 'fits' | 'isHashed'> {
  /** The output path. An existing file is replaced only by a complete database. */
  readonly to: string;
  readonly expected?: ExpectedSnapshot;
  /** The path of the stored file, if it has one. It appears in the command that unpacks it. */
  readonly from?: string;
  readonly signal: AbortSignal;
  /** Called with the number of stored bytes read so far. */
  readonly onProgress?: (storedBytes: number) => void;
  /**
   * Set for a temporary file that only this process uses. The file is not synced to disk, so a
   * later process must not trust it. If `expected` is given, only the content is hashed.
   */
  readonly isScratch?: boolean;
  /** Called if intact data turns out to be unencrypted. If it throws, the file does not appear. */
  readonly onUnencrypted?: () => void;
}

export interface UnpackedSnapshot extends ContentSummary {
  readonly storedBytes: number;
  /** Null if only the content was hashed. */
  readonly storedSha256: string | null;
  readonly encryptionKeyId: string | null;
  /** Set if the encrypted data says that its record has digests. */
  readonly hasDigests?: true;
  /** A gzip stream counts as `none` unless it is smaller than the content. */
  readonly compression: SnapshotRecord['compression'];
}

/**
 * Unpacks a stored snapshot (gzip, encrypted, both or neither) into a file. The data goes to a
 * private temporary file, which is renamed to `to` once it is authenticated, checked and synced. A
 * scratch file is not synced. On failure, `to` is unchanged and the temporary file is removed.
 *
 * Rejects with `E2D_SNAPSHOT_EMPTY`, `E2D_SNAPSHOT_KEY`, `E2D_SNAPSHOT_CORRUPT`,
 * `E2D_SNAPSHOT_FORMAT`, `E2D_OUTPUT_FILE` (the file cannot be written), the signal's reason, or
 * any error from `source`.
 */
export async function unpackSnapshot(
  source: AsyncIterable<Uint8Array>,
  options: UnpackOptions,
): Promise<UnpackedSnapshot> {
  const { isScratch = false, expected } = options;
  const hashed = !isScratch || expected === undefined;
  const counter = new ByteCounter({ hashed });
  const reader = new ChunkReader(counter.of(chunksUntilAborted(source, options.signal)));
  try {
    const file = await PrivateFile.create(options.to);
    try {
      const unpacked = await unpackInto(file, reader, { ...options, passed: counter, hashed });
      options.signal.throwIfAborted();
      await (isScratch ? file.publishWithoutSync() : file.publish());
      return unpacked;
    } finally {
      await file.discard();
    }
  } finally {
    await reader.close();
  }
}

interface UnpackContext extends UnpackOptions {
  /** Counts the stored bytes as they are read. */
  readonly passed: ByteCounter;
  readonly hashed: boolean;
}

async function unpackInto(
  file: PrivateFile,
  reader: ChunkReader,
  context: UnpackContext,
): Promise<UnpackedSnapshot> {
  const { passed: counter, hashed, expected, onProgress } = context;
  const layers = new Layers({
    ...context,
    fits: hasBoltHeader,
    isHashed: expected !== undefined,
  });
  const check = new ContentCheck();
  // Only a snapshot without a record can come from another tool.
  const content = layers.open(reader);
  for await (const chunk of expected ? content : withoutArchive(content, context.from)) {
    check.add(chunk);
    if (check.bytes > layers.maxContentBytes) throw tooLargeError(layers.maxContentBytes);
    await file.write(chunk);
    noteSpentBuffer(chunk.length);
    onProgress?.(counter.count);
  }
  const storedSha256 = hashed ? counter.sha256() : null;
  const found = { ...check.finish(), storedBytes: counter.count, storedSha256 };
  if (expected !== undefined) compare(found, expected);
  await checkDatabase(file, found.contentBytes);
  if (layers.key === null) context.onUnencrypted?.();
  const compression = found.storedBytes < found.contentBytes ? 'gzip' : 'none';
  return {
    ...found,
    compression: layers.isSealed ? 'brotli' : compression,
    encryptionKeyId: layers.key?.id ?? null,
    ...(layers.hasDigests && { hasDigests: true }),
  };
}

type ActualDigests = Pick<UnpackedSnapshot, keyof ExpectedSnapshot>;

function compare(found: ActualDigests, expected: ExpectedSnapshot): void {
  for (const [form, bytes, sha256] of [
    ['its stored data', 'storedBytes', 'storedSha256'],
    ['its content', 'contentBytes', 'contentSha256'],
  ] as const) {
    if (found[bytes] !== expected[bytes]) {
      throw corruptError(`${form} has ${found[bytes]} bytes instead of ${expected[bytes]}`);
    }
    if (found[sha256] !== null && found[sha256] !== expected[sha256]) {
      throw corruptError(`${form} has the SHA-256 ${found[sha256]} instead of ${expected[sha256]}`);
    }
  }
}

async function checkDatabase(file: PrivateFile, contentBytes: number): Promise<void> {
  await file.flush();
  const needed = await expectedDatabaseBytes(file.handle);
  if (needed === null) throw corruptError('its database has no valid meta page');
  if (contentBytes >= needed) return;
  throw corruptError(`its database is truncated (${contentBytes} of ${needed} bytes)`);
}

/** Yields `chunks` until `signal` aborts, then throws its reason without waiting for a chunk. */
async function* chunksUntilAborted(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let isStalled = false;
  try {
    for (;;) {
      const result = await untilAborted(source.next(), signal);
      if (result.done === true) return;
      yield result.value;
    }
  } catch (error) {
    isStalled = signal.aborted;
    throw error;
  } finally {
    const closed = source.return?.();
    // A stalled source may never finish closing, so do not wait for it.
    if (isStalled) closed?.catch(() => undefined);
    else await closed;
  }
}
