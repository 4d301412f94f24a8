import protobuf from 'protobufjs';

/** A field number and its value: a number, or bytes such as a nested message. */
export type Field = readonly [number: number, value: number | bigint | Uint8Array];

const batchFields = 1_000;

/** Encodes a protobuf message. etcd's log entries contain only numbers and bytes. */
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
  const writer = protobuf.Writer.create();
  for (const [number, value] of fields) {
    if (typeof value === 'object') writer.uint32(number * 8 + 2).bytes(value);
    else writer.uint32(number * 8).uint64(typeof value === 'bigint' ? halvesOf(value) : value);
  }
  // In Node.js the writer always returns a Buffer.
  return writer.finish() as Buffer;
}

function halvesOf(value: bigint): protobuf.Long {
  const [low, high] = [BigInt.asUintN(32, value), BigInt.asUintN(32, value >> 32n)];
  return { low: Number(low), high: Number(high), unsigned: true };
}
