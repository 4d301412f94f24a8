import { open, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { FieldCursor } from './field-cursor.ts';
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

const noBytes: Buffer = Buffer.alloc(0);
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
  const [low, high] = [bytes.readUInt32LE(offset), bytes.readUInt32LE(offset + 4)];
  if (low === 0 && high === 0) return null;
  const paddingBytes = high >>> 31 === 1 ? (high >>> 24) & 7 : 0;
  const end = offset + frameHeaderBytes + low + (high & 0xffffff) * 2 ** 32;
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
  const { end, nextOffset } = frame;
  const record = { type: 0, crc: 0, data: noBytes, isWhole: end <= bytes.length, nextOffset };
  const field = new FieldCursor(bytes, offset + frameHeaderBytes, Math.min(end, bytes.length));
  while (field.next()) {
    if (field.number === 1) record.type = field.toNumber();
    if (field.number === 2) record.crc = field.toNumber();
    if (field.number === 3) record.data = field.isBytes ? field.toBytes() : noBytes;
  }
  return record;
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
  for (const field = new FieldCursor(message); field.next();)
    fields.set(field.number, field.isBytes ? field.toBytes() : field.toBigInt());
  return fields;
}

/** Returns the number in a field of a protobuf message. As in protobuf, an absent field is 0. */
export function integerIn(message: Buffer, number: number): number {
  let value = 0;
  for (const field = new FieldCursor(message); field.next();)
    if (field.number === number) value = field.toNumber();
  return value;
}

/** Returns the bytes in a field of a protobuf message. As in protobuf, an absent field is empty. */
export function bytesIn(message: Buffer, field: number): Buffer {
  const value = readFields(message).get(field);
  return Buffer.isBuffer(value) ? value : Buffer.alloc(0);
}
