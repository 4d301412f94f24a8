import {
  elementBytes,
  pageHeaderBytes,
  revisionBytes,
} from '../../adapters/etcd/data-dir/bolt-layout.ts';
import type { PageCounts } from '../../adapters/etcd/data-dir/database-records.ts';
import type { KeyTable } from './key-table.ts';

/** etcd's defragmentation fills pages this far, and bbolt puts at least two records in each. */
const fillShare = 0.9;
const minRecordsPerLeaf = 2;

/** Estimates the size of a defragmented database, by packing records into pages as bbolt does. */
export class PackedSizes {
  readonly #table: KeyTable;
  readonly #pages: PageCounts;

  constructor(table: KeyTable, pages: PageCounts) {
    this.#table = table;
    this.#pages = pages;
  }

  defragmented(): number {
    return this.#pack(new Uint8Array(this.#table.records).fill(1));
  }

  /** `laterRecords` is the number of records after the revision that the compaction goes to. */
  compacted(laterRecords = 0): number {
    const isKept = this.#liveRecords();
    // A compaction keeps the deletions in the revision that it compacts to.
    for (const record of this.#table.lastDeletions) isKept[record] = 1;
    if (laterRecords === 0) return this.#pack(isKept);
    const table = this.#table;
    const isLater = new Uint8Array(table.records);
    let remaining = table.records;
    table.eachRecord((record) => {
      if (remaining <= laterRecords) isKept[record] = isLater[record] = 1;
      remaining -= 1;
    });
    // A key that was written later also keeps the value that it had at that revision.
    let replacedBytes = 0;
    for (let id = 0; id < table.keys.size; id += 1) {
      if (isLater[table.newestRecordOf(id)] === 0 || table.revisionsOf(id) === 1) continue;
      const earlierBytes = table.storedBytesOf(id) - table.liveBytesOf(id);
      replacedBytes += Math.round(earlierBytes / (table.revisionsOf(id) - 1));
    }
    return this.#pack(isKept) + replacedBytes;
  }

  #liveRecords(): Uint8Array {
    const table = this.#table;
    const isLive = new Uint8Array(table.records);
    for (let id = 0; id < table.keys.size; id += 1) {
      if (table.liveBytesOf(id) > 0) isLive[table.newestRecordOf(id)] = 1;
    }
    return isLive;
  }

  #pack(isKept: Uint8Array): number {
    const packer = new Packer(this.#pages.pageSize);
    this.#table.eachRecord((record, bytes) => {
      if (isKept[record] === 1) packer.add(bytes);
    });
    return (packer.pages() + this.#pages.otherPages) * this.#pages.pageSize;
  }
}

class Packer {
  readonly #pageSize: number;
  #fullPages = 0;
  #leaves = 0;
  #records = 0;
  #bytes = pageHeaderBytes;

  constructor(pageSize: number) {
    this.#pageSize = pageSize;
  }

  add(bytes: number): void {
    if (this.#records >= minRecordsPerLeaf && this.#bytes + bytes > fillShare * this.#pageSize) {
      this.#fullPages += Math.ceil(this.#bytes / this.#pageSize);
      this.#leaves += 1;
      this.#records = 0;
      this.#bytes = pageHeaderBytes;
    }
    this.#records += 1;
    this.#bytes += bytes;
  }

  pages(): number {
    const branchBytes = (this.#leaves * (elementBytes + revisionBytes)) / fillShare;
    return this.#fullPages + Math.ceil((this.#bytes + branchBytes) / this.#pageSize);
  }
}
