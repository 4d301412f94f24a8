/**
 * etcd keys are held as strings with one character per byte, so JavaScript compares them as etcd
 * does. A key ends in one part per value, separated by zero bytes. Each part sorts like its value
 * and never contains a zero byte. Keys are therefore unambiguous, and keys that start with the same
 * values are adjacent.
 */
export const separator = '\0';
/** The byte after the separator. It ends the range of all keys that start with given parts. */
export const afterSeparator = '\x01';
/** No part contains this byte. */
export const maxKeyByte = '\xff';
/** The part for a missing value. It sorts before all other parts. */
export const absentPart = '';

/** Encodes the sortable text of a value as a key part. */
export function keyPart(text: string): string {
  return text === '' ? '\x01' : escapeKeyText(text);
}

/** Returns the common prefix of the key parts of all strings that start with `text`. */
export function escapeKeyText(text: string): string {
  const bytes = isAscii(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
  if (!bytes.includes('\0') && !bytes.includes('\x01')) return bytes;
  return bytes.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01');
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 127) return false;
  return true;
}

export function toBytes(key: string): Buffer {
  return Buffer.from(key, 'latin1');
}

export function fromBytes(bytes: Buffer): string {
  return bytes.toString('latin1');
}

/** Encodes `n` or `p` for the sign, the digit count, and the digits (inverted if negative). */
export function sortableInteger(value: number | bigint): string {
  const digits = String(value < 0 ? -value : value);
  const length = digits.length;
  if (value >= 0) return `p${hex(length, 2)}${digits}`;
  const inverted = [...digits].map((digit) => 9 - Number(digit)).join('');
  return `n${hex(255 - length, 2)}${inverted}`;
}

/** Returns the bits of a number in hexadecimal, transformed to sort in numeric order. */
export function sortableFloat(value: number): string {
  const bits = new DataView(new ArrayBuffer(8));
  // 0 and -0 are equal, so they must have the same key.
  bits.setFloat64(0, value === 0 ? 0 : value);
  const rawBits = bits.getBigUint64(0);
  const sign = 1n << 63n;
  return hex(rawBits & sign ? ~rawBits & ((1n << 64n) - 1n) : rawBits | sign, 16);
}

function hex(value: number | bigint, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
