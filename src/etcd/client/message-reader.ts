import { EtcdFault } from './etcd-fault.ts';

const wireType = { varint: 0, fixed64: 1, lengthDelimited: 2, fixed32: 5 } as const;
const lastFastByte = 6;

/** Reads the fields of a protobuf message, one after the other, without copying its bytes. */
export class MessageReader {
  /** The number of the field that `next` came to. */
  field = 0;
  readonly #bytes: Buffer;
  #at: number;
  readonly #end: number;
  #type = 0;

  constructor(bytes: Buffer, at = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#at = at;
    this.#end = end;
  }

  /** The position of the next unread byte. */
  get offset(): number {
    return this.#at;
  }

  /** Goes on to the next field, which must be read or skipped; false at the end. */
  next(): boolean {
    if (this.#at === this.#end) return false;
    const tag = this.number();
    this.field = tag >>> 3;
    this.#type = tag & 7;
    return true;
  }

  /** A number that is known to be below 2^53. */
  number(): number {
    let value = 0;
    for (let place = 0; ; place += 1) {
      const byte = this.#byte();
      value += place <= lastFastByte + 1 ? (byte & 0x7f) * 2 ** (7 * place) : 0;
      if (byte < 0x80) return value;
    }
  }

  /** A signed number of 64 bits, as a decimal string. */
  int64(): string {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value).toString();
    }
  }

  /** The bytes of a field, which stay a part of the message. */
  bytes(): Buffer {
    const from = this.#take(this.number());
    return this.#bytes.subarray(from, this.#at);
  }

  /** The message in a field. */
  message(): MessageReader {
    const from = this.#take(this.number());
    return new MessageReader(this.#bytes, from, this.#at);
  }

  skip(): void {
    if (this.#type === wireType.varint) this.number();
    else if (this.#type === wireType.lengthDelimited) this.#take(this.number());
    else if (this.#type === wireType.fixed64) this.#take(8);
    else if (this.#type === wireType.fixed32) this.#take(4);
    else throw malformed();
  }

  #byte(): number {
    const byte = this.#bytes[this.#take(1)];
    if (byte === undefined) throw malformed();
    return byte;
  }

  /** Passes so many bytes, and returns where they begin. */
  #take(count: number): number {
    const from = this.#at;
    if (from + count > this.#end) throw malformed();
    this.#at = from + count;
    return from;
  }
}

function malformed(): EtcdFault {
  return new EtcdFault('unexpected-answer', 'etcd sent what is no message of its own.');
}
