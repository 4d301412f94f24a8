import type { MemberStatus } from '../../../machines/facts.ts';
import type { Timers } from '../../clock/clock.ts';
import type { CallOptions, EtcdEndpoint } from '../../etcd/client/endpoint.ts';

const askEveryMs = 5_000;

/**
 * Detects changes of users and roles, which no watch reports. Asking etcd costs a raft entry, so it
 * is asked only when the raft log has grown by more than the changes of keys.
 */
export class UsersWatch {
  readonly #endpoint: Pick<EtcdEndpoint, 'usersMark'>;
  readonly #clock: Pick<Timers, 'nowMs'>;
  #mark: string | undefined;
  /** The number of raft entries that changed no key, at the last answer. */
  #otherEntries: number | null = null;
  #askedMs = Number.NEGATIVE_INFINITY;

  /**
   * `mark` comes from the snapshot. If the snapshot has none, the first response is the baseline.
   */
  constructor(
    endpoint: Pick<EtcdEndpoint, 'usersMark'>,
    mark: string | undefined,
    clock: Pick<Timers, 'nowMs'>,
  ) {
    this.#endpoint = endpoint;
    this.#mark = mark;
    this.#clock = clock;
  }

  async check(
    { raftAppliedIndex, revision }: Pick<MemberStatus, 'raftAppliedIndex' | 'revision'>,
    { isUrgent, ...options }: CallOptions & { readonly isUrgent: boolean },
  ): Promise<'same' | 'changed' | 'unknown'> {
    if (raftAppliedIndex - revision === this.#otherEntries) return 'same';
    if (!isUrgent && this.#clock.nowMs() - this.#askedMs < askEveryMs) return 'unknown';
    // The first query is always needed, and does not delay the next one.
    const isFirst = this.#otherEntries === null;
    const now = await this.#endpoint.usersMark(options).catch(() => undefined);
    if (!isFirst || now === undefined) this.#askedMs = this.#clock.nowMs();
    if (now === undefined) return 'unknown';
    if (now !== null && now !== (this.#mark ?? now)) return 'changed';
    this.#mark ??= now ?? undefined;
    // The query itself added such an entry, except on etcd 3.4, which does not support it.
    this.#otherEntries = raftAppliedIndex - revision + (now === null ? 0 : 1);
    return 'same';
  }
}
