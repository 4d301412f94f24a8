import { type FileHandle, open } from 'node:fs/promises';
import { crc32c } from '../../../adapters/etcd/data-dir/crc32c.ts';
import { MessageWriter, message } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { recordTypes } from '../../../adapters/etcd/data-dir/wal-records.ts';

/** The size of the write buffer. */
const blockBytes = 1024 * 1024;

/** Where a WAL ends. */
export interface WalEnd {
  readonly offset: number;
  readonly crc: number;
  /** The index of the last entry. */
  readonly index: number;
  readonly term: number;
  readonly vote: bigint;
}

interface WalFile {
  readonly path: string;
  readonly flags: 'r+' | 'w';
  readonly end: WalEnd;
}

/** Writes WAL records. Each checksum covers the record's data and all data before it. */
export class WalWriter {
  readonly #file: FileHandle;
  readonly #term: number;
  readonly #entry = new MessageWriter();
  readonly #record = new MessageWriter();
  #offset: number;
  #crc: number;
  #index: number;
  #block = Buffer.alloc(2 * blockBytes);
  #usedBytes = 0;

  private constructor(file: FileHandle, { offset, crc, index, term }: WalEnd) {
    this.#file = file;
    this.#offset = offset;
    this.#crc = crc;
    this.#index = index;
    this.#term = term;
  }

  /** Adds records after `end`, and marks all entries as committed. Returns the last index. */
  static async write(
    { path, flags, end }: WalFile,
    addRecords: (log: WalWriter) => Promise<void>,
  ): Promise<number> {
    const file = await open(path, flags, 0o600);
    try {
      const log = new WalWriter(file, end);
      await addRecords(log);
      // A state is {Term = 1, Vote = 2, Commit = 3}.
      log.add(recordTypes.state, message([1, end.term], [2, end.vote], [3, log.#index]));
      await log.flush();
      return log.#index;
    } finally {
      await file.close();
    }
  }

  get isFull(): boolean {
    return this.#usedBytes >= blockBytes;
  }

  /** An entry is {Term = 2, Index = 3, Data = 4}. */
  addEntry(request: Uint8Array): void {
    this.#index += 1;
    const entry = this.#entry.number(2, this.#term).number(3, this.#index).bytes(4, request);
    this.add(recordTypes.entry, entry.take());
  }

  /** Records are padded to a multiple of eight bytes. The length prefix also has the padding. */
  add(type: number, data: Buffer): void {
    this.#crc = crc32c(data, this.#crc);
    const record = this.#record.number(1, type).number(2, this.#crc).bytes(3, data).take();
    const start = this.#usedBytes;
    const padding = -record.length & 7;
    this.#usedBytes += 8 + record.length + padding;
    if (this.#usedBytes > this.#block.length) {
      this.#block = Buffer.concat([this.#block], this.#usedBytes);
    }
    this.#block.writeUInt32LE(record.length, start);
    this.#block.writeUInt32LE(padding === 0 ? 0 : (0x80 | padding) * 2 ** 24, start + 4);
    this.#block.set(record, start + 8);
  }

  async flush(): Promise<void> {
    const block = this.#block.subarray(0, this.#usedBytes);
    // On an almost full disk, a write can be partial without an error.
    for (let done = 0; done < block.length; ) {
      done += (await this.#file.write(block, done, null, this.#offset + done)).bytesWritten;
    }
    this.#offset += block.length;
    this.#usedBytes = 0;
    // The padding of later records relies on these zeros.
    block.fill(0);
  }
}
