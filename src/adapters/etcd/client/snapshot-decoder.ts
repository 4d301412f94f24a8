import { EtcdError } from './etcd-error.ts';

/** Receives the part of a blob in `chunk` from `start` to `end`, and must copy it. */
type OnBlob = (chunk: Uint8Array, start: number, end: number) => void;

const remainingBytesField = 2;
const blobField = 3;
const prefixBytes = 5;
const maxVarintBytes = 10;

const wireType = { varint: 0, fixed64: 1, lengthDelimited: 2, fixed32: 5 } as const;

/**
 * Incrementally decodes the messages of `Maintenance.Snapshot`, wherever the chunks are split:
 * gRPC's five-byte prefix, then the fields of a `SnapshotResponse`. Blobs are passed on in place
 * and never joined, because copying them would dominate the cost of reading a database.
 */
export class SnapshotDecoder {
  readonly #onBlob: OnBlob;
  /**
   * The part of a message that the next byte belongs to, once `#fieldBytesLeft` is 0.
   */
  #expect: 'prefix' | 'tag' | 'varint' | 'length' = 'prefix';
  #prefixLeft = prefixBytes;
  #messageLeft = 0;
  #field = 0;
  #value = 0;
  #valueBytes = 0;
  /** The remaining bytes of the current field, and whether that field is a blob. */
  #fieldBytesLeft = 0;
  #fieldIsBlob = false;
  #blobBytes = 0;
  #remainingBytes = 0;
  #databaseBytes: number | null = null;

  constructor(onBlob: OnBlob) {
    this.#onBlob = onBlob;
  }

  /**
   * The database size: the first message's blob plus its remaining bytes. It excludes the SHA-256
   * that etcd sends after the database. Null until that message is complete.
   */
  get databaseBytes(): number | null {
    return this.#databaseBytes;
  }

  /** True when the bytes so far end where a message ends. */
  get betweenMessages(): boolean {
    return this.#expect === 'prefix' && this.#prefixLeft === prefixBytes;
  }

  /** @throws EtcdError `unexpected-answer` if the bytes are malformed, or etcd sends no data. */
  push(chunk: Uint8Array): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#fieldBytesLeft > 0) {
        const end = Math.min(chunk.length, at + this.#fieldBytesLeft);
        if (this.#fieldIsBlob) this.#onBlob(chunk, at, end);
        this.#fieldBytesLeft -= end - at;
        this.#consume(end - at);
        at = end;
      } else {
        this.#readByte(chunk[at] ?? 0);
        at += 1;
      }
    }
  }

  #readByte(byte: number): void {
    if (this.#expect === 'prefix') {
      this.#readPrefixByte(byte);
      return;
    }
    this.#value += (byte & 0x7f) * 2 ** (7 * this.#valueBytes);
    this.#valueBytes += 1;
    if (this.#valueBytes > maxVarintBytes) throw malformed();
    if (byte < 0x80) this.#onVarint(this.#value);
    this.#consume(1);
  }

  #readPrefixByte(byte: number): void {
    const isCompressedFlag = this.#prefixLeft === prefixBytes;
    if (isCompressedFlag && byte !== 0) throw malformed();
    this.#messageLeft = isCompressedFlag ? 0 : this.#messageLeft * 256 + byte;
    this.#prefixLeft -= 1;
    if (this.#prefixLeft > 0) return;
    this.#remainingBytes = 0;
    this.#blobBytes = 0;
    this.#expectNext('tag');
    this.#endMessageWhenDone();
  }

  #onVarint(value: number): void {
    switch (this.#expect) {
      case 'tag':
        this.#onTag(value);
        return;
      case 'varint':
        if (this.#field === remainingBytesField) this.#remainingBytes = value;
        this.#expectNext('tag');
        return;
      default:
        this.#beginField(value);
    }
  }

  #onTag(tag: number): void {
    this.#field = Math.floor(tag / 8);
    const type = tag % 8;
    if (type === wireType.varint) this.#expectNext('varint');
    else if (type === wireType.lengthDelimited) this.#expectNext('length');
    else if (type === wireType.fixed64) this.#beginField(8);
    else if (type === wireType.fixed32) this.#beginField(4);
    else throw malformed();
  }

  /** Starts reading a field's bytes. The length may be zero. */
  #beginField(length: number): void {
    this.#fieldBytesLeft = length;
    this.#fieldIsBlob = this.#field === blobField;
    if (this.#fieldIsBlob) this.#blobBytes += length;
    this.#expectNext('tag');
  }

  #expectNext(expect: 'tag' | 'varint' | 'length'): void {
    this.#expect = expect;
    this.#value = 0;
    this.#valueBytes = 0;
  }

  #consume(bytes: number): void {
    this.#messageLeft -= bytes;
    if (this.#fieldBytesLeft > this.#messageLeft) throw malformed();
    this.#endMessageWhenDone();
  }

  #endMessageWhenDone(): void {
    if (this.#messageLeft > 0) return;
    if (this.#expect !== 'tag' || this.#valueBytes > 0) throw malformed();
    if (this.#blobBytes === 0 && this.#remainingBytes > 0) throw unreadable();
    this.#expect = 'prefix';
    this.#prefixLeft = prefixBytes;
    this.#databaseBytes ??= this.#remainingBytes + this.#blobBytes;
  }
}

function malformed(): EtcdError {
  return new EtcdError('unexpected-answer', 'etcd sent a malformed snapshot message.');
}

/** If it cannot open its database file, etcd 3.5.16 sends empty messages forever. */
function unreadable(): EtcdError {
  return new EtcdError(
    'unexpected-answer',
    'etcd sends no snapshot data, because it cannot read its file member/snap/db. If that file ' +
      'was deleted, do not stop etcd. Defragment the member, which writes the file again.',
  );
}
