const [varintType, bytesType] = [0, 2];
const maxVarintBytes = 10;

/**
 * Steps through the fields of a protobuf message, and decodes only what is asked for. etcd stays
 * down while e2d reads its WAL, which can have a million records.
 */
export class FieldCursor {
  number = 0;
  isBytes = false;
  readonly #bytes: Buffer;
  readonly #end: number;
  #offset: number;
  #valueStart = 0;
  #varint = 0;

  constructor(bytes: Buffer, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#offset = start;
    this.#end = end;
  }

  /** Returns false at the end, and at a field that is neither a varint nor bytes. */
  next(): boolean {
    if (!this.#readVarint()) return false;
    const type = this.#varint % 8;
    this.number = Math.floor(this.#varint / 8);
    this.isBytes = type === bytesType;
    this.#valueStart = this.#offset;
    if (!this.#readVarint()) return false;
    if (!this.isBytes) return type === varintType;
    this.#valueStart = this.#offset;
    this.#offset = Math.min(this.#end, this.#offset + this.#varint);
    return true;
  }

  /** It is rounded above 2^53, and 0 for bytes. */
  toNumber(): number {
    return this.isBytes ? 0 : this.#varint;
  }

  toBigInt(): bigint {
    if (Number.isSafeInteger(this.#varint)) return BigInt(this.#varint);
    const value = this.toBytes().reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n);
    return BigInt.asUintN(64, value);
  }

  /** Of a truncated field, it returns the bytes that are present. */
  toBytes(): Buffer {
    return this.#bytes.subarray(this.#valueStart, this.#offset);
  }

  #readVarint(): boolean {
    const end = Math.min(this.#end, this.#offset + maxVarintBytes);
    this.#varint = 0;
    for (let scale = 1; this.#offset < end; scale *= 0x80) {
      const byte = this.#bytes[this.#offset++] ?? 0;
      this.#varint += (byte & 0x7f) * scale;
      if (byte < 0x80) return true;
    }
    return false;
  }
}
