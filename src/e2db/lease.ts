import { setTimeout as pause } from 'node:timers/promises';
import { type Engine, maxTimerMs } from './engine.ts';

/**
 * An etcd lease that this program keeps alive. Rows written with it are deleted when `end` is
 * called, or when etcd has received no keep-alive for `ttlSeconds`.
 */
export class Lease {
  /** The lease ID in etcd. */
  readonly id: string;
  readonly #engine: Engine;
  readonly #ttlMs: number;
  readonly #lostController = new AbortController();
  readonly #endedController = new AbortController();
  #expiry: NodeJS.Timeout | undefined;

  private constructor(engine: Engine, id: string, seconds: number) {
    this.#engine = engine;
    this.id = id;
    this.#ttlMs = Math.min(seconds * 1_000, maxTimerMs);
  }

  /** Asks etcd for a lease, and renews it from then on. */
  static async open(engine: Engine, seconds: number): Promise<Lease> {
    const { id, sentAt } = await engine.resend(() => engine.store.grantLease(seconds));
    const lease = new Lease(engine, id, seconds);
    void lease.#keepAlive(sentAt);
    return lease;
  }

  /** Aborts when the lease may have expired, and no later than etcd could expire it. */
  get signal(): AbortSignal {
    return this.#lostController.signal;
  }

  /** Revokes the lease, which deletes all rows that were written with it. */
  async end(): Promise<void> {
    this.#endedController.abort();
    clearTimeout(this.#expiry);
    // If no member answers, the lease expires after its TTL.
    await this.#engine.resend(() => this.#engine.store.revokeLease(this.id)).catch(() => undefined);
  }

  async #keepAlive(grantedAt: number): Promise<void> {
    const ttlMs = this.#ttlMs;
    const { signal } = this.#endedController;
    const isStopped = () => signal.aborted || this.#lostController.signal.aborted;
    // A hung member must leave time to renew the lease on another one.
    const timeoutMs = Math.max(500, ttlMs / 6);
    const renew = async () => {
      const sentAt = performance.now();
      if (isStopped()) return;
      const isAlive = await this.#engine.store.renewLease(this.id, timeoutMs);
      if (isStopped()) return;
      if (isAlive) this.#expireAt(sentAt + ttlMs);
      else this.#lostController.abort();
    };
    this.#expireAt(grantedAt + ttlMs);
    while (!isStopped()) {
      await pause(ttlMs / 3, undefined, { signal, ref: false })
        .then(() => this.#engine.resend(renew))
        .catch(() => undefined);
    }
  }

  /** Uses its own timer, because a keep-alive can hang for longer than the lease lives. */
  #expireAt(timeMs: number): void {
    clearTimeout(this.#expiry);
    const remainingMs = Math.max(0, timeMs - performance.now());
    this.#expiry = setTimeout(() => this.#lostController.abort(), remainingMs).unref();
  }
}
