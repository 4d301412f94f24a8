import type { MemberStatus } from '../../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { Timers } from '../../../base/clock/clock.ts';

const queryIntervalMs = 5_000;

/**
 * Detects changes of users and roles, which no watch reports. Asking etcd costs a raft entry, so it
 * is asked only when the raft log has grown by more than the changes of keys.
 */
export class UsersWatch {
  readonly #endpoint: Pick<EtcdEndpoint, 'usersMark'>;
  readonly #clock: Pick<Timers, 'nowMs'>;
  #baseline: string | undefined;
  /** The number of raft entries that changed no key, at the last answer. */
  #nonKeyEntries: number | null = null;
  #queriedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * `baseline` is the snapshot's fingerprint of users and roles. If the snapshot has none, the
   * first response is the baseline.
   */
  constructor(
    endpoint: Pick<EtcdEndpoint, 'usersMark'>,
    baseline: string | undefined,
    clock: Pick<Timers, 'nowMs'>,
  ) {
    this.#endpoint = endpoint;
    this.#baseline = baseline;
    this.#clock = clock;
  }

  async check(
    { raftAppliedIndex, revision }: Pick<MemberStatus, 'raftAppliedIndex' | 'revision'>,
    { isUrgent, ...options }: CallOptions & { readonly isUrgent: boolean },
  ): Promise<'same' | 'changed' | 'unknown'> {
    if (raftAppliedIndex - revision === this.#nonKeyEntries) return 'same';
    if (!isUrgent && this.#clock.nowMs() - this.#queriedAtMs < queryIntervalMs) return 'unknown';
    // The first query is always needed, and does not delay the next one.
    const isFirst = this.#nonKeyEntries === null;
    const current = await this.#endpoint.usersMark(options).catch(() => undefined);
    if (!isFirst || current === undefined) this.#queriedAtMs = this.#clock.nowMs();
    if (current === undefined) return 'unknown';
    if (current !== null && current !== (this.#baseline ?? current)) return 'changed';
    this.#baseline ??= current ?? undefined;
    // The query itself added such an entry, except on etcd 3.4, which does not support it.
    this.#nonKeyEntries = raftAppliedIndex - revision + (current === null ? 0 : 1);
    return 'same';
  }
}
