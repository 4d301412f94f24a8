import type { StoredEvent, StoredLease } from '../../../../machines/backup/change-log-segments.ts';
import { inParallel } from '../../../base/clock/in-parallel.ts';
import type { LogSource } from './log-source.ts';

/** The maximum number of concurrent TTL queries. */
const atMost = 16;
/** Evicting a lease is harmless: it is queried again. */
const maxRememberedLeases = 100_000;

/**
 * Queries the TTL of each lease when its ID first appears, because watch events do not include it.
 */
export class LeaseTimes {
  readonly #endpoint: Pick<LogSource, 'grantedTime'>;
  readonly #seen = new Set<string>();

  constructor(endpoint: Pick<LogSource, 'grantedTime'>) {
    this.#endpoint = endpoint;
  }

  /** Treats every lease as new again. */
  forget(): void {
    this.#seen.clear();
  }

  async firstSeenIn(
    events: readonly StoredEvent[],
    signal: AbortSignal,
  ): Promise<readonly StoredLease[]> {
    const ids = new Set<string>();
    for (const event of events) {
      if (event.kind === 'delete' || event.leaseId === undefined) continue;
      if (!this.#seen.has(event.leaseId)) ids.add(event.leaseId);
    }
    return ids.size === 0
      ? []
      : inParallel([...ids], (id) => this.#queryTtl(id, signal), { atMost, signal });
  }

  async #queryTtl(id: string, signal: AbortSignal): Promise<StoredLease> {
    const grantedSeconds = await this.#endpoint.grantedTime(id, { signal }).catch(() => undefined);
    signal.throwIfAborted();
    // If the query failed, it is retried with the lease's next event.
    if (grantedSeconds !== undefined) this.#remember(id);
    return { id, grantedSeconds: grantedSeconds ?? null };
  }

  #remember(id: string): void {
    this.#seen.add(id);
    const [oldest] = this.#seen;
    if (this.#seen.size > maxRememberedLeases && oldest !== undefined) this.#seen.delete(oldest);
  }
}
