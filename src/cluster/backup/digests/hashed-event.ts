import { createHash, hash } from 'node:crypto';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { Words } from './words.ts';

/** A hash is the first 96 bits of a SHA-256, as a little-endian number. */
export const hashWords = 3;
/** A hashed event is its revision, the hash of the key's name, and the hash of the whole key. */
export const [nameOffset, contentOffset, eventWords] = [2, 5, 8];

const headerBytes = 40;
const scratch = new Uint8Array(8192);
const header = new DataView(scratch.buffer);

/** Appends a hashed event. The content of a deletion is zero, so it adds nothing to a digest. */
export function pushHashedEvent(words: Words, revision: number, event: StoredEvent): void {
  words.pushWide(revision);
  pushHash(words, hash('sha256', event.key, 'binary'));
  if (event.kind === 'put') pushHash(words, hashContent(revision, event));
  else for (let word = 0; word < hashWords; word += 1) words.push(0);
}

/** Stored digests depend on these bytes, so they must never change. */
function hashContent(revision: number, event: Extract<StoredEvent, { kind: 'put' }>): string {
  const { key, value } = event;
  setNumber(0, event.createRevision);
  setNumber(8, revision);
  setNumber(16, event.version);
  header.setBigInt64(24, event.leaseId === undefined ? 0n : BigInt(event.leaseId));
  setNumber(32, key.length);
  const length = headerBytes + key.length + value.length;
  if (length > scratch.length) {
    const fields = scratch.subarray(0, headerBytes);
    return createHash('sha256').update(fields).update(key).update(value).digest('binary');
  }
  // For a small key, a copy and a string cost less than a hash object and a buffer.
  scratch.set(key, headerBytes);
  scratch.set(value, headerBytes + key.length);
  return hash('sha256', scratch.subarray(0, length), 'binary');
}

function setNumber(at: number, value: number): void {
  header.setUint32(at, Math.floor(value / 2 ** 32));
  header.setUint32(at + 4, value % 2 ** 32);
}

export function pushHash(words: Words, bytes: string): void {
  for (let at = 0; at < 4 * hashWords; at += 4) {
    const low = bytes.charCodeAt(at) | (bytes.charCodeAt(at + 1) << 8);
    words.push(low | (bytes.charCodeAt(at + 2) << 16) | (bytes.charCodeAt(at + 3) << 24));
  }
}
