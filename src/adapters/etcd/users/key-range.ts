/** The keys from `key` (inclusive) to `end` (exclusive). */
export interface KeyRange {
  readonly key: Buffer;
  readonly end: Buffer;
}

/**
 * Returns the key range of a prefix. The end is the prefix with its last byte incremented, which is
 * never 255 in UTF-8. An empty prefix covers all keys.
 */
export function prefixRange(prefix: string): KeyRange {
  const key = Buffer.from(prefix);
  // To etcd, a zero byte means that the range has no end.
  if (key.length === 0) return { key, end: Buffer.from([0]) };
  const end = Buffer.from(key);
  end.writeUInt8(end.readUInt8(end.length - 1) + 1, end.length - 1);
  return { key, end };
}

/** Tells whether there are keys that begin with both prefixes. */
export function prefixesOverlap(prefix: string, other: string): boolean {
  return prefix.startsWith(other) || other.startsWith(prefix);
}
