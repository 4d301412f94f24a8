import { hash } from 'node:crypto';
import {
  contentOffset,
  hashWords,
  nameOffset,
  pushHash,
} from '../../backup/digests/hashed-event.ts';
import { KeyTable } from '../../backup/digests/key-table.ts';
import { Words } from '../../backup/digests/words.ts';

/** Maps a key to three 32-bit integers in about 30 bytes, because it keeps only the key's hash. */
export class HashedKeyMap {
  readonly #table = new KeyTable();
  readonly #event = new Words();
  #lastKey: string | null = null;

  get(key: string): readonly [number, number, number] | null {
    return this.#table.contentOf(this.#eventOf(key), nameOffset);
  }

  /** Missing numbers are zero. If all are zero, the key is removed. */
  set(key: string, numbers: readonly [number, number?, number?]): void {
    const event = this.#eventOf(key);
    for (let word = 0; word < hashWords; word += 1)
      event.set(contentOffset + word, numbers[word] ?? 0);
    this.#table.apply(event, 0);
  }

  #eventOf(key: string): Words {
    const event = this.#event;
    if (key === this.#lastKey) return event;
    this.#lastKey = key;
    event.clear();
    event.pushWide(0);
    pushHash(event, hash('sha256', key, 'binary'));
    for (let word = 0; word < hashWords; word += 1) event.push(0);
    return event;
  }
}
