/** One look at the store, and at the cluster that is to have its snapshots there. */
export interface Look {
  /** The newest snapshot of the cluster; null for none. */
  readonly newest: { readonly id: string; readonly revision: number } | null;
  /** The revision of the cluster now; null when it does not tell. */
  readonly revision: number | null;
  readonly nowMs: number;
}

/** The least time without a new snapshot that is worth a word, whatever the interval. */
const leastMs = 60_000;

/**
 * Watches whether new snapshots arrive in the store as this node sees it. Each node may have a
 * folder of its own under the same URL: then only the one that takes them has any.
 */
export class Arrivals {
  readonly #intervalMs: number;
  /** Since when the cluster is ahead of this snapshot. */
  #ahead: { readonly of: string | null; readonly sinceMs: number } | null = null;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns the time for which a new snapshot has been missed, in milliseconds; null for none. */
  missedFor({ newest, revision, nowMs }: Look): number | null {
    if (revision === null) {
      // Without quorum nothing is written, and no snapshot is taken.
      this.#ahead = null;
      return null;
    }
    const of = newest?.id ?? null;
    if (revision <= (newest?.revision ?? 0)) this.#ahead = null;
    else if (this.#ahead?.of !== of) this.#ahead = { of, sinceMs: nowMs };
    const missedMs = this.#ahead === null ? 0 : nowMs - this.#ahead.sinceMs;
    return missedMs >= Math.max(3 * this.#intervalMs, leastMs) ? missedMs : null;
  }
}
