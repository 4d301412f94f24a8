import type { LiveHash } from '../../../../machines/backup/change-log-segments.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import type { LogSource } from './log-source.ts';

/** Hashing is expensive, because it reads all keys. */
const hashIntervalMs = 3_600_000;
const timeoutMs = 5 * 60_000;

/** Periodically asks etcd to hash all keys, so that a restore test can verify the change log. */
export class LiveHashes {
  readonly #endpoint: Pick<LogSource, 'hashKv' | 'status'>;
  readonly #clock: Pick<Timers, 'nowMs'>;
  #requestedAtMs: number;
  #latest: LiveHash | undefined;

  constructor(endpoint: Pick<LogSource, 'hashKv' | 'status'>, clock: Pick<Timers, 'nowMs'>) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    // A full snapshot has just been taken, and it usually has its own hash.
    this.#requestedAtMs = clock.nowMs();
  }

  /**
   * Requests the hash at a revision if one is due. The result becomes available from `take` later.
   */
  ask(revision: number, signal: AbortSignal): void {
    const nowMs = this.#clock.nowMs();
    if (signal.aborted || nowMs - this.#requestedAtMs < hashIntervalMs) return;
    this.#requestedAtMs = nowMs;
    this.#read(revision, signal).catch(() => {
      // A restore test then uses the hash from an hour earlier or later.
    });
  }

  /** Returns the latest hash and clears it. */
  take(): { readonly liveHash?: LiveHash } {
    const liveHash = this.#latest;
    this.#latest = undefined;
    return liveHash === undefined ? {} : { liveHash };
  }

  async #read(revision: number, signal: AbortSignal): Promise<void> {
    const { version: etcdVersion } = await this.#endpoint.status({ signal });
    const { hash, compactRevision } = await this.#endpoint.hashKv(revision, { signal, timeoutMs });
    this.#latest = { revision, compactRevision, hash, etcdVersion };
  }
}
