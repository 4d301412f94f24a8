/**
 * Node.js has only the IEEE polynomial, and etcd uses Castagnoli's. Row N of the table is for a
 * byte that N more bytes follow, so that eight bytes can be added at once.
 */
const table = Int32Array.from({ length: 8 * 256 }, (_, index) => {
  let value = index & 0xff;
  for (let bits = 8 + 8 * (index >> 8); bits > 0; bits -= 1) {
    value = (value >>> 1) ^ (value & 1 ? 0x82f63b78 : 0);
  }
  return value;
});

export function crc32c(bytes: Uint8Array, before: number, start = 0, end = bytes.length): number {
  let crc = ~before;
  let at = start;
  for (const last = end - 8; at <= last; at += 8) {
    crc =
      (table[1792 + ((crc ^ (bytes[at] ?? 0)) & 0xff)] ?? 0) ^
      (table[1536 + (((crc >>> 8) ^ (bytes[at + 1] ?? 0)) & 0xff)] ?? 0) ^
      (table[1280 + (((crc >>> 16) ^ (bytes[at + 2] ?? 0)) & 0xff)] ?? 0) ^
      (table[1024 + ((crc >>> 24) ^ (bytes[at + 3] ?? 0))] ?? 0) ^
      (table[768 + (bytes[at + 4] ?? 0)] ?? 0) ^
      (table[512 + (bytes[at + 5] ?? 0)] ?? 0) ^
      (table[256 + (bytes[at + 6] ?? 0)] ?? 0) ^
      (table[bytes[at + 7] ?? 0] ?? 0);
  }
  for (; at < end; at += 1) {
    crc = (crc >>> 8) ^ (table[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0);
  }
  return ~crc >>> 0;
}
