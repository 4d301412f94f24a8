import type { ChainPoint } from '../../../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../../../machines/backup/coverage-records.ts';
import type { CallOptions } from '../../../adapters/etcd/client/endpoint.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { pollUntilAborted } from '../../../base/clock/polling.ts';
import type { ChangeFollower } from './change-follower.ts';
import type { LogSource } from './log-source.ts';
import type { LogStart } from './log-start.ts';
import type { RecordQueue } from './record-queue.ts';
import { UsersWatch } from './watch-users.ts';

/** Half the accuracy that `CommitTimes` promises. */
const readEveryMs = 500;
const retryMs = 5_000;
const maxIdleRecordIntervalMs = 60_000;
/** The pause between two idle records, as a share of the time since the last write. */
const idleIntervalFraction = 0.1;
/** A stop must not wait long for a quorum that may be gone. */
const finalReadTimeoutMs = 1_000;

interface CoverageDeps {
  readonly endpoint: Pick<LogSource, 'linearizableRead' | 'status' | 'usersMark'>;
  readonly clock: Clock;
  readonly delayMs: number;
  readonly log: Pick<LogStart, 'start' | 'usersMark' | 'users'>;
  readonly follower: Pick<ChangeFollower, 'end' | 'noteRead' | 'isStoredUpTo'>;
  readonly records: Pick<RecordQueue, 'add' | 'flush' | 'startFlush' | 'hasWarning'>;
  readonly onUsersChanged: () => void;
}

/**
 * Reads etcd's revision alongside the watch, and records what segments cannot show: idle periods,
 * and changes of users or roles.
 */
export class CoverageWatch {
  readonly #deps: CoverageDeps;
  /** Null once users or roles have changed. */
  #users: UsersWatch | null;
  /** The last point at which users and roles were known to be unchanged. */
  #usersSameAt: ChainPoint;
  /** The end of the change log at the last segment or idle record, and its monotonic time. */
  #covered: { readonly revision: number; readonly atMs: number };

  constructor(deps: CoverageDeps) {
    const { endpoint, log, clock, follower } = deps;
    this.#deps = deps;
    this.#users = log.users.haveChanged ? null : new UsersWatch(endpoint, log.usersMark, clock);
    this.#usersSameAt = log.users.sameAt;
    this.#covered = { revision: follower.end.point.revision, atMs: Number.NEGATIVE_INFINITY };
  }

  /** Throws if the follower finds that the change log cannot be continued. */
  watch(signal: AbortSignal): Promise<never> {
    const { clock, records } = this.#deps;
    let retryAtMs = Number.NEGATIVE_INFINITY;
    const check = async () => {
      const isDue = this.#isIdleRecordDue();
      const isRecorded = await this.#check(isDue, { signal });
      const isRetry = records.hasWarning && clock.nowMs() >= retryAtMs;
      if (isRetry) retryAtMs = clock.nowMs() + retryMs;
      // A slow backup store must not delay the next read.
      if (isRecorded || isRetry) records.startFlush(signal);
      return readEveryMs;
    };
    return pollUntilAborted(check, clock, signal);
  }

  /** Writes a last idle record, if there is quorum and every revision is stored. */
  async finish(signal: AbortSignal): Promise<void> {
    await this.#check(true, { signal, timeoutMs: finalReadTimeoutMs });
    await this.#deps.records.flush(signal);
  }

  #isIdleRecordDue(): boolean {
    const { clock, delayMs, follower } = this.#deps;
    const { point, seenMs } = follower.end;
    const nowMs = clock.nowMs();
    if (point.revision !== this.#covered.revision) {
      this.#covered = { revision: point.revision, atMs: nowMs };
    }
    const backoffMs = Math.min(
      maxIdleRecordIntervalMs,
      idleIntervalFraction * (this.#wallMs() - seenMs),
    );
    return nowMs - this.#covered.atMs >= Math.max(delayMs, backoffMs);
  }

  /** Returns true if it has queued an idle record. */
  async #check(isIdleRecordDue: boolean, options: CallOptions & { signal: AbortSignal }) {
    const { endpoint, follower, clock } = this.#deps;
    const [atMs, { point }] = [this.#wallMs(), follower.end];
    const status = await endpoint
      .linearizableRead(options)
      .then(() => endpoint.status(options))
      .catch(() => null);
    if (status === null) return false;
    await follower.noteRead({ revision: status.revision, atMs }, options.signal);
    const isIdle =
      isIdleRecordDue && status.revision === point.revision && follower.isStoredUpTo(point);
    const users = await this.#users?.check(status, { ...options, isUrgent: isIdle });
    options.signal.throwIfAborted();
    if (users === 'same') this.#usersSameAt = point;
    if (users === 'changed') this.#recordUsersChanged();
    if (!isIdle) return false;
    this.#covered = { revision: point.revision, atMs: clock.nowMs() };
    this.#record({ ...point, kind: 'idle', atMs });
    return true;
  }

  #recordUsersChanged(): void {
    this.#users = null;
    this.#record({ ...this.#usersSameAt, kind: 'users', atMs: this.#wallMs() });
    this.#deps.onUsersChanged();
  }

  #record(record: CoverageRecord): void {
    this.#deps.records.add(this.#deps.log.start, record);
  }

  #wallMs(): number {
    return this.#deps.clock.wallTime().getTime();
  }
}
