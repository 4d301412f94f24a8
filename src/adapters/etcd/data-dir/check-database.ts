import { type FileHandle, open } from 'node:fs/promises';
import { type Meta, newestMeta, readAt, readBoltFile } from './bolt-file.ts';
import { branchFlag, bucketFlag, elementBytes, leafFlag, pageHeaderBytes } from './bolt-layout.ts';

const parallelReads = 32;

/**
 * Reads every page of a bbolt database that is in use, as etcd does when it starts. Returns the
 * first defect, or null. bbolt has no checksums, so a changed byte inside a value goes unnoticed.
 */
export async function findDatabaseDefect(
  path: string,
  signal: AbortSignal,
): Promise<string | null> {
  const header = await readBoltFile(path);
  if (header.kind === 'damaged') return header.problem;
  if (header.kind !== 'sound') return `the file is ${header.kind}`;
  const file = await open(path, 'r');
  try {
    const meta = await newestMeta(file);
    return meta === null ? 'its header is invalid' : await walk(file, meta, signal);
  } finally {
    await file.close();
  }
}

async function walk(file: FileHandle, meta: Meta, signal: AbortSignal): Promise<string | null> {
  const isVisited = new Uint8Array(meta.pageCount);
  const pending = [meta.rootPage];
  while (pending.length > 0) {
    signal.throwIfAborted();
    const ids = pending.splice(-parallelReads);
    const pages = await Promise.all(ids.map((id) => readPage(file, meta, id)));
    for (const [at, id] of ids.entries()) {
      const page = pages[at];
      const children = page && !isVisited[id] ? childrenOf(page) : null;
      if (children === null) return `page ${id} is invalid`;
      isVisited[id] = 1;
      pending.push(...children);
    }
  }
  return null;
}

/** Reads a page with its overflow pages. Returns null if it is not the page that was asked for. */
async function readPage(file: FileHandle, { pageSize, pageCount }: Meta, id: number) {
  if (id < 2 || id >= pageCount) return null;
  const first = await readAt(file, id * pageSize, pageSize);
  if (first === null || first.readBigUInt64LE(0) !== BigInt(id)) return null;
  const pages = 1 + first.readUInt32LE(12);
  if (id + pages > pageCount) return null;
  return pages === 1 ? first : readAt(file, id * pageSize, pages * pageSize);
}

/** Returns the ids of the pages and buckets below a page, or null if the page is malformed. */
function childrenOf(page: Buffer): number[] | null {
  const flags = page.readUInt16LE(8);
  const end = pageHeaderBytes + page.readUInt16LE(10) * elementBytes;
  if ((flags !== branchFlag && flags !== leafFlag) || end > page.length) return null;
  const isLeaf = flags === leafFlag;
  const children: number[] = [];
  let previousKey: Buffer = Buffer.alloc(0);
  for (let at = pageHeaderBytes; at < end; at += elementBytes) {
    const keyStart = at + page.readUInt32LE(isLeaf ? at + 4 : at);
    const keyEnd = keyStart + page.readUInt32LE(isLeaf ? at + 8 : at + 4);
    const valueBytes = isLeaf ? page.readUInt32LE(at + 12) : 0;
    const key = page.subarray(keyStart, keyEnd);
    if (keyEnd + valueBytes > page.length || key.compare(previousKey) <= 0) return null;
    previousKey = key;
    if (!isLeaf) children.push(Number(page.readBigUInt64LE(at + 8)));
    else if ((page.readUInt32LE(at) & bucketFlag) !== 0) {
      if (valueBytes < pageHeaderBytes) return null;
      // A small bucket is stored inline, and its root is 0.
      const root = Number(page.readBigUInt64LE(keyEnd));
      if (root !== 0) children.push(root);
    }
  }
  return children;
}
