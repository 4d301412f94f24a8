import { contentOffset, hashWords, nameOffset } from './hashed-event.ts';
import { Words } from './words.ts';

/** A row is the hash of a name, the hash of the whole key, and the next row in its list. */
const [rowContent, rowNext, rowWords] = [3, 6, 7];
const none = -1;
const maxRowsPerBucket = 2;

/** The hash of each live key, and their sum. A key takes about 30 bytes. */
export class KeyTable {
  /** The least significant word is first. */
  readonly sum = new Uint32Array(hashWords);
  readonly #rows = new Words();
  #buckets = new Int32Array(16).fill(none);
  #firstFree = none;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Applies the hashed event at an offset. */
  apply(events: Words, at: number): void {
    const content = at + contentOffset;
    this.#remove(events, at + nameOffset);
    if ((events.get(content) | events.get(content + 1) | events.get(content + 2)) === 0) return;
    const row = this.#allocate();
    for (let word = 0; word < rowNext; word += 1) {
      this.#rows.set(row + word, events.get(at + nameOffset + word));
    }
    this.#link(row);
    this.#addToSum(row, 1);
  }

  /** Returns the content that was applied for the hashed name at an offset, or null. */
  contentOf(events: Words, name: number): [number, number, number] | null {
    const rows = this.#rows;
    let row = this.#buckets[events.get(name) & (this.#buckets.length - 1)] ?? none;
    while (row !== none && !this.#hasName(row, events, name)) row = rows.get(row + rowNext);
    const at = row + rowContent;
    return row === none ? null : [rows.get(at), rows.get(at + 1), rows.get(at + 2)];
  }

  #remove(events: Words, name: number): void {
    const rows = this.#rows;
    const bucket = events.get(name) & (this.#buckets.length - 1);
    let previous = none;
    let row = this.#buckets[bucket] ?? none;
    while (row !== none && !this.#hasName(row, events, name)) {
      previous = row;
      row = rows.get(row + rowNext);
    }
    if (row === none) return;
    if (previous === none) this.#buckets[bucket] = rows.get(row + rowNext);
    else rows.set(previous + rowNext, rows.get(row + rowNext));
    rows.set(row + rowNext, this.#firstFree);
    this.#firstFree = row;
    this.#addToSum(row, -1);
  }

  #hasName(row: number, events: Words, name: number): boolean {
    for (let word = 0; word < hashWords; word += 1) {
      if (this.#rows.get(row + word) !== events.get(name + word)) return false;
    }
    return true;
  }

  #allocate(): number {
    const free = this.#firstFree;
    if (free !== none) {
      this.#firstFree = this.#rows.get(free + rowNext);
      return free;
    }
    const end = this.#rows.length;
    if (end >= this.#buckets.length * maxRowsPerBucket * rowWords) {
      this.#buckets = new Int32Array(2 * this.#buckets.length).fill(none);
      for (let row = 0; row < end; row += rowWords) this.#link(row);
    }
    for (let word = 0; word < rowWords; word += 1) this.#rows.push(0);
    return end;
  }

  #link(row: number): void {
    const bucket = this.#rows.get(row) & (this.#buckets.length - 1);
    this.#rows.set(row + rowNext, this.#buckets[bucket] ?? none);
    this.#buckets[bucket] = row;
  }

  #addToSum(row: number, sign: 1 | -1): void {
    this.#count += sign;
    let carry = 0;
    for (let word = 0; word < hashWords; word += 1) {
      const term = this.#rows.get(row + rowContent + word) >>> 0;
      const total = (this.sum[word] ?? 0) + sign * term + carry;
      this.sum[word] = total;
      carry = Math.floor(total / 2 ** 32);
    }
  }
}
