/** A field number and its value: a number, bytes, or the fields of a nested message. */
export type Field = readonly [
  number: number,
  value: number | bigint | Uint8Array | readonly Field[],
];

/** Encodes a protobuf message. etcd's log entries contain only numbers and bytes. */
export function message(...fields: readonly Field[]): Buffer {
  return new MessageWriter().fields(fields).take();
}

const maxVarintBytes = 10;
const lengthDelimited = 2;
/** For a message of 128 bytes to 16 KiB. */
const usualLengthBytes = 2;

/** Encodes fields straight into one buffer, because a replay encodes millions of messages. */
export class MessageWriter {
  #buffer = Buffer.allocUnsafe(256);
  #view: DataView | null = null;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Holds what has been written. A later write may replace it with a larger one. */
  get view(): DataView {
    this.#view ??= new DataView(this.#buffer.buffer, this.#buffer.byteOffset, this.#buffer.length);
    return this.#view;
  }

  /** Appends zeros, and returns their offset. */
  zeros(count: number): number {
    this.#reserve(count);
    const start = this.#length;
    for (let at = 0; at < count; at += 1) this.#buffer[start + at] = 0;
    this.#length += count;
    return start;
  }

  /** Returns what has been written, and starts again. Later writes overwrite the result. */
  take(): Buffer {
    const written = this.#buffer.subarray(0, this.#length);
    this.#length = 0;
    return written;
  }

  fields(fields: Iterable<Field>): this {
    for (const [field, value] of fields) {
      if (typeof value !== 'object') this.number(field, value);
      else if (value instanceof Uint8Array) this.bytes(field, value);
      else {
        const start = this.begin(field);
        this.fields(value).end(start);
      }
    }
    return this;
  }

  number(field: number, value: number | bigint): this {
    this.#reserve(2 * maxVarintBytes);
    this.#length = writeVarint(value, this.#buffer, this.#writeTag(field, 0));
    return this;
  }

  bytes(field: number, value: Uint8Array): this {
    this.#reserve(2 * maxVarintBytes);
    this.#length = writeVarint(value.length, this.#buffer, this.#writeTag(field, lengthDelimited));
    return this.encoded(value);
  }

  /** Appends fields that are already encoded. */
  encoded(fields: Uint8Array): this {
    this.#reserve(fields.length);
    this.#buffer.set(fields, this.#length);
    this.#length += fields.length;
    return this;
  }

  /** Starts a nested message. Pass the result to `end` after its fields. */
  begin(field: number): number {
    this.#reserve(2 * maxVarintBytes);
    this.#length = this.#writeTag(field, lengthDelimited) + usualLengthBytes;
    return this.#length;
  }

  /** Moves the message if its length does not fill exactly the room that `begin` left. */
  end(start: number): this {
    const length = this.#length - start;
    let extraBytes = 1 - usualLengthBytes;
    for (let rest = length; rest >= 128; rest >>>= 7) extraBytes += 1;
    if (extraBytes !== 0) {
      this.#reserve(extraBytes);
      this.#buffer.copyWithin(start + extraBytes, start, this.#length);
      this.#length += extraBytes;
    }
    writeVarint(length, this.#buffer, start - usualLengthBytes);
    return this;
  }

  #writeTag(field: number, wireType: number): number {
    return writeVarint(field * 8 + wireType, this.#buffer, this.#length);
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.ceil(1.5 * needed));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
    this.#view = null;
  }
}

/** A negative number is written as its two's complement in 64 bits. */
function writeVarint(value: number | bigint, target: Uint8Array, offset: number): number {
  let at = offset;
  let rest: number;
  if (typeof value === 'number' && value >= 0 && value < 2 ** 32) rest = value;
  else {
    let large = BigInt.asUintN(64, BigInt(value));
    for (; large >= 2n ** 32n; large >>= 7n) target[at++] = Number(large & 127n) | 128;
    rest = Number(large);
  }
  for (; rest >= 128; rest >>>= 7) target[at++] = (rest & 127) | 128;
  target[at] = rest;
  return at + 1;
}
