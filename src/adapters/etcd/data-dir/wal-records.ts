import { open, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isNested, nestedWalName } from './member-layout.ts';

/** The types of the records in etcd's write-ahead log (field 1 of each). */
export const recordTypes = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;

export const frameHeaderBytes = 8;
const walName = /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;

/** Lists the WAL files, oldest first, as paths relative to `directory`. */
export async function walNamesIn(directory: string): Promise<readonly string[]> {
  const names = await readdir(directory);
  if (!isNested(names)) return names.filter((name) => walName.test(name)).sort();
  const nested = await walNamesIn(join(directory, nestedWalName));
  return nested.map((name) => join(nestedWalName, name));
}

/** The names of WAL and snapshot files both end with a Raft index in hex. */
export function indexIn(name: string): number {
  return Number.parseInt(basename(name).slice(17, 33), 16);
}

/** A record {type = 1, crc = 2, data = 3}, or the part of it that was read. */
export interface WalRecord {
  readonly type: number;
  readonly data: Buffer;
  /** The running checksum over the data of all records so far. */
  readonly crc: number;
  /** False if the record continues past the bytes that were read. */
  readonly isWhole: boolean;
  readonly nextOffset: number;
}

const chunkBytes = 1024 * 1024;

/**
 * Reads the written part of a WAL file and skips most of the zeros after it. etcd preallocates 64
 * MB per file, and reading all of that would take a third of the startup time.
 */
export async function readWritten(path: string): Promise<Buffer> {
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    // Allocating the whole size starts a garbage collection, which a short WAL does not need.
    let bytes = Buffer.allocUnsafe(Math.min(size, chunkBytes));
    let [loadedBytes, next] = [0, 0];
    while (loadedBytes < size) {
      if (loadedBytes === bytes.length) {
        const start = bytes;
        bytes = Buffer.allocUnsafe(size);
        start.copy(bytes);
      }
      const length = Math.min(chunkBytes, bytes.length - loadedBytes);
      const { bytesRead } = await file.read(bytes, loadedBytes, length, loadedBytes);
      if (bytesRead === 0) break;
      loadedBytes += bytesRead;
      while (next + frameHeaderBytes <= loadedBytes) {
        const frame = frameAt(bytes, next);
        if (frame === null) return bytes.subarray(0, loadedBytes);
        next = frame.nextOffset;
      }
    }
    return bytes.subarray(0, loadedBytes);
  } finally {
    await file.close();
  }
}

/** Returns where the record at an offset ends and where the next one begins. Null at the zeros. */
function frameAt(bytes: Buffer, offset: number) {
  const frame = bytes.readBigUInt64LE(offset);
  if (frame === 0n) return null;
  const paddingBytes = frame >> 63n === 1n ? Number((frame >> 56n) & 7n) : 0;
  const end = offset + frameHeaderBytes + Number(BigInt.asUintN(56, frame));
  return { end, nextOffset: end + paddingBytes };
}

/**
 * Reads the record at an offset. Null at the end of what was written: the rest of the preallocated
 * file is zeros.
 */
export function recordAt(bytes: Buffer, offset: number): WalRecord | null {
  if (offset + frameHeaderBytes > bytes.length) return null;
  const frame = frameAt(bytes, offset);
  if (frame === null) return null;
  const fields = readFields(bytes.subarray(offset + frameHeaderBytes, frame.end));
  const [type, crc, data] = [fields.get(1), fields.get(2), fields.get(3)];
  return {
    type: typeof type === 'bigint' ? Number(type) : 0,
    data: Buffer.isBuffer(data) ? data : Buffer.alloc(0),
    crc: typeof crc === 'bigint' ? Number(crc) : 0,
    isWhole: frame.end <= bytes.length,
    nextOffset: frame.nextOffset,
  };
}

/** Yields the records of a file from its start, up to the first one that is incomplete. */
export function* recordsIn(bytes: Buffer): Generator<WalRecord> {
  for (
    let record = recordAt(bytes, 0);
    record?.isWhole;
    record = recordAt(bytes, record.nextOffset)
  )
    yield record;
}

/**
 * Reads the varint and bytes fields of a protobuf message, the only types in WAL records. For a
 * truncated message, it returns the fields that are present.
 */
export function readFields(message: Buffer): Map<number, bigint | Buffer> {
  const fields = new Map<number, bigint | Buffer>();
  let offset = 0;
  const varint = (): bigint | null => {
    // Tags and most lengths have one byte, and need no slow BigInt arithmetic.
    const first = message[offset] ?? 0x80;
    if (first < 0x80) {
      offset += 1;
      return BigInt(first);
    }
    let value = 0n;
    for (let shift = 0n; offset < message.length && shift < 70n; shift += 7n) {
      const byte = message.readUInt8(offset++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    return null;
  };
  for (;;) {
    const [tag, value] = [varint(), varint()];
    if (tag === null || value === null) return fields;
    const field = Number(tag >> 3n);
    if ((tag & 7n) === 0n) fields.set(field, value);
    else if ((tag & 7n) === 2n) {
      fields.set(field, message.subarray(offset, offset + Number(value)));
      offset += Number(value);
    } else return fields;
  }
}

/** Returns the bytes in a field of a protobuf message. As in protobuf, an absent field is empty. */
export function bytesIn(message: Buffer, field: number): Buffer {
  const value = readFields(message).get(field);
  return Buffer.isBuffer(value) ? value : Buffer.alloc(0);
}
