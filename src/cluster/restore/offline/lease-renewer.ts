import type { Connection, Rpc } from '../../../adapters/etcd/client/connection.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { keepAlive } from '../../../adapters/etcd/client/keep-alive.ts';
import { systemClock } from '../../../base/clock/clock.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import { type Replay, stallMs } from './replay.ts';
import type { Lease, ReplayedLeases } from './replayed-leases.ts';

const checkEveryMs = 100;
const renewalsPerTtl = 5;

/**
 * Keeps the leases of a scratch etcd alive during a replay. A lease without keys is left to expire,
 * because a day of changes can hold too many of them to renew.
 */
export class LeaseRenewer {
  readonly #connection: Connection;
  readonly #leases: ReplayedLeases;
  readonly #signal: AbortSignal;
  readonly #stopping = new AbortController();
  /** The time of the next renewal, for each lease that is being kept alive. */
  readonly #dueMs = new Map<string, number>();

  constructor(connection: Connection, { leases, signal }: Pick<Replay, 'leases' | 'signal'>) {
    this.#connection = connection;
    this.#leases = leases;
    this.#signal = signal;
  }

  /** Renews the leases that etcd already has, and continues in the background until `stop`. */
  async start(): Promise<void> {
    const { leases } = await this.#call(({ leaseClient }, call) => leaseClient.leaseLeases(call));
    const ids = leases.map(({ ID }) => ID).filter((id) => !this.#leases.isEmpty(id));
    for (const lease of await this.#renew(ids)) this.#leases.addExisting(lease);
    const tick = async () => {
      // Renewals time out while etcd applies a large revision. The replay detects any expiry.
      await this.#renewDue(systemClock.nowMs()).catch(() => undefined);
      return checkEveryMs;
    };
    pollUntilAborted(tick, systemClock, this.#stopping.signal).catch(() => undefined);
  }

  async grantIfMissing({ id, seconds }: Lease): Promise<void> {
    while (!this.#dueMs.has(id)) {
      try {
        const request = { ID: id, TTL: seconds };
        await this.#call(({ leaseClient }, call) => leaseClient.leaseGrant(request, call));
        this.#schedule({ id, seconds });
      } catch (error) {
        if (!(error instanceof EtcdError) || error.code !== 'already-exists') throw error;
        // It was left to expire. If it is too late to renew it, it is granted again.
        await this.#renew([id]);
      }
    }
  }

  /** Renews every lease once more, so that none expires while etcd stops. */
  async finish(): Promise<void> {
    this.stop();
    await this.#renewDue(Number.POSITIVE_INFINITY);
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #renewDue(nowMs: number): Promise<void> {
    const due: string[] = [];
    for (const [id, dueMs] of this.#dueMs) {
      if (dueMs > nowMs) continue;
      if (this.#leases.isEmpty(id)) this.#dueMs.delete(id);
      else due.push(id);
    }
    await this.#renew(due);
  }

  /** Returns those of the leases that have not expired. */
  async #renew(ids: readonly string[]): Promise<readonly Lease[]> {
    if (ids.length === 0) return [];
    const ttls = await this.#call(({ leaseClient }, call) => keepAlive(leaseClient, ids, call));
    const leases = ids.map((id, index) => ({ id, seconds: ttls[index] ?? 0 }));
    for (const lease of leases) this.#schedule(lease);
    return leases.filter(({ seconds }) => seconds > 0);
  }

  #schedule({ id, seconds }: Lease): void {
    if (seconds <= 0) this.#dueMs.delete(id);
    else this.#dueMs.set(id, systemClock.nowMs() + (seconds * 1_000) / renewalsPerTtl);
  }

  #call<T>(rpc: Rpc<T>): Promise<T> {
    return this.#connection.quorum(rpc, { signal: this.#signal, timeoutMs: stallMs });
  }
}
