import { hash, randomFillSync } from 'node:crypto';
import { hashWords, pushHash } from '../../backup/digests/hashed-event.ts';
import type { Words } from '../../backup/digests/words.ts';

const maxTabulatedBytes = 256;
/** A random hash for each byte at each position. */
let table: Int32Array | undefined;

/**
 * Appends a hash of a key's name that is valid only in this process. Simple tabulation is several
 * times faster than SHA-256, and any two names collide with the same chance of 2^-96.
 */
export function pushNameHash(words: Words, name: Uint8Array): void {
  if (name.length > maxTabulatedBytes) {
    pushHash(words, hash('sha256', name, 'binary'));
    return;
  }
  table ??= randomFillSync(new Int32Array(maxTabulatedBytes * 256 * hashWords));
  let [low, middle, high] = [0, 0, 0];
  for (let at = 0; at < name.length; at += 1) {
    const row = (at * 256 + (name[at] ?? 0)) * hashWords;
    low ^= table[row] ?? 0;
    middle ^= table[row + 1] ?? 0;
    high ^= table[row + 2] ?? 0;
  }
  words.push(low);
  words.push(middle);
  words.push(high);
}
