import { type FileHandle, open } from 'node:fs/promises';
import { nullIfMissing } from '../../../base/files/missing.ts';
import { elementBytes, leafFlag, pageHeaderBytes } from './bolt-layout.ts';

const magic = 0xed0cdaed;
const formatVersion = 2;
const metaBytes = 64;
const pageSizes = [4096, 1024, 2048, 8192, 16384, 32768, 65536];
/** Includes both meta pages at any page size. */
export const headBytes = Math.max(...pageSizes) + pageHeaderBytes + metaBytes;

/** The state of a bbolt database according to its two meta pages, and its root buckets. */
export type BoltFile =
  | { readonly kind: 'missing' }
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged'; readonly problem: string }
  /** The header is valid. `rootBuckets` is null if the root is too large for an unused database. */
  | { readonly kind: 'sound'; readonly rootBuckets: readonly string[] | null };

export interface Meta {
  readonly pageSize: number;
  readonly rootPage: number;
  /** The number of pages in use. The file is never shorter than that. */
  readonly pageCount: number;
  readonly transaction: bigint;
}

/** Inspects a bbolt file without locking it, so a running etcd is not disturbed. */
export async function readBoltFile(path: string): Promise<BoltFile> {
  const file = await open(path, 'r').catch(nullIfMissing);
  if (file === null) return { kind: 'missing' };
  try {
    return await inspect(file);
  } finally {
    await file.close();
  }
}

async function inspect(file: FileHandle): Promise<BoltFile> {
  const { size } = await file.stat();
  if (size === 0) return { kind: 'empty' };
  const meta = await newestMeta(file);
  if (meta === null) {
    return { kind: 'damaged', problem: 'both of its header pages are invalid' };
  }
  const minBytes = meta.pageCount * meta.pageSize;
  if (size < minBytes) {
    return {
      kind: 'damaged',
      problem: `it has ${size} bytes, but its header requires ${minBytes}`,
    };
  }
  return { kind: 'sound', rootBuckets: await rootBuckets(file, meta) };
}

export async function newestMeta(file: FileHandle): Promise<Meta | null> {
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(headBytes), 0, headBytes, 0);
  return newestMetaIn(buffer.subarray(0, bytesRead));
}

export function newestMetaIn(head: Buffer): Meta | null {
  const first = metaAt(head, 0);
  for (const pageSize of first === null ? pageSizes : [first.pageSize]) {
    const second = metaAt(head, pageSize);
    if (second === null) continue;
    return first !== null && first.transaction > second.transaction ? first : second;
  }
  return first;
}

function metaAt(head: Buffer, offset: number): Meta | null {
  const meta = head.subarray(offset + pageHeaderBytes);
  if (meta.length < metaBytes) return null;
  if (meta.readUInt32LE(0) !== magic || meta.readUInt32LE(4) !== formatVersion) return null;
  if (meta.readBigUInt64LE(56) !== fnv1a(meta.subarray(0, 56))) return null;
  const found = {
    pageSize: meta.readUInt32LE(8),
    rootPage: Number(meta.readBigUInt64LE(16)),
    pageCount: Number(meta.readBigUInt64LE(40)),
    transaction: meta.readBigUInt64LE(48),
  };
  // Anyone can compute a valid checksum, so the values still need validation.
  return pageSizes.includes(found.pageSize) && found.rootPage < found.pageCount ? found : null;
}

/** Encodes the part of a meta page that follows the page header. */
export function encodeMeta(meta: Meta, freelistPage: number): Buffer {
  const bytes = Buffer.alloc(metaBytes);
  bytes.writeUInt32LE(magic, 0);
  bytes.writeUInt32LE(formatVersion, 4);
  bytes.writeUInt32LE(meta.pageSize, 8);
  bytes.writeBigUInt64LE(BigInt(meta.rootPage), 16);
  bytes.writeBigUInt64LE(BigInt(freelistPage), 32);
  bytes.writeBigUInt64LE(BigInt(meta.pageCount), 40);
  bytes.writeBigUInt64LE(meta.transaction, 48);
  bytes.writeBigUInt64LE(fnv1a(bytes.subarray(0, 56)), 56);
  return bytes;
}

/** Returns the bucket names in the root page if it is a single leaf, or else null. */
async function rootBuckets(file: FileHandle, meta: Meta): Promise<readonly string[] | null> {
  const page = await readAt(file, meta.rootPage * meta.pageSize, meta.pageSize);
  if (page === null || (page.readUInt16LE(8) & leafFlag) === 0) return null;
  const count = page.readUInt16LE(10);
  const names: string[] = [];
  for (let index = 0; index < count; index += 1) {
    const element = pageHeaderBytes + index * elementBytes;
    if (element + elementBytes > page.length) return null;
    const start = element + page.readUInt32LE(element + 4);
    const end = start + page.readUInt32LE(element + 8);
    if (end > page.length) return null;
    names.push(page.toString('latin1', start, end));
  }
  return names;
}

export async function readAt(
  file: FileHandle,
  offset: number,
  length: number,
): Promise<Buffer | null> {
  const buffer = Buffer.alloc(length);
  const { bytesRead } = await file.read(buffer, 0, length, offset);
  return bytesRead === length ? buffer : null;
}

function fnv1a(bytes: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = ((hash ^ BigInt(byte)) * 0x100000001b3n) & (2n ** 64n - 1n);
  return hash;
}
