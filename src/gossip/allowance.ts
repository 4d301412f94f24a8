import type { Timers } from '../clock/clock.ts';

export interface AllowanceLimits {
  /** The most that is available at once. */
  readonly burst: number;
  /** The refill rate. */
  readonly perSecond: number;
}

/** A token bucket: a budget of work that refills over time. */
export class Allowance {
  readonly #clock: Pick<Timers, 'nowMs'>;
  readonly #limits: AllowanceLimits;
  #left: number;
  #countedAtMs: number;

  constructor(clock: Pick<Timers, 'nowMs'>, limits: AllowanceLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#left = limits.burst;
    this.#countedAtMs = clock.nowMs();
  }

  get isSpent(): boolean {
    return this.#count() <= 0;
  }

  /** Spends `amount`. The balance may become negative. */
  spend(amount: number): void {
    this.#left = this.#count() - amount;
  }

  #count(): number {
    const nowMs = this.#clock.nowMs();
    const back = ((nowMs - this.#countedAtMs) / 1000) * this.#limits.perSecond;
    this.#countedAtMs = nowMs;
    this.#left = Math.min(this.#limits.burst, this.#left + back);
    return this.#left;
  }
}

/** A map that evicts its oldest entry when it is full. */
export class BoundedMap<V> {
  readonly #entries = new Map<string, V>();
  readonly #maxSize: number;

  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  get(key: string): V | undefined {
    return this.#entries.get(key);
  }

  set(key: string, value: V): void {
    if (this.#entries.size >= this.#maxSize && !this.#entries.has(key)) {
      for (const oldest of this.#entries.keys()) {
        this.#entries.delete(oldest);
        break;
      }
    }
    this.#entries.set(key, value);
  }
}
