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
  readonly flags: 'r+' | 'w';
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
    return this.#block.length >= blockBytes;
  }

  /** Adds an entry, which is {Term = 2, Index = 3, Data = 4}. Returns the size of its request. */
  addEntry(request: Uint8Array | ((out: MessageWriter) => void)): number {
    this.#index += 1;
    let sizeBytes = 0;
    this.add(recordTypes.entry, (out) => {
      const start = out.number(2, this.#term).number(3, this.#index).begin(4);
      if (typeof request === 'function') request(out);
      else out.encoded(request);
      sizeBytes = out.length - start;
      out.end(start);
    });
    return sizeBytes;
  }

  /**
   * A record is {type = 1, crc = 2, data = 3}, and is padded to a multiple of eight bytes. The
   * length before it also has the size of the padding.
   */
  add(type: number, data: Uint8Array | ((out: MessageWriter) => void)): void {
    const out = this.#block;
    const frameAt = out.zeros(frameHeaderBytes);
    const checksumAt =
      out
        .number(1, type)
        .number(2, 0)
        .zeros(checksumBytes - 1) - 1;
    const start = out.begin(3);
    if (typeof data === 'function') data(out);
    else out.encoded(data);
    const dataBytes = out.length - start;
    const end = out.end(start).length;
    const recordBytes = end - frameAt - frameHeaderBytes;
    const padding = -recordBytes & 7;
    out.zeros(padding);
    const { view } = out;
    const crc = crc32cBetween(view, this.#crc, end - dataBytes, end);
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
    for (let done = 0; done < block.length; ) {
      done += (await this.#file.write(block, done, null, this.#offset + done)).bytesWritten;
    }
    this.#offset += block.length;
  }
}
