import { createHash, hash } from 'node:crypto';
import type { StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import type { Words } from './words.ts';

/** A hash is the first 96 bits of a SHA-256, as a little-endian number. */
export const hashWords = 3;
/** A hashed event is its revision, the hash of the key's name, and the hash of the whole key. */
export const [nameOffset, contentOffset, eventWords] = [2, 5, 8];

/** The content of a put starts with its numbers. Its key and value follow. */
export const headerBytes = 40;
const scratch = new Uint8Array(8192);
const header = new Uint8Array(headerBytes);
const numbers = new DataView(header.buffer);

type Put = Extract<StoredEvent, { kind: 'put' }>;

/** Appends a hashed event. The content of a deletion is zero, so it adds nothing to a digest. */
export function pushHashedEvent(words: Words, revision: number, event: StoredEvent): void {
  words.pushWide(revision);
  pushHash(words, hash('sha256', event.key, 'binary'));
  if (event.kind === 'put') pushHash(words, hashContent(revision, event));
  else for (let word = 0; word < hashWords; word += 1) words.push(0);
}

function hashContent(revision: number, event: Put): string {
  if (contentBytesOf(event) > scratch.length) {
    const hashing = createHash('sha256').update(headerOf(revision, event));
    return hashing.update(event.key).update(event.value).digest('binary');
  }
  // For a small key, a copy and a string cost less than a hash object and a buffer.
  return hash('sha256', scratch.subarray(0, writeContent(scratch, 0, revision, event)), 'binary');
}

export function contentBytesOf({ key, value }: Put): number {
  return headerBytes + key.length + value.length;
}

/** Returns the offset after the content. Stored digests depend on it, so it must never change. */
export function writeContent(into: Uint8Array, at: number, revision: number, event: Put): number {
  into.set(headerOf(revision, event), at);
  into.set(event.key, at + headerBytes);
  into.set(event.value, at + headerBytes + event.key.length);
  return at + contentBytesOf(event);
}

function headerOf(revision: number, event: Put): Uint8Array {
  setNumber(0, event.createRevision);
  setNumber(8, revision);
  setNumber(16, event.version);
  numbers.setBigInt64(24, event.leaseId === undefined ? 0n : BigInt(event.leaseId));
  setNumber(32, event.key.length);
  return header;
}

function setNumber(at: number, value: number): void {
  numbers.setUint32(at, Math.floor(value / 2 ** 32));
  numbers.setUint32(at + 4, value % 2 ** 32);
}

export function pushHash(words: Words, bytes: string): void {
  for (let at = 0; at < 4 * hashWords; at += 4) words.push(wordOf(bytes, at));
}

export function wordOf(bytes: string, at: number): number {
  const low = bytes.charCodeAt(at) | (bytes.charCodeAt(at + 1) << 8);
  return low | (bytes.charCodeAt(at + 2) << 16) | (bytes.charCodeAt(at + 3) << 24);
}
