/** One observation of the backup store and of the cluster that writes to it. */
export interface StoreObservation {
  /** The cluster's newest snapshot, or null if there is none. */
  readonly newest: { readonly id: string; readonly revision: number } | null;
  /** The cluster's current revision, or null if it does not respond. */
  readonly revision: number | null;
  readonly nowMs: number;
}

/** The minimum time without a new snapshot before a warning, whatever the interval. */
const minOverdueMs = 60_000;

/**
 * Checks that new snapshots appear in the backup store as this node sees it. The same URL may be a
 * separate directory on each node, and then only the node that takes the snapshots has any.
 */
export class SnapshotArrivalWatch {
  readonly #intervalMs: number;
  /** Since when the cluster has been ahead of this snapshot. */
  #ahead: { readonly of: string | null; readonly sinceMs: number } | null = null;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /**
   * Returns how many milliseconds have passed without an expected snapshot, or null if none is
   * overdue.
   */
  overdueMs({ newest, revision, nowMs }: StoreObservation): number | null {
    if (revision === null) {
      // Without quorum nothing is written, and no snapshot is taken.
      this.#ahead = null;
      return null;
    }
    const of = newest?.id ?? null;
    if (revision <= (newest?.revision ?? 0)) this.#ahead = null;
    else if (this.#ahead?.of !== of) this.#ahead = { of, sinceMs: nowMs };
    const elapsedMs = this.#ahead === null ? 0 : nowMs - this.#ahead.sinceMs;
    return elapsedMs >= Math.max(3 * this.#intervalMs, minOverdueMs) ? elapsedMs : null;
  }
}
