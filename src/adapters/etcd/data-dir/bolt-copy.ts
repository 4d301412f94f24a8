import { open } from 'node:fs/promises';
import { setImmediate } from 'node:timers/promises';
import { type Meta, newestMeta } from './bolt-file.ts';
import { maxDepth } from './bolt-layout.ts';
import { BoltScan, readLeaf, type ScannedEntry, type ScannedPage } from './bolt-scan.ts';
import { InvalidDatabase } from './bolt-tree.ts';
import { type BoltWriter, bucketValue, TreeWriter } from './bolt-writer.ts';

/** Reads block, and key order jumps through the file, so a megabyte can take a disk seconds. */
const pauseEveryMs = 10;

export interface BoltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket?: boolean;
}

/**
 * Reads the buckets of a bbolt file in key order, each at most once. Nothing may write to the file
 * meanwhile. All methods reject with `InvalidDatabase`.
 */
export class BoltSource {
  readonly pageSize: number;
  /** The values of the top-level buckets, by name and in order. */
  readonly buckets = new Map<string, Buffer>();
  readonly #scan: BoltScan;
  readonly #signal: AbortSignal;
  #pauseAtMs = 0;

  private constructor(fd: number, meta: Meta, signal: AbortSignal) {
    this.pageSize = meta.pageSize;
    this.#scan = new BoltScan(fd, meta, { signal });
    this.#signal = signal;
  }

  static async read<T>(
    path: string,
    signal: AbortSignal,
    read: (source: BoltSource) => Promise<T>,
  ): Promise<T> {
    const file = await open(path, 'r');
    try {
      const meta = await newestMeta(file);
      if (meta === null) throw new InvalidDatabase('its header is invalid');
      if ((await file.stat()).size < meta.pageCount * meta.pageSize)
        throw new InvalidDatabase('it is shorter than its header says');
      const source = new BoltSource(file.fd, meta, signal);
      let previous = '';
      for await (const { key, value, isBucket } of source.entries(bucketValue(meta.rootPage))) {
        const name = key.toString('latin1');
        if (!isBucket || name <= previous)
          throw new InvalidDatabase('its list of buckets is invalid');
        source.buckets.set(name, value);
        previous = name;
      }
      return await read(source);
    } finally {
      await file.close();
    }
  }

  bucket(name: string): Buffer {
    const bucket = this.buckets.get(name);
    if (bucket === undefined) throw new InvalidDatabase(`it has no bucket "${name}"`);
    return bucket;
  }

  /** Visits the entries without copying them. Pass `writer` if the callback adds to one. */
  async visit(
    bucket: Buffer,
    onEntry: (entry: ScannedEntry) => void,
    writer?: BoltWriter,
  ): Promise<void> {
    for (const leaf of this.#scan.leaves(bucket)) {
      readLeaf(leaf, 0, onEntry);
      if (writer?.isFull) await writer.flush();
      if (performance.now() >= this.#pauseAtMs) await this.#pause();
    }
  }

  async *entries(bucket: Buffer): AsyncGenerator<BoltEntry> {
    for (const leaf of this.#scan.leaves(bucket)) {
      yield* copiesIn(leaf);
      if (performance.now() >= this.#pauseAtMs) await this.#pause();
    }
  }

  /** Reads a bucket with those inside it, only to find damage. */
  async check(bucket: Buffer, depth = 0): Promise<void> {
    if (depth > maxDepth) throw new InvalidDatabase('its buckets are nested too deeply');
    let previous: Buffer = Buffer.alloc(0);
    for await (const { key, value, isBucket } of this.entries(bucket)) {
      if (key.compare(previous) <= 0) throw new InvalidDatabase('its entries are out of order');
      previous = key;
      if (isBucket) await this.check(value, depth + 1);
    }
  }

  /** Copies a bucket with those inside it, and returns its new value. `puts` add or replace entries. */
  async copy(bucket: Buffer, writer: BoltWriter, puts: readonly BoltEntry[] = []): Promise<Buffer> {
    const tree = new TreeWriter(writer);
    for await (const { key, value, isBucket } of merged(this.entries(bucket), puts)) {
      tree.add(key, isBucket ? await this.copy(value, writer) : value, isBucket);
      if (writer.isFull) await writer.flush();
    }
    return bucketValue(tree.finish(), bucket.readBigUInt64LE(8));
  }

  async #pause(): Promise<void> {
    await setImmediate();
    this.#pauseAtMs = performance.now() + pauseEveryMs;
    this.#signal.throwIfAborted();
  }
}

/** The result shares the view's memory. */
export function bytesIn(view: DataView, start: number, end: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + start, end - start);
}

function copiesIn(leaf: ScannedPage): BoltEntry[] {
  const entries: BoltEntry[] = [];
  readLeaf(leaf, 0, ({ view, keyStart, valueStart, valueEnd, isBucket }) => {
    const key = Buffer.from(bytesIn(view, keyStart, valueStart));
    entries.push({ key, value: Buffer.from(bytesIn(view, valueStart, valueEnd)), isBucket });
  });
  return entries;
}

async function* merged(
  entries: AsyncIterable<BoltEntry>,
  puts: readonly BoltEntry[],
): AsyncGenerator<BoltEntry> {
  const sorted = puts.toSorted((a, b) => a.key.compare(b.key));
  let next = 0;
  for await (const entry of entries) {
    for (let put = sorted[next]; put && put.key.compare(entry.key) <= 0; put = sorted[++next])
      yield put;
    if (!sorted[next - 1]?.key.equals(entry.key)) yield entry;
  }
  yield* sorted.slice(next);
}
