const blockBits = 14;
const blockWords = 2 ** blockBits;
/** V8 allocates an array of this size on its own heap, which is much cheaper. */
const initialWords = 16;

/** A list of 32-bit integers. It grows by blocks, so a large list is never copied. */
export class Words {
  #last = new Int32Array(initialWords);
  readonly #blocks = [this.#last];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get(at: number): number {
    return this.#blocks[at >>> blockBits]?.[at & (blockWords - 1)] ?? 0;
  }

  set(at: number, word: number): void {
    const block = this.#blocks[at >>> blockBits];
    if (block !== undefined) block[at & (blockWords - 1)] = word;
  }

  push(word: number): void {
    const offset = this.#length & (blockWords - 1);
    if (offset === 0 && this.#length > 0) {
      this.#last = new Int32Array(blockWords);
      this.#blocks.push(this.#last);
    } else if (offset === this.#last.length) {
      const larger = new Int32Array(4 * offset);
      larger.set(this.#last);
      this.#blocks[0] = this.#last = larger;
    }
    this.#last[offset] = word;
    this.#length += 1;
  }

  /** Appends a number of up to 53 bits as two words. */
  pushWide(value: number): void {
    this.push(value % 2 ** 32);
    this.push(Math.floor(value / 2 ** 32));
  }

  getWide(at: number): number {
    return (this.get(at) >>> 0) + this.get(at + 1) * 2 ** 32;
  }

  pushFrom(other: Words, start: number, end: number): void {
    for (let at = start; at < end; at += 1) this.push(other.get(at));
  }

  /** Keeps one block for reuse. */
  clear(): void {
    // Setting the length is slow, even to the same value.
    if (this.#blocks.length > 1) this.#blocks.length = 1;
    this.#blocks[0] = this.#last;
    this.#length = 0;
  }
}
