import { type Random, randomIndex, shuffled } from './random.ts';

/**
 * The round-robin order of probes. Each node is probed once per round, newcomers are inserted at
 * random, and every round is reshuffled. A node therefore waits at most two rounds for a probe.
 */
export class ProbeOrder {
  readonly #random: Random;
  #names: string[] = [];
  #next = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  add(name: string): void {
    const index = randomIndex(this.#random, this.#names.length + 1);
    this.#names.splice(index, 0, name);
    if (index < this.#next) this.#next += 1;
  }

  remove(name: string): void {
    const index = this.#names.indexOf(name);
    if (index < 0) return;
    this.#names.splice(index, 1);
    if (index < this.#next) this.#next -= 1;
  }

  /**
   * The next node that `isEligible`, or undefined when a whole round has none. `onWrap` runs as a
   * round ends, before the next is shuffled; it may remove names.
   */
  take(isEligible: (name: string) => boolean, onWrap: () => void): string | undefined {
    for (let budget = this.#names.length + 1; budget > 0; budget -= 1) {
      if (this.#next >= this.#names.length) {
        onWrap();
        this.#names = shuffled(this.#names, this.#random);
        this.#next = 0;
      }
      const name = this.#names[this.#next];
      if (name === undefined) return undefined;
      this.#next += 1;
      if (isEligible(name)) return name;
    }
    return undefined;
  }
}
