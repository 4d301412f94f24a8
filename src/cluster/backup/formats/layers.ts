import {
  corruptError,
  emptySnapshotError,
  snapshotKeyError,
} from '../../../base/errors/format-errors.ts';
import { ChunkReader, type TrailingBytes } from './chunk-reader.ts';
import { decrypt, encryptionMagic, maxOverheadBytes } from './encryption.ts';
import { type GunzipOptions, gunzip, gzipMagic } from './gunzip.ts';
import { sealedMagic, unseal } from './sealed-chunks.ts';
import type { SnapshotKey } from './snapshot-key.ts';

const defaultMaxContentBytes = 64 * 2 ** 30;

export interface LayersOptions extends Pick<GunzipOptions, 'isHashed'> {
  /** The candidate decryption keys. If empty, only unencrypted data can be read. */
  readonly keys: readonly SnapshotKey[];
  /** Checks whether valid content can start with these bytes. Used to find the right key. */
  readonly fits: (start: Uint8Array) => boolean;
  /**
   * The ID of the snapshot's encryption key, if known. It distinguishes a wrong key from
   * corruption.
   */
  readonly expectedKeyId?: string | null;
  /** The maximum size of the unpacked content. Defaults to 64 GiB. */
  readonly maxContentBytes?: number;
  /**
   * How to treat bytes after the gzip stream or the encrypted data. Defaults to `refuse`. The
   * original e2d overwrote longer snapshots with shorter ones without truncating the file.
   */
  readonly trailing?: TrailingBytes;
}

/** Detects a snapshot's format from its magic bytes, and unpacks it. */
export class Layers {
  readonly maxContentBytes: number;
  readonly #options: LayersOptions;
  /** The key that the snapshot is encrypted with; null until it is found. */
  key: SnapshotKey | null = null;
  /** True if the encrypted data says that its record has digests. */
  hasDigests = false;
  /** True if the data was compressed and then encrypted in chunks. */
  isSealed = false;

  constructor(options: LayersOptions) {
    this.#options = options;
    this.maxContentBytes = options.maxContentBytes ?? defaultMaxContentBytes;
  }

  async *open(stored: ChunkReader): AsyncGenerator<Uint8Array> {
    if (!(await beginsWith(stored, gzipMagic))) return yield* this.#decrypted(stored);
    const unzipped = limitSize(gunzip(stored.rest(), this.#options), this.maxContentBytes);
    yield* this.#decrypted(new ChunkReader(unzipped));
  }

  async *#decrypted(reader: ChunkReader): AsyncGenerator<Uint8Array> {
    const { trailing = 'refuse' } = this.#options;
    if (!(await beginsWith(reader, encryptionMagic))) return yield* reader.rest();
    if (await beginsWith(reader, sealedMagic)) return yield* this.#unsealed(reader);
    yield* decrypt(reader.rest(), {
      maxPlainBytes: this.maxContentBytes,
      trailing,
      onMark: () => {
        this.hasDigests = true;
      },
      pickKey: (plainBytes, preview) => {
        if (plainBytes === 0) throw emptySnapshotError();
        this.key = pickKey(this.#options, (key) => this.#options.fits(preview(key)));
        return this.key;
      },
    });
  }

  #unsealed(reader: ChunkReader): AsyncIterable<Uint8Array> {
    this.isSealed = true;
    const content = unseal(reader, ({ keyId, hasDigests }) => {
      const expectedKeyId = this.#options.expectedKeyId ?? keyId;
      this.hasDigests = hasDigests;
      this.key = pickKey({ ...this.#options, expectedKeyId }, ({ id }) => id === keyId);
      return this.key;
    });
    return limitSize(content, this.maxContentBytes);
  }
}

/** Tells from its first bytes whether a stored snapshot is encrypted. */
export async function isEncrypted(stored: AsyncIterable<Uint8Array>): Promise<boolean> {
  const reader = new ChunkReader(stored);
  const isZipped = await beginsWith(reader, gzipMagic);
  const content = isZipped ? new ChunkReader(gunzip(reader.rest())) : reader;
  return beginsWith(content, encryptionMagic);
}

function pickKey(
  { keys, expectedKeyId }: LayersOptions,
  opens: (key: SnapshotKey) => boolean,
): SnapshotKey {
  if (keys.length === 0)
    throw snapshotKeyError('The snapshot is encrypted, but no key was provided.');
  const matchingKey = keys.find(opens);
  if (matchingKey !== undefined) return matchingKey;
  const names = keys.map(({ id }) => id).join(', ');
  if (keys.some(({ id }) => id === expectedKeyId)) {
    throw corruptError(`its first bytes cannot be decrypted with its own key ${expectedKeyId}`);
  }
  const keyClause = typeof expectedKeyId === 'string' ? ` with key ${expectedKeyId}` : '';
  throw snapshotKeyError(
    `The snapshot is encrypted${keyClause}. None of the provided keys (${names}) decrypts it, or ` +
      'its first bytes are damaged.',
  );
}

export async function beginsWith(reader: ChunkReader, magic: Uint8Array): Promise<boolean> {
  const start = await reader.peek(magic.length);
  return Buffer.from(magic).equals(start);
}

/**
 * Passes `chunks` through, and throws if they exceed the limit. A small gzip stream can expand to
 * enough zeros to fill the disk.
 */
async function* limitSize(
  chunks: AsyncIterable<Uint8Array>,
  maxContentBytes: number,
): AsyncGenerator<Uint8Array> {
  let total = 0;
  for await (const chunk of chunks) {
    total += chunk.length;
    if (total > maxContentBytes + maxOverheadBytes) throw tooLargeError(maxContentBytes);
    yield chunk;
  }
}

export function tooLargeError(maxContentBytes: number): Error {
  return corruptError(`it exceeds the limit of ${maxContentBytes} bytes`);
}
