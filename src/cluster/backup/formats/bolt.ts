import type { FileHandle } from 'node:fs/promises';
import { largest } from '../../../../machines/plain-data.ts';

/** etcd keeps its database in a bbolt file, which begins with two meta pages. */
const pageHeaderBytes = 16;
const magic = 0xed0cdaed;
const version = 2;
const metaBytes = 64;
const pageSizes: readonly number[] = [1, 2, 4, 8, 16, 32, 64].map((kib) => kib * 1024);

/** The number of bytes at the start of a file that `hasBoltHeader` needs. */
export const boltHeaderBytes = 28;

/** Tells whether a file that begins with these bytes can be a bbolt database. */
export function hasBoltHeader(start: Uint8Array): boolean {
  if (start.length < boltHeaderBytes) return false;
  const view = new DataView(start.buffer, start.byteOffset + pageHeaderBytes);
  const pageSize = view.getUint32(8, true);
  return (
    view.getUint32(0, true) === magic &&
    view.getUint32(4, true) === version &&
    pageSizes.includes(pageSize)
  );
}

/**
 * Returns the size that a complete bbolt database must have, according to its latest valid meta
 * page. Returns null if there is no valid meta page.
 */
export async function expectedDatabaseBytes(file: FileHandle): Promise<number | null> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(metaPagesBytes), 0, metaPagesBytes, 0);
  return databaseBytesOf(buffer.subarray(0, bytesRead));
}

/** The number of bytes at the start of a file that `databaseBytesOf` needs. */
export const metaPagesBytes = largest(pageSizes) + pageHeaderBytes + metaBytes;

/** Like `expectedDatabaseBytes`, for a file that begins with these bytes. */
export function databaseBytesOf(start: Buffer): number | null {
  if (!hasBoltHeader(start)) return null;
  const pageSize = start.readUInt32LE(pageHeaderBytes + 8);
  const metas = [start, start.subarray(pageSize)].map(readMeta);
  const validMetas = metas.filter((meta) => meta !== null);
  const latest = validMetas.sort((a, b) => (a.transaction < b.transaction ? 1 : -1))[0];
  return latest === undefined ? null : Number(latest.pages) * pageSize;
}

interface Meta {
  /** One more than the highest page in use. */
  readonly pages: bigint;
  readonly transaction: bigint;
}

function readMeta(start: Buffer): Meta | null {
  if (start.length < pageHeaderBytes + metaBytes || !hasBoltHeader(start)) return null;
  const meta = start.subarray(pageHeaderBytes);
  if (meta.readBigUInt64LE(56) !== fnv1a(meta.subarray(0, 56))) return null;
  return { pages: meta.readBigUInt64LE(40), transaction: meta.readBigUInt64LE(48) };
}

function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

export const sectorBytes = 512;
export const trailerBytes = 32;

/** etcd appends the SHA-256 of its database, which consists of whole sectors, to a snapshot. */
export function hasTrailer(fileBytes: number): boolean {
  return fileBytes % sectorBytes === trailerBytes;
}
