import { createHash } from 'node:crypto';
import {
  corruptError,
  emptySnapshotError,
  UnknownFormatError,
} from '../../../base/errors/format-errors.ts';
import { boltHeaderBytes, hasBoltHeader, sectorBytes, trailerBytes } from './bolt.ts';

export interface ContentSummary {
  readonly contentBytes: number;
  /** The SHA-256 of all bytes, including the trailer, in hexadecimal. */
  readonly contentSha256: string;
  /** True if the database is followed by its SHA-256, as sent by etcd's Maintenance.Snapshot. */
  readonly hasTrailer: boolean;
}

/**
 * Validates a snapshot as it streams: it must start like a database, and etcd's trailing hash must
 * match. Also computes its length and hash.
 */
export class ContentCheck {
  readonly #hash = createHash('sha256');
  /** The last bytes, not hashed yet: they may be the trailer. */
  #tail: Uint8Array = new Uint8Array(0);
  #start: Uint8Array = new Uint8Array(0);
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** Adds a chunk. Throws `E2D_SNAPSHOT_CORRUPT` as soon as the content cannot be a database. */
  add(chunk: Uint8Array): void {
    if (this.#start.length < boltHeaderBytes) this.#addStart(chunk);
    this.#bytes += chunk.length;
    if (chunk.length < trailerBytes) {
      const joined = Buffer.concat([this.#tail, chunk]);
      const hashableBytes = Math.max(0, joined.length - trailerBytes);
      this.#hash.update(joined.subarray(0, hashableBytes));
      this.#tail = joined.subarray(hashableBytes);
      return;
    }
    this.#hash.update(this.#tail);
    this.#hash.update(chunk.subarray(0, -trailerBytes));
    this.#tail = Buffer.from(chunk.subarray(-trailerBytes));
  }

  /**
   * Throws `E2D_SNAPSHOT_EMPTY` if there was no content, and `E2D_SNAPSHOT_CORRUPT` if the content
   * is truncated or does not match its trailer.
   */
  finish(): ContentSummary {
    if (this.#bytes === 0) throw emptySnapshotError();
    if (this.#start.length < boltHeaderBytes)
      throw corruptError(`it has only ${this.#bytes} bytes`);
    const remainder = this.#bytes % sectorBytes;
    if (remainder !== 0 && remainder !== trailerBytes) {
      throw corruptError(`it is truncated (${this.#bytes} bytes is not a valid database size)`);
    }
    const hasTrailer = remainder === trailerBytes;
    if (hasTrailer && !this.#hash.copy().digest().equals(this.#tail)) {
      throw corruptError('its database does not match the SHA-256 that etcd appended');
    }
    const contentSha256 = this.#hash.update(this.#tail).digest('hex');
    return { contentBytes: this.#bytes, contentSha256, hasTrailer };
  }

  #addStart(chunk: Uint8Array): void {
    const missing = boltHeaderBytes - this.#start.length;
    this.#start = Buffer.concat([this.#start, chunk.subarray(0, missing)]);
    if (this.#start.length < boltHeaderBytes || hasBoltHeader(this.#start)) return;
    throw new UnknownFormatError();
  }
}
