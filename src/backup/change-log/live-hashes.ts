import type { LiveHash } from '../../../machines/backup/chain.ts';
import type { Timers } from '../../clock/clock.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';

/** All keys are read for it. */
const everyMs = 3_600_000;
const timeoutMs = 5 * 60_000;

/** Has etcd hash all its keys now and then, so that a restore of the changes can be proven. */
export class LiveHashes {
  readonly #endpoint: Pick<EtcdEndpoint, 'hashKv' | 'status'>;
  readonly #clock: Pick<Timers, 'nowMs'>;
  #askedMs: number;
  #latest: LiveHash | undefined;

  constructor(endpoint: Pick<EtcdEndpoint, 'hashKv' | 'status'>, clock: Pick<Timers, 'nowMs'>) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    // A full snapshot has just been taken, mostly with a hash of its own.
    this.#askedMs = clock.nowMs();
  }

  /** Asks for the hash at a revision, if it is time; it is there some time later. */
  ask(revision: number, signal: AbortSignal): void {
    const nowMs = this.#clock.nowMs();
    if (signal.aborted || nowMs - this.#askedMs < everyMs) return;
    this.#askedMs = nowMs;
    this.#read(revision, signal).catch(() => {
      // A proof then compares the hash of an hour before or later.
    });
  }

  /** The latest hash, once. */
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
