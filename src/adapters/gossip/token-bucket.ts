import type { Timers } from '../../base/clock/clock.ts';

export interface TokenBucketLimits {
  /** The most that is available at once. */
  readonly burst: number;
  /** The refill rate. */
  readonly perSecond: number;
}

/** A token bucket: a budget of work that refills over time. */
export class TokenBucket {
  readonly #clock: Pick<Timers, 'nowMs'>;
  readonly #limits: TokenBucketLimits;
  #tokens: number;
  #refilledAtMs: number;

  constructor(clock: Pick<Timers, 'nowMs'>, limits: TokenBucketLimits) {
    this.#clock = clock;
    this.#limits = limits;
    this.#tokens = limits.burst;
    this.#refilledAtMs = clock.nowMs();
  }

  get isSpent(): boolean {
    return this.#refill() <= 0;
  }

  /** Spends `amount`. The balance may become negative. */
  spend(amount: number): void {
    this.#tokens = this.#refill() - amount;
  }

  #refill(): number {
    const nowMs = this.#clock.nowMs();
    const refilled = ((nowMs - this.#refilledAtMs) / 1000) * this.#limits.perSecond;
    this.#refilledAtMs = nowMs;
    this.#tokens = Math.min(this.#limits.burst, this.#tokens + refilled);
    return this.#tokens;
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
