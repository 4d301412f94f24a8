/** The number of a field, and what is in it: a number, or bytes such as those of a message. */
export type Field = readonly [number: number, value: number | bigint | Uint8Array];

/** The most bytes in front of a value: its field's number, and its length. */
const headBytes = 20;
const batchFields = 1_000;

/** Encodes a protobuf message. What etcd puts in its log is made of numbers and bytes alone. */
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
  let room = 0;
  for (const [, value] of fields) {
    room += headBytes + (typeof value === 'object' ? value.length : 0);
  }
  const bytes = Buffer.allocUnsafe(room);
  let at = 0;
  for (const [number, value] of fields) {
    if (typeof value === 'object') {
      at = putVarint(bytes, at, number * 8 + 2);
      at = putVarint(bytes, at, value.length);
      bytes.set(value, at);
      at += value.length;
    } else {
      at = putVarint(bytes, at, number * 8);
      at = putVarint(bytes, at, value);
    }
  }
  return bytes.subarray(0, at);
}

function putVarint(bytes: Buffer, start: number, value: number | bigint): number {
  let at = start;
  if (typeof value === 'bigint') {
    let rest = BigInt.asUintN(64, value);
    for (; rest >= 0x80n; rest >>= 7n) bytes[at++] = Number(rest & 0x7fn) | 0x80;
    bytes[at++] = Number(rest);
    return at;
  }
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest % 0x80) | 0x80;
  bytes[at++] = rest;
  return at;
}
