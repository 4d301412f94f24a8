/** A field number and its value: a number, bytes, or the fields of a nested message. */
export type Field = readonly [
  number: number,
  value: number | bigint | Uint8Array | readonly Field[],
];

const batchFields = 1_000;

/**
 * Encodes a protobuf message. etcd's log entries contain only numbers and bytes. A replay encodes
 * millions of them, so this allocates one buffer and nothing else.
 */
export function message(...fields: readonly Field[]): Buffer {
  return encode(fields);
}

/** Encodes a message with any number of fields, without holding them all at once. */
export function messageOf(fields: Iterable<Field>): Buffer {
  const parts: Buffer[] = [];
  let batch: Field[] = [];
  for (const field of fields) {
    if (batch.push(field) < batchFields) continue;
    parts.push(encode(batch));
    batch = [];
  }
  return parts.length === 0 ? encode(batch) : Buffer.concat([...parts, encode(batch)]);
}

function encode(fields: readonly Field[]): Buffer {
  const target = Buffer.allocUnsafe(sizeOfFields(fields));
  writeFields(fields, target, 0);
  return target;
}

export function sizeOfFields(fields: readonly Field[]): number {
  let size = 0;
  for (const field of fields) {
    const value = field[1];
    size += sizeOfVarint(field[0] * 8);
    if (typeof value !== 'object') size += sizeOfVarint(value);
    else {
      const length = value instanceof Uint8Array ? value.length : sizeOfFields(value);
      size += sizeOfVarint(length) + length;
    }
  }
  return size;
}

/** `target` must have space for `sizeOfFields`. Returns the offset after the last field. */
export function writeFields(fields: readonly Field[], target: Uint8Array, offset: number): number {
  let at = offset;
  for (const field of fields) {
    const value = field[1];
    at = writeVarint(field[0] * 8 + (typeof value === 'object' ? 2 : 0), target, at);
    if (typeof value !== 'object') at = writeVarint(value, target, at);
    else if (value instanceof Uint8Array) {
      at = writeVarint(value.length, target, at);
      target.set(value, at);
      at += value.length;
    } else at = writeFields(value, target, writeVarint(sizeOfFields(value), target, at));
  }
  return at;
}

const scratch = new Uint8Array(10);

function sizeOfVarint(value: number | bigint): number {
  return typeof value === 'number' && value >= 0 && value < 128
    ? 1
    : writeVarint(value, scratch, 0);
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
