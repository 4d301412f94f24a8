import { type FileHandle, open } from 'node:fs/promises';
import { crc32cBetween } from '../../../adapters/etcd/data-dir/crc32c.ts';
import { MessageWriter, message } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { frameHeaderBytes, recordTypes } from '../../../adapters/etcd/data-dir/wal-records.ts';

/** The size of the write buffer. */
const blockBytes = 1024 * 1024;
/** A varint may be longer than it needs to be, so the checksum always takes five bytes. */
const checksumBytes = 5;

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
  readonly end: WalEnd;
}

/** Writes WAL records. Each checksum covers the record's data and all data before it. */
export class WalWriter {
  readonly #file: FileHandle;
  readonly #term: number;
  readonly #block = new MessageWriter();
  #offset: number;
  #crc: number;
  #index: number;

  private constructor(file: FileHandle, { offset, crc, index, term }: WalEnd) {
    this.#file = file;
    this.#offset = offset;
    this.#crc = crc;
    this.#index = index;
    this.#term = term;
  }

  /** Adds records after `end`, and marks all entries as committed. */
  static async write(
    { path, end }: WalFile,
    addRecords: (log: WalWriter) => Promise<void>,
  ): Promise<void> {
    const file = await open(path, 'r+');
    try {
      const log = new WalWriter(file, end);
      await addRecords(log);
      // A state is {Term = 1, Vote = 2, Commit = 3}.
      log.add(recordTypes.state, message([1, end.term], [2, end.vote], [3, log.#index]));
      await log.flush();
    } finally {
      await file.close();
    }
  }

  get isFull(): boolean {
    return this.#block.length >= blockBytes;
  }

  /** Adds an entry, which is {Term = 2, Index = 3, Data = 4}. */
  addEntry(request: Uint8Array): void {
    this.#index += 1;
    this.add(recordTypes.entry, message([2, this.#term], [3, this.#index], [4, request]));
  }

  /**
   * A record is {type = 1, crc = 2, data = 3}, and is padded to a multiple of eight bytes. The
   * length before it also has the size of the padding.
   */
  add(type: number, data: Uint8Array): void {
    const out = this.#block;
    const frameAt = out.zeros(frameHeaderBytes);
    const checksumAt =
      out
        .number(1, type)
        .number(2, 0)
        .zeros(checksumBytes - 1) - 1;
    const end = out.bytes(3, data).length;
    const recordBytes = end - frameAt - frameHeaderBytes;
    const padding = -recordBytes & 7;
    out.zeros(padding);
    const { view } = out;
    const crc = crc32cBetween(view, this.#crc, end - data.length, end);
    this.#crc = crc;
    for (let at = 0; at < checksumBytes; at += 1) {
      view.setUint8(
        checksumAt + at,
        ((crc >>> (7 * at)) & 127) | (at < checksumBytes - 1 ? 128 : 0),
      );
    }
    view.setUint32(frameAt, recordBytes, true);
    if (padding > 0) view.setUint8(frameAt + frameHeaderBytes - 1, 0x80 | padding);
  }

  async flush(): Promise<void> {
    const block = this.#block.take();
    // On an almost full disk, a write can be partial without an error.
    for (let done = 0; done < block.length;) {
      done += (await this.#file.write(block, done, null, this.#offset + done)).bytesWritten;
    }
    this.#offset += block.length;
  }
}
