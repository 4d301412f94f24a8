import { type Clock, systemClock } from '../../clock/clock.ts';
import type { CallOptions, EtcdEndpoint, LeaseId } from '../../etcd/client/endpoint.ts';
import { lockKey } from '../../etcd/membership/keys.ts';
import { parseHolder } from '../../etcd/membership/membership-lock.ts';

/** An ordinary step releases the lock sooner, and is not worth a message. */
const reportAfterMs = 15_000;

/** Explains a `--wait` that is blocked by the membership lock, which outlives a dead holder. */
export class LockWatch {
  readonly #print: (text: string) => void;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #lock: { readonly leaseId: LeaseId; readonly sinceMs: number; isPrinted?: true } | null = null;

  constructor(print: (text: string) => void, clock: Pick<Clock, 'nowMs'> = systemClock) {
    this.#print = print;
    this.#clock = clock;
  }

  /** Call this at each poll. Prints one message for each long-held lock. Never rejects. */
  async check(members: readonly EtcdEndpoint[], bounds: CallOptions): Promise<void> {
    const read = members.map(async (etcd) => ({ etcd, lock: await etcd.get(lockKey, bounds) }));
    const found = await Promise.any(read).catch(() => null);
    // A key without a lease blocks nothing.
    if (found?.lock?.leaseId === undefined) return;
    const { leaseId, value } = found.lock;
    const nowMs = this.#clock.nowMs();
    if (this.#lock?.leaseId !== leaseId) this.#lock = { leaseId, sinceMs: nowMs };
    if (this.#lock.isPrinted || nowMs - this.#lock.sinceMs < reportAfterMs) return;
    const seconds = await found.etcd.timeToLive(leaseId, bounds).catch(() => null);
    if (seconds === null) return;
    this.#lock.isPrinted = true;
    const { node, change } = parseHolder(value);
    this.#print(
      `Waiting for the membership lock, which ${node} took for "${change}". It expires in ${seconds} s unless ${node} renews it.\n`,
    );
  }
}
