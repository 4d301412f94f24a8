import { type FileHandle, open } from 'node:fs/promises';
import { encodeMeta } from './bolt-file.ts';
import { branchFlag, bucketFlag, elementBytes, leafFlag, pageHeaderBytes } from './bolt-layout.ts';
import { InvalidDatabase } from './bolt-tree.ts';

const [metaFlag, freelistFlag] = [0x04, 0x10];
/** It follows the two meta pages, and is empty. Without it, bbolt would scan the whole file. */
const freelistPage = 2;
const chunkBytes = 2 ** 20;
const noValue = new Uint8Array(0);

/** Returns the value that stands for a bucket in its parent. */
export function bucketValue(rootPage: number, sequence = 0n): Buffer {
  const value = Buffer.alloc(16);
  value.writeBigUInt64LE(BigInt(rootPage), 0);
  value.writeBigUInt64LE(sequence, 8);
  return value;
}

/** Writes a new bbolt file from front to back. It has no free pages, and is not synced. */
export class BoltWriter {
  readonly pageSize: number;
  readonly #file: FileHandle;
  #pageCount = freelistPage + 1;
  #filling = Buffer.allocUnsafe(2 * chunkBytes);
  #spare = Buffer.allocUnsafe(2 * chunkBytes);
  #length = 0;
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: FileHandle, pageSize: number) {
    this.#file = file;
    this.pageSize = pageSize;
  }

  /** `fill` writes the trees, and returns the root page of the one that lists the buckets. */
  static async write(
    path: string,
    pageSize: number,
    fill: (writer: BoltWriter) => Promise<number>,
  ): Promise<void> {
    const writer = new BoltWriter(await open(path, 'w', 0o600), pageSize);
    try {
      await writer.#finish(await fill(writer));
    } finally {
      await Promise.allSettled([writer.#writing]);
      await writer.#file.close();
    }
  }

  get sizeBytes(): number {
    return this.#pageCount * this.pageSize;
  }

  /** If true, call `flush` before adding more. */
  get isFull(): boolean {
    return this.#length >= chunkBytes;
  }

  /** Writes the finished pages in the background. The next call reports a failure. */
  async flush(): Promise<void> {
    await this.#writing;
    const pages = this.#filling.subarray(0, this.#length);
    [this.#filling, this.#spare, this.#length] = [this.#spare, this.#filling, 0];
    this.#writing = this.#writeAt(this.sizeBytes - pages.length, pages);
    this.#writing.catch(() => undefined);
  }

  /** Adds a page, with as many overflow pages as `bytes` needs. Fill it before the next call. */
  allocate(bytes: number): { readonly id: number; readonly page: Buffer } {
    const [id, pages] = [this.#pageCount, Math.ceil(bytes / this.pageSize)];
    const end = this.#length + pages * this.pageSize;
    this.#filling = withSpace(this.#filling, end);
    const page = this.#filling.subarray(this.#length, end).fill(0);
    page.writeUInt32LE(id, 0);
    page.writeUInt32LE(pages - 1, 12);
    [this.#length, this.#pageCount] = [end, id + pages];
    return { id, page };
  }

  async #finish(rootPage: number): Promise<void> {
    const { pageSize } = this;
    await this.flush();
    await this.#writing;
    const head = Buffer.alloc((freelistPage + 1) * pageSize);
    for (const [id, flag] of [metaFlag, metaFlag, freelistFlag].entries()) {
      head.writeUInt32LE(id, id * pageSize);
      head.writeUInt16LE(flag, id * pageSize + 8);
      if (flag !== metaFlag) continue;
      const meta = { pageSize, rootPage, pageCount: this.#pageCount, transaction: BigInt(id) };
      head.set(encodeMeta(meta, freelistPage), id * pageSize + pageHeaderBytes);
    }
    await this.#writeAt(0, head);
  }

  async #writeAt(position: number, bytes: Buffer): Promise<void> {
    for (let done = 0; done < bytes.length;) {
      const result = await this.#file.write(bytes, done, bytes.length - done, position + done);
      done += result.bytesWritten;
    }
  }
}

interface PendingElement {
  /** The offsets of the key, the value and the end in the pending data. */
  readonly start: number;
  readonly middle: number;
  readonly end: number;
  /** An entry's flags in a leaf, and the child's page in a branch. */
  readonly target: number;
}

/** Builds a B+ tree from the leaves up. Each instance holds the unfinished page of one level. */
export class TreeWriter {
  readonly #writer: BoltWriter;
  readonly #isLeaf: boolean;
  #parent: TreeWriter | null = null;
  #elements: PendingElement[] = [];
  #data = Buffer.allocUnsafe(0);

  constructor(writer: BoltWriter, level: 'leaf' | 'branch' = 'leaf') {
    this.#writer = writer;
    this.#isLeaf = level === 'leaf';
  }

  /** Copies an entry. Throws `InvalidDatabase` unless the keys arrive in rising order. */
  add(key: Uint8Array, value: Uint8Array, isBucket = false): void {
    const last = this.#elements.at(-1);
    if (this.#data.compare(key, 0, key.length, last?.start ?? 0, last?.middle ?? 0) >= 0)
      throw new InvalidDatabase('its entries are out of order');
    this.#add(key, value, isBucket ? bucketFlag : 0);
  }

  /** Writes the remaining pages, and returns the id of the root. */
  finish(): number {
    if (this.#parent === null) return this.#writePage();
    this.#closePage();
    return this.#parent.finish();
  }

  #add(key: Uint8Array, value: Uint8Array, target: number): void {
    if (!this.#fits(key.length + value.length)) {
      // bbolt panics when it rebalances below a branch with one child. Handing one child on to the
      // next branch gives even the last one two.
      const carried = this.#isLeaf ? undefined : this.#elements.pop();
      this.#closePage();
      if (carried) this.#add(this.#keyOf(carried), noValue, carried.target);
    }
    const start = this.#dataBytes;
    const [middle, end] = [start + key.length, start + key.length + value.length];
    this.#data = withSpace(this.#data, end);
    this.#data.set(key, start);
    this.#data.set(value, middle);
    this.#elements.push({ start, middle, end, target });
  }

  /** As in bbolt, a page overflows until it has two elements. */
  #fits(bytes: number): boolean {
    if (this.#elements.length < (this.#isLeaf ? 2 : 3)) return true;
    const { pageSize } = this.#writer;
    const used = this.#dataOffset + this.#dataBytes;
    return used + elementBytes + bytes <= Math.ceil(used / pageSize) * pageSize;
  }

  get #dataOffset(): number {
    return pageHeaderBytes + this.#elements.length * elementBytes;
  }

  get #dataBytes(): number {
    return this.#elements.at(-1)?.end ?? 0;
  }

  #keyOf({ start, middle }: PendingElement): Uint8Array {
    return this.#data.subarray(start, middle);
  }

  #closePage(): void {
    const [first] = this.#elements;
    if (first === undefined) return;
    this.#parent ??= new TreeWriter(this.#writer, 'branch');
    this.#parent.#add(this.#keyOf(first), noValue, this.#writePage());
    this.#elements = [];
  }

  #writePage(): number {
    const dataOffset = this.#dataOffset;
    const { id, page } = this.#writer.allocate(dataOffset + this.#dataBytes);
    page.writeUInt16LE(this.#isLeaf ? leafFlag : branchFlag, 8);
    page.writeUInt16LE(this.#elements.length, 10);
    let at = pageHeaderBytes;
    for (const { start, middle, end, target } of this.#elements) {
      const distance = dataOffset + start - at;
      const words = this.#isLeaf
        ? [target, distance, middle - start, end - middle]
        : [distance, middle - start, target, 0];
      for (const word of words) at = page.writeUInt32LE(word, at);
    }
    this.#data.copy(page, dataOffset, 0, this.#dataBytes);
    return id;
  }
}

function withSpace(buffer: Buffer<ArrayBuffer>, bytes: number): Buffer<ArrayBuffer> {
  if (bytes <= buffer.length) return buffer;
  const larger = Buffer.allocUnsafe(Math.ceil(1.5 * bytes));
  buffer.copy(larger);
  return larger;
}
