import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { ByteCounter } from './byte-counter.ts';
import { ContentCheck, type ContentSummary } from './content-check.ts';
import { encrypt, markedIv } from './encryption.ts';
import { gzip, gzipStored } from './gzip.ts';
import { seal } from './sealed-chunks.ts';
import type { SnapshotKey } from './snapshot-key.ts';

/** Makes chunks of 1 MiB, because each write to the backup store has a fixed cost. */
const blocksPerChunk = 16;

export interface PackOptions {
  /** With a key, Brotli takes the place of gzip. Releases before 0.6.0 cannot read that. */
  readonly compression: 'gzip' | 'none';
  /** Null for a snapshot that is not encrypted. */
  readonly key: SnapshotKey | null;
  /** The exact size of the content. Any other size is an error. */
  readonly contentBytes: number;
  /** S35: marks an encrypted snapshot, so that it is refused if its record lacks digests. */
  readonly hasDigests?: boolean;
}

export interface PackSummary extends ContentSummary {
  readonly storedBytes: number;
  readonly storedSha256: string;
  readonly compression: SnapshotRecord['compression'];
  readonly encryptionKeyId: string | null;
}

export interface PackedSnapshot {
  /** The bytes to store; can be read once. */
  readonly stored: AsyncIterable<Uint8Array>;
  /** Throws unless `stored` has been read to its end. */
  summary(): PackSummary;
}

/**
 * Packs an etcd snapshot for the backup store. The result is always a gzip stream, whose content is
 * compressed, encrypted, both or neither. Reading `stored` throws `E2D_SNAPSHOT_EMPTY` or
 * `E2D_SNAPSHOT_CORRUPT` if the content is not a complete database. Errors from `content` are
 * passed through.
 */
export function packSnapshot(
  content: AsyncIterable<Uint8Array>,
  options: PackOptions,
): PackedSnapshot {
  const { key } = options;
  const compression =
    key !== null && options.compression === 'gzip' ? 'brotli' : options.compression;
  const counter = new ByteCounter();
  let summary: PackSummary | null = null;

  async function* checked(): AsyncGenerator<Uint8Array> {
    const check = new ContentCheck();
    for await (const chunk of content) {
      check.add(chunk);
      yield chunk;
    }
    const found = check.finish();
    if (found.contentBytes !== options.contentBytes) {
      throw corruptError(`received ${found.contentBytes} bytes instead of ${options.contentBytes}`);
    }
    contentSummary = found;
  }
  let contentSummary: ContentSummary | null = null;

  async function* stored(): AsyncGenerator<Uint8Array> {
    yield* counter.of(inLayers(checked(), options));
    if (contentSummary === null) return;
    const encryptionKeyId = key?.id ?? null;
    const storedBytes = counter.count;
    const storedSha256 = counter.sha256();
    summary = { ...contentSummary, storedBytes, storedSha256, compression, encryptionKeyId };
  }

  return {
    stored: stored(),
    summary() {
      if (summary === null) throw new Error('the snapshot is not fully packed');
      return summary;
    },
  };
}

function inLayers(
  plain: AsyncIterable<Uint8Array>,
  options: PackOptions,
): AsyncIterable<Uint8Array> {
  const { key, compression, contentBytes: plainBytes, hasDigests } = options;
  if (compression === 'gzip') {
    // Without flushing, data that compresses very well would look like a stalled upload.
    return key === null
      ? gzip(plain)
      : gzipStored(seal(plain, key, options), { blocksPerChunk, flushes: true });
  }
  const form = { plainBytes, ...(hasDigests && { iv: markedIv() }) };
  return gzipStored(key === null ? plain : encrypt(plain, { key, ...form }), { blocksPerChunk });
}
