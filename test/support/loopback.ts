import { randomInt } from 'node:crypto';

/**
 * A random block of loopback addresses, from `127.x.y.1` on, that is very unlikely to be shared
 * with another test. Each node can then have its own address with the standard ports.
 */
export class LoopbackBlock {
  readonly #prefix = `127.${randomInt(1, 255)}.${randomInt(0, 255)}`;
  #used = 0;

  /** The next unused address of the block. */
  next(): string {
    this.#used += 1;
    return `${this.#prefix}.${this.#used}`;
  }
}
