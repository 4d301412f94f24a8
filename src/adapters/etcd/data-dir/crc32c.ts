/**
 * Node.js has only the IEEE polynomial, and etcd uses Castagnoli's. Row N of the table is for a
 * byte that N more bytes follow, so that sixteen bytes can be added at once.
 */
function createTable(): Int32Array {
  const rows = new Int32Array(16 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let value = byte;
    for (let bit = 0; bit < 8; bit += 1) value = (value >>> 1) ^ (value & 1 ? 0x82f63b78 : 0);
    rows[byte] = value;
  }
  for (let index = 256; index < rows.length; index += 1) {
    const above = rows[index - 256] ?? 0;
    rows[index] = (above >>> 8) ^ (rows[above & 0xff] ?? 0);
  }
  return rows;
}

const table = createTable();

export function crc32c(bytes: Uint8Array, before: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return crc32cBetween(view, before, 0, bytes.length);
}

/** Like `crc32c`, for many small parts of one buffer. */
export function crc32cBetween(view: DataView, before: number, start: number, end: number): number {
  let crc = ~before;
  let at = start;
  for (const last = end - 16; at <= last; at += 16) {
    crc =
      lookUpWord(view.getInt32(at + 12, true), 0) ^
      lookUpWord(view.getInt32(at + 8, true), 4) ^
      lookUpWord(view.getInt32(at + 4, true), 8) ^
      lookUpWord(view.getInt32(at, true) ^ crc, 12);
  }
  for (; at < end; at += 1) crc = (crc >>> 8) ^ (table[(crc ^ view.getUint8(at)) & 0xff] ?? 0);
  return ~crc >>> 0;
}

function lookUpWord(word: number, followingBytes: number): number {
  const row = 256 * followingBytes;
  return (
    (table[row + 768 + (word & 0xff)] ?? 0) ^
    (table[row + 512 + ((word >>> 8) & 0xff)] ?? 0) ^
    (table[row + 256 + ((word >>> 16) & 0xff)] ?? 0) ^
    (table[row + (word >>> 24)] ?? 0)
  );
}
