import { open } from 'node:fs/promises';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { newestMeta } from './bolt-file.ts';
import { elementBytes, revisionBytes } from './bolt-layout.ts';
import { BoltScan, type ScanBounds, type ScannedEntry } from './bolt-scan.ts';
import { InvalidDatabase } from './bolt-tree.ts';

const underscore = 0x5f;
/** The protobuf tags of etcd's `KeyValue`. */
const [keyTag, valueTag] = [0x0a, 0x2a];
const [createTag, modTag, versionTag, leaseTag] = [0x10, 0x18, 0x20, 0x30];

/**
 * One stored revision of a key. The object and its bytes are reused after the callback. A restore
 * that bumps the revision stores a record without a key, in which `keyEnd` is 0.
 */
export interface StoredRecord {
  view: DataView;
  keyStart: number;
  keyEnd: number;
  valueStart: number;
  valueEnd: number;
  revision: number;
  /** The number of writes since the key was created, or 0 for a deletion. */
  version: number;
  readonly hasLease: boolean;
  /** The space that the record takes in its page. */
  storedBytes: number;
  /** The position of its page in revision order. Within a page, records arrive in that order. */
  leaf: number;
}

export interface PageCounts {
  readonly pageSize: number;
  /** All pages up to the highest that was ever used. etcd compares this with its quota. */
  readonly allPages: number;
  readonly keyPages: number;
  /** The two header pages, and those of leases, users and the other buckets. */
  readonly otherPages: number;
}

/**
 * Calls `onRecord` for every stored revision, in file order, and counts the pages and leases.
 * Nothing may write to the file meanwhile. Rejects with `InvalidDatabase`.
 */
export async function scanRecords(
  path: string,
  bounds: ScanBounds,
  onRecord: (record: StoredRecord) => void,
): Promise<PageCounts & { readonly leases: number }> {
  const file = await open(path, 'r');
  try {
    const meta = await newestMeta(file);
    if (meta === null) throw new InvalidDatabase('its header is invalid');
    const scan = new BoltScan(file.fd, meta, bounds);
    const buckets = new Map<string, Buffer>();
    await scan.tree(meta.rootPage, ({ view, keyStart, valueStart, valueEnd }) => {
      const bytes = Buffer.from(view.buffer);
      const name = bytes.toString('latin1', keyStart, valueStart);
      buckets.set(name, Buffer.from(bytes.subarray(valueStart, valueEnd)));
    });
    const keys = buckets.get('key');
    if (keys === undefined) throw new InvalidDatabase('it has no bucket for keys');
    buckets.delete('key');
    let leases = 0;
    for (const [name, bucket] of buckets) {
      await scan.bucket(bucket, () => {
        if (name === 'lease') leases += 1;
      });
    }
    const pagesBefore = scan.usedPages;
    const record = new RecordReader();
    await scan.bucket(keys, (entry) => onRecord(record.read(entry)));
    const { pageSize, pageCount: allPages } = meta;
    const keyPages = scan.usedPages - pagesBefore;
    return { pageSize, allPages, keyPages, otherPages: pagesBefore + 2, leases };
  } finally {
    await file.close();
  }
}

/** Tells whether an entry's key is a revision, as all are in the bucket for keys. */
export function isRecord({ view, keyStart, valueStart }: ScannedEntry): boolean {
  const extraBytes = valueStart - keyStart - revisionBytes;
  return (extraBytes === 0 || extraBytes === 1) && view.getUint8(keyStart + 8) === underscore;
}

/** Decodes in place. `readFields` would allocate a map and several numbers for each record. */
export class RecordReader implements StoredRecord {
  view: DataView = new DataView(new ArrayBuffer(0));
  keyStart = 0;
  keyEnd = 0;
  valueStart = 0;
  valueEnd = 0;
  revision = 0;
  version = 0;
  storedBytes = 0;
  leaf = 0;
  #createRevision = 0;
  #leaseStart = 0;
  #at = 0;

  read(entry: ScannedEntry): this {
    const { view, keyStart, valueStart, valueEnd: end, leaf } = entry;
    const isDeletion = valueStart - keyStart === revisionBytes + 1;
    if (!isRecord(entry)) throw new InvalidDatabase('one of its revision numbers is invalid');
    this.view = view;
    this.leaf = leaf;
    this.revision = view.getUint32(keyStart) * 2 ** 32 + view.getUint32(keyStart + 4);
    this.storedBytes = elementBytes + end - keyStart;
    this.keyStart = this.keyEnd = this.valueStart = this.valueEnd = this.version = 0;
    this.#createRevision = this.#leaseStart = 0;
    if (valueStart === end) return this;
    for (this.#at = valueStart; this.#at < end;) this.#readField(end);
    const isComplete = this.#at === end && this.keyEnd > this.keyStart;
    if (!isComplete || isDeletion !== (this.version === 0)) throw this.#invalid();
    return this;
  }

  get hasLease(): boolean {
    return this.#leaseStart !== 0;
  }

  /** The event shares the page's bytes. A record without a key deletes the empty key. */
  toEvent(): StoredEvent {
    const { version } = this;
    const key = this.#bytes(this.keyStart, this.keyEnd);
    if (version === 0) return { kind: 'delete', key };
    const value = this.#bytes(this.valueStart, this.valueEnd);
    const createRevision = this.#createRevision;
    if (this.#leaseStart === 0) return { kind: 'put', key, value, createRevision, version };
    return { kind: 'put', key, value, createRevision, version, leaseId: this.#leaseId() };
  }

  #bytes(start: number, end: number): Uint8Array {
    return new Uint8Array(this.view.buffer, this.view.byteOffset + start, end - start);
  }

  #leaseId(): string {
    let id = 0n;
    for (let at = this.#leaseStart, shift = 0n; ; at += 1, shift += 7n) {
      const byte = this.view.getUint8(at);
      id |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return String(BigInt.asIntN(64, id));
    }
  }

  #readField(end: number): void {
    // `KeyValue` has fewer than 16 fields, so every tag is one byte.
    const tag = this.view.getUint8(this.#at);
    this.#at += 1;
    if (tag === leaseTag) this.#leaseStart = this.#at;
    const number = this.#varint(end);
    if (tag === createTag) this.#createRevision = number;
    if (tag === modTag && number !== this.revision) throw this.#invalid();
    if (tag === versionTag) this.version = number;
    if ((tag & 7) === 0) return;
    if ((tag & 7) !== 2) throw this.#invalid();
    const start = this.#at;
    this.#at += number;
    if (tag === keyTag) {
      this.keyStart = start;
      this.keyEnd = this.#at;
    } else if (tag === valueTag) {
      this.valueStart = start;
      this.valueEnd = this.#at;
    }
  }

  #varint(end: number): number {
    let value = 0;
    for (let factor = 1; this.#at < end && factor < 2 ** 64; factor *= 128) {
      const byte = this.view.getUint8(this.#at);
      this.#at += 1;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw this.#invalid();
  }

  #invalid(): InvalidDatabase {
    return new InvalidDatabase(`the record of revision ${this.revision} is invalid`);
  }
}
