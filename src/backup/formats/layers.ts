import { ChunkReader, type TrailingBytes } from './chunk-reader.ts';
import { decrypt, encryptionMagic, longestOverhead } from './encryption.ts';
import { corrupt, empty, noKeyFits } from './format-errors.ts';
import { type GunzipOptions, gunzip, gzipMagic } from './gunzip.ts';
import type { SnapshotKey } from './snapshot-key.ts';

const defaultMaxContentBytes = 64 * 2 ** 30;

export interface LayersOptions extends Pick<GunzipOptions, 'isHashed'> {
  /**
   * The keys to choose from: the one that fits is used. Without keys, only what is not encrypted
   * can be read.
   */
  readonly keys: readonly SnapshotKey[];
  /** Tells whether content can begin with these bytes: so the key is found. */
  readonly fits: (start: Uint8Array) => boolean;
  /**
   * The ID of the key that the snapshot was encrypted with, if known: it tells a wrong key from
   * damage.
   */
  readonly expectedKeyId?: string | null;
  /** The largest content that is written; 64 GiB by default. */
  readonly maxContentBytes?: number;
  /**
   * The treatment of bytes after the end of the gzip stream or the encrypted data; by default they
   * are refused. The first e2d wrote shorter snapshots over longer ones, whose ends then stayed in
   * the file.
   */
  readonly trailing?: TrailingBytes;
}

/** Detects by the magic bytes how a snapshot is packed, and unpacks it. */
export class Layers {
  readonly maxContentBytes: number;
  readonly #options: LayersOptions;
  /** The key that the snapshot is encrypted with; null until it is found. */
  key: SnapshotKey | null = null;

  constructor(options: LayersOptions) {
    this.#options = options;
    this.maxContentBytes = options.maxContentBytes ?? defaultMaxContentBytes;
  }

  async *open(stored: ChunkReader): AsyncGenerator<Uint8Array> {
    if (!(await beginsWith(stored, gzipMagic))) return yield* this.#decrypted(stored);
    const unzipped = atMost(gunzip(stored.rest(), this.#options), this.maxContentBytes);
    yield* this.#decrypted(new ChunkReader(unzipped));
  }

  async *#decrypted(reader: ChunkReader): AsyncGenerator<Uint8Array> {
    const { trailing = 'refuse' } = this.#options;
    if (!(await beginsWith(reader, encryptionMagic))) return yield* reader.rest();
    yield* decrypt(reader.rest(), {
      maxPlainBytes: this.maxContentBytes,
      trailing,
      pickKey: (plainBytes, preview) => {
        if (plainBytes === 0) throw empty();
        this.key = pickKey(this.#options, preview);
        return this.key;
      },
    });
  }
}

function pickKey(
  { keys, expectedKeyId, fits }: LayersOptions,
  preview: (key: SnapshotKey) => Uint8Array,
): SnapshotKey {
  if (keys.length === 0) throw noKeyFits('The snapshot is encrypted, and no key was given.');
  const fitting = keys.find((key) => fits(preview(key)));
  if (fitting !== undefined) return fitting;
  const names = keys.map(({ id }) => id).join(', ');
  if (keys.some(({ id }) => id === expectedKeyId)) {
    throw corrupt(`its first bytes cannot be read with the key ${expectedKeyId} it is meant for`);
  }
  const meant = typeof expectedKeyId === 'string' ? ` with the key ${expectedKeyId}` : '';
  throw noKeyFits(
    `The snapshot is encrypted${meant}, which no key that was given opens (${names}), or its ` +
      'first bytes are damaged.',
  );
}

export async function beginsWith(reader: ChunkReader, magic: Uint8Array): Promise<boolean> {
  const start = await reader.peek(magic.length);
  return Buffer.from(magic).equals(start);
}

/**
 * Passes `chunks` on, and throws when they are too many for the limit. Otherwise they could fill
 * the disk: a few bytes of gzip can hold any number of zeros.
 */
async function* atMost(
  chunks: AsyncIterable<Uint8Array>,
  maxContentBytes: number,
): AsyncGenerator<Uint8Array> {
  let total = 0;
  for await (const chunk of chunks) {
    total += chunk.length;
    if (total > maxContentBytes + longestOverhead) throw tooBig(maxContentBytes);
    yield chunk;
  }
}

export function tooBig(maxContentBytes: number): Error {
  return corrupt(`it holds more than the ${maxContentBytes} bytes allowed`);
}
