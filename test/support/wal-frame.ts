/** Frames a record as in etcd's WAL: padded to eight bytes, with the padding in the header. */
export function walFrame(record: readonly number[]): Buffer {
  const padding = (8 - (record.length % 8)) % 8;
  const head = Buffer.alloc(8);
  const flags = padding === 0 ? 0n : (0x80n | BigInt(padding)) << 56n;
  head.writeBigUInt64LE(BigInt(record.length) | flags);
  return Buffer.concat([head, Buffer.from(record), Buffer.alloc(padding)]);
}
