import { readSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import type { Meta } from './bolt-file.ts';
import {
  branchFlag,
  bucketFlag,
  elementBytes,
  leafFlag,
  maxDepth,
  maxPageBytes,
  pageHeaderBytes,
} from './bolt-layout.ts';
import { InvalidDatabase } from './bolt-tree.ts';

/** Small enough to stay in the CPU's cache between the read and the parsing. */
const windowBytes = 256 * 1024;
/** Reading a few pages that are not needed is cheaper than another system call. */
const maxGapPages = 8;
const bytesBetweenPauses = 8 * 2 ** 20;
/** A page's id and rank share one double, so that the native sort orders them. */
const rankLimit = 2 ** 26;

/** One entry of a bucket. The object and its bytes are reused after the callback. */
export interface ScannedEntry {
  view: DataView;
  keyStart: number;
  valueStart: number;
  valueEnd: number;
  isBucket: boolean;
  /** The position of its leaf in key order. Within a leaf, entries arrive in key order. */
  leaf: number;
}

export interface ScanBounds {
  readonly signal: AbortSignal;
  /** Called with the number of bytes in the pages that were read so far. */
  readonly onProgress?: (doneBytes: number) => void;
}

/**
 * Reads whole buckets of a bbolt file. Unlike `Tree`, it takes each level's pages in file order and
 * allocates nothing for an entry, because a full database has millions of them. Unlike
 * `findDatabaseDefect`, it does not check the order of keys, which would cost a comparison each.
 */
export class BoltScan {
  /** The pages that the buckets read so far occupy. */
  usedPages = 0;
  readonly #fd: number;
  readonly #meta: Meta;
  readonly #bounds: ScanBounds;
  readonly #isVisited: Uint8Array;
  #window = new DataView(new ArrayBuffer(windowBytes));
  #firstInWindow = 0;
  #afterWindow = 0;

  constructor(fd: number, meta: Meta, bounds: ScanBounds) {
    this.#fd = fd;
    this.#meta = meta;
    this.#bounds = bounds;
    this.#isVisited = new Uint8Array(meta.pageCount);
  }

  /** Reads the bucket with this value in its parent. Rejects with `InvalidDatabase`. */
  async bucket(value: Uint8Array, onEntry: (entry: ScannedEntry) => void): Promise<void> {
    const root = this.#rootOf(value);
    if (typeof root === 'number') return this.tree(root, onEntry);
    readLeaf(root, 0, onEntry);
  }

  /**
   * Yields the leaves of a bucket in key order. Each is valid until the next read. The caller must
   * pause now and then. Throws `InvalidDatabase`.
   */
  *leaves(bucket: Uint8Array): Generator<ScannedPage> {
    const root = this.#rootOf(bucket);
    if (typeof root === 'number') yield* this.#leavesBelow([root], 0);
    else yield root;
  }

  *#leavesBelow(ids: readonly number[], depth: number): Generator<ScannedPage> {
    const order = this.#ranked(ids);
    for (let at = 0; at < order.length; at += 1) {
      const page = this.#page(order, at);
      if (depth > maxDepth) throw invalidPage(page.id);
      if (page.view.getUint16(page.start + 8, true) !== branchFlag) yield page;
      else yield* this.#leavesBelow(readBranch(page), depth + 1);
    }
  }

  /** Returns the id of a bucket's root page, or the page itself if it is stored inline. */
  #rootOf(bucket: Uint8Array): number | ScannedPage {
    const view = new DataView(bucket.buffer, bucket.byteOffset, bucket.length);
    if (bucket.length < pageHeaderBytes) throw new InvalidDatabase('a bucket has no header');
    const inline = { view, start: pageHeaderBytes, end: bucket.length, id: this.#meta.rootPage };
    return idAt(view, 0) || inline;
  }

  #ranked(ids: readonly number[]): Float64Array {
    const order = new Float64Array(ids.length);
    ids.forEach((id, rank) => {
      if (id < 2 || id >= this.#meta.pageCount) throw new InvalidDatabase(`it has no page ${id}`);
      order[rank] = id * rankLimit + rank;
    });
    return order;
  }

  /** Reads the tree below a page. Rejects with `InvalidDatabase`. */
  async tree(root: number, onEntry: (entry: ScannedEntry) => void): Promise<void> {
    for (let level = [root]; level.length > 0;) level = await this.#readLevel(level, onEntry);
  }

  /** Returns the next level's pages in key order. */
  async #readLevel(ids: readonly number[], onEntry: (entry: ScannedEntry) => void) {
    const { pageSize } = this.#meta;
    const order = this.#ranked(ids).sort();
    const children: number[][] = [];
    let [leaves, pauseAt] = [0, 0];
    for (let at = 0; at < order.length; at += 1) {
      const page = this.#page(order, at);
      const rank = (order[at] ?? 0) - page.id * rankLimit;
      const isLeaf = page.view.getUint16(page.start + 8, true) !== branchFlag;
      if (isLeaf) readLeaf(page, rank, onEntry);
      else children[rank] = readBranch(page);
      leaves += Number(isLeaf);
      if (leaves !== 0 && leaves !== at + 1) throw invalidPage(page.id);
      if (this.usedPages < pauseAt) continue;
      pauseAt = this.usedPages + bytesBetweenPauses / pageSize;
      this.#bounds.onProgress?.(this.usedPages * pageSize);
      await setImmediate();
      this.#bounds.signal.throwIfAborted();
    }
    return children.flat();
  }

  #page(order: Float64Array, at: number): ScannedPage {
    const { pageSize, pageCount } = this.#meta;
    const id = Math.floor((order[at] ?? 0) / rankLimit);
    if (id < this.#firstInWindow || id >= this.#afterWindow) this.#read(order, at, 1);
    const header = (id - this.#firstInWindow) * pageSize;
    const pages = 1 + this.#window.getUint32(header + 12, true);
    if (idAt(this.#window, header) !== id || id + pages > pageCount) throw invalidPage(id);
    if (pages * pageSize > maxPageBytes) throw invalidPage(id);
    for (let one = id; one < id + pages; one += 1) {
      if (this.#isVisited[one] === 1) throw invalidPage(one);
      this.#isVisited[one] = 1;
    }
    if (id + pages > this.#afterWindow) this.#read(order, at, pages);
    this.usedPages += pages;
    const start = (id - this.#firstInWindow) * pageSize;
    return { view: this.#window, start, end: start + pages * pageSize, id };
  }

  /** Reads a page, and the following ones of its level that are near enough. */
  #read(order: Float64Array, at: number, minPages: number): void {
    const { pageSize } = this.#meta;
    const first = Math.floor((order[at] ?? 0) / rankLimit);
    let after = first + minPages;
    for (let next = at + 1; next < order.length; next += 1) {
      const id = Math.floor((order[next] ?? 0) / rankLimit);
      if (id < first || id > after + maxGapPages) break;
      if ((id + 1 - first) * pageSize > windowBytes) break;
      after = Math.max(after, id + 1);
    }
    const length = (after - first) * pageSize;
    if (length > this.#window.byteLength) this.#window = new DataView(new ArrayBuffer(length));
    // Node.js 24 rejects a DataView once it has optimized `readSync`.
    const bytes = new Uint8Array(this.#window.buffer);
    for (let done = 0; done < length;) {
      const read = readSync(this.#fd, bytes, done, length - done, first * pageSize + done);
      if (read === 0) throw new InvalidDatabase(`it ends within page ${first}`);
      done += read;
    }
    this.#firstInWindow = first;
    this.#afterWindow = after;
  }
}

export interface ScannedPage {
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
  readonly id: number;
}

/** Returns the offset after a page's element headers. */
function elementsEnd({ view, start, end, id }: ScannedPage, flag: number): number {
  const first = start + pageHeaderBytes;
  if (first > end || view.getUint16(start + 8, true) !== flag) throw invalidPage(id);
  const after = first + view.getUint16(start + 10, true) * elementBytes;
  if (after > end) throw invalidPage(id);
  return after;
}

export function readBranch(page: ScannedPage): number[] {
  const after = elementsEnd(page, branchFlag);
  const children: number[] = [];
  for (let at = page.start + pageHeaderBytes; at < after; at += elementBytes) {
    children.push(idAt(page.view, at + 8));
  }
  if (children.length === 0) throw invalidPage(page.id);
  return children;
}

export function readLeaf(
  page: ScannedPage,
  leaf: number,
  onEntry: (entry: ScannedEntry) => void,
): void {
  const { view } = page;
  const after = elementsEnd(page, leafFlag);
  const entry = { view, keyStart: 0, valueStart: 0, valueEnd: after, isBucket: false, leaf };
  for (let at = page.start + pageHeaderBytes; at < after; at += elementBytes) {
    entry.keyStart = at + view.getUint32(at + 4, true);
    if (entry.keyStart < entry.valueEnd) throw invalidPage(page.id);
    entry.valueStart = entry.keyStart + view.getUint32(at + 8, true);
    entry.valueEnd = entry.valueStart + view.getUint32(at + 12, true);
    if (entry.valueEnd > page.end) throw invalidPage(page.id);
    entry.isBucket = (view.getUint32(at, true) & bucketFlag) !== 0;
    onEntry(entry);
  }
}

export function idAt(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * 2 ** 32;
}

export function invalidPage(id: number): InvalidDatabase {
  return new InvalidDatabase(`page ${id} is invalid`);
}
