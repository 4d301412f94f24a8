import type { IOptions } from 'etcd3';
import { E2dbError } from './errors.ts';
import { retryIdempotent } from './retry.ts';
import { defaultRetryTimeoutMs, openStore } from './store.ts';

/** The cluster record that the original Go e2d stores under `/_e2d`. */
export interface GoCluster {
  readonly created: Date;
  readonly requiredClusterSize: number;
}

const recordKey = '/_e2d/Cluster/1';

/** Reads the Go e2d's cluster record. Returns undefined if the Go e2d never ran on this etcd. */
export async function readGoCluster(
  etcd: string | readonly string[] | IOptions,
): Promise<GoCluster | undefined> {
  const store = openStore(etcd, 5_000);
  try {
    const { found } = await retryIdempotent(defaultRetryTimeoutMs, () =>
      store.transact({ checks: [], success: [{ key: recordKey }] }),
    );
    const value = found[0]?.pairs[0]?.value;
    return value && decodeGoCluster(value);
  } finally {
    store.close();
  }
}

/**
 * Decodes the record from Go's `encoding/gob`: a series of length-prefixed messages. Messages with
 * a negative type ID describe types. The last message is the row, with delta-encoded field numbers.
 */
export function decodeGoCluster(bytes: Buffer): GoCluster {
  try {
    const all = new GobReader(bytes);
    while (!all.isAtEnd) {
      const message = new GobReader(all.take(all.unsigned()));
      if (message.signed() < 0) continue;
      return decodeRow(message);
    }
  } catch (cause) {
    throw new E2dbError(
      'damaged',
      `${recordKey} is not in the format of the original Go e2d.`,
      cause,
    );
  }
  throw new E2dbError('damaged', `${recordKey} contains no row.`);
}

/** The fields are `ID`, `Created` and `RequiredClusterSize`, in order. Zero values are omitted. */
function decodeRow(message: GobReader): GoCluster {
  let created = new Date(0);
  let requiredClusterSize = 0;
  for (let field = 0; ;) {
    const fieldDelta = message.unsigned();
    if (fieldDelta === 0) return { created, requiredClusterSize };
    field += fieldDelta;
    if (field === 2) created = decodeTime(message.take(message.unsigned()));
    else if (field === 3) requiredClusterSize = message.signed();
    else message.signed();
  }
}

/** Seconds from the year 1, which is Go's epoch, to 1970. */
const secondsBefore1970 = 62_135_596_800n;

function decodeTime(bytes: Buffer): Date {
  const seconds = bytes.readBigInt64BE(1) - secondsBefore1970;
  return new Date(Number(seconds) * 1_000 + Math.floor(bytes.readInt32BE(9) / 1e6));
}

class GobReader {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset >= this.#bytes.length;
  }

  take(length: number): Buffer {
    const taken = this.#bytes.subarray(this.#offset, this.#offset + length);
    if (taken.length < length) throw new RangeError('the value is truncated');
    this.#offset += length;
    return taken;
  }

  /** A value below 128 is one byte. Otherwise the first byte is the negated byte count. */
  unsigned(): number {
    const first = this.take(1).readUInt8();
    return first < 128 ? first : this.take(256 - first).readUIntBE(0, 256 - first);
  }

  signed(): number {
    const value = this.unsigned();
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
  }
}
