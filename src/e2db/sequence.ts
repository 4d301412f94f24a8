import type { Catalogue } from './catalogue.ts';
import { backOff } from './retry.ts';

/** The maximum block of numbers that a client reserves in advance. */
const maxBlockSize = 64;

/**
 * A cluster-wide sequence that starts at 1 and never repeats a number. A busy program reserves
 * several numbers at a time. Those that it has not used when it exits are skipped.
 */
export interface Sequence {
  /** Returns the next number. */
  next(): Promise<number>;
  /** Returns `count` numbers in ascending order. */
  take(count: number): Promise<readonly number[]>;
}

/** A sequence that can skip numbers that the caller has chosen explicitly. */
export class Counter implements Sequence {
  readonly #catalogue: Catalogue;
  readonly #key: string;
  #reserved = { next: 1, end: 1 };
  #blockSize = 1;
  /** The counter in etcd as last seen: its value, and the revision of its last change. */
  #last = { value: 0, at: 0 };
  #queue: Promise<unknown> = Promise.resolve();

  constructor(catalogue: Catalogue, name: string) {
    this.#catalogue = catalogue;
    this.#key = `${catalogue.engine.root}sequence/${name}`;
  }

  async next(): Promise<number> {
    const [number = 0] = await this.take(1);
    return number;
  }

  take(count: number): Promise<readonly number[]> {
    const taken = this.#queue.then(async () => {
      const numbers: number[] = [];
      while (numbers.length < count) {
        if (this.#reserved.next === this.#reserved.end)
          await this.#reserve(count - numbers.length, 0);
        numbers.push(this.#reserved.next);
        this.#reserved.next += 1;
      }
      return numbers;
    });
    this.#queue = taken.catch(() => undefined);
    return taken;
  }

  /** Advances the sequence past a number that the caller has chosen. */
  advancePast(number: number): Promise<void> {
    const advanced = this.#queue.then(async () => {
      if (number > this.#last.value) await this.#reserve(0, number);
      else if (number >= this.#reserved.next && number < this.#reserved.end)
        this.#reserved.next = number + 1;
    });
    this.#queue = advanced.catch(() => undefined);
    return advanced;
  }

  async #reserve(count: number, above: number): Promise<void> {
    const key = this.#key;
    const size = Math.max(count, above > 0 ? 0 : this.#blockSize);
    for (let attempt = 0; ; attempt += 1) {
      const first = Math.max(this.#last.value, above) + 1;
      const value = first + size - 1;
      const outcome = await this.#catalogue.commit(() => ({
        checks: [{ key, at: this.#last.at }],
        writes: [{ put: key, value: String(value) }],
      }));
      if ('revision' in outcome) {
        this.#last = { value, at: outcome.revision };
        this.#reserved = { next: first, end: value + 1 };
        this.#blockSize = Math.min(maxBlockSize, this.#blockSize * 2);
        return;
      }
      const { found } = await this.#catalogue.engine.read([{ key }]);
      const [pair] = found[0]?.pairs ?? [];
      this.#last = { value: Number(pair?.value.toString() ?? 0), at: pair?.modRevision ?? 0 };
      if (attempt > 1) await backOff(attempt);
    }
  }
}
