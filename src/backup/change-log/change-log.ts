import type { FollowedChanges } from '../../../machines/backup/snapshot-facts.ts';
import type { Clock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import { textOf } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { CompactedFault } from '../../etcd/client/etcd-fault.ts';
import type { StoreView } from '../snapshots/open-snapshots.ts';
import { ChainAbandoned, ChainEnd, ChainSuperseded, whyEnded } from './chain-end.ts';
import { ChangeFollower } from './change-follower.ts';
import type { ChangeSpool } from './change-spool.ts';
import { CoverageWatch } from './coverage-watch.ts';
import { findLogStart, type LogStart } from './log-start.ts';
import type { RecordQueue } from './record-queue.ts';
import { watchChain } from './watch-chain.ts';

const retryMs = 2_000;

export interface ChangeLogParts {
  readonly snapshotId: string;
  readonly endpoint: EtcdEndpoint;
  /** Given while the snapshot is not in the backup store yet. */
  readonly start?: LogStart;
  readonly clock: Clock;
  readonly delayMs: number;
  readonly spool: ChangeSpool;
  readonly records: RecordQueue;
  readonly open: () => Promise<StoreView>;
  readonly onAbandoned: () => void;
  readonly onProblem: (sentence: string) => void;
}

export type LogState = Omit<FollowedChanges, 'snapshotId' | 'waits'>;

interface Begun {
  readonly log: LogStart;
  readonly follower: ChangeFollower;
  readonly coverage: CoverageWatch;
}

/** This node's work on the change log of one snapshot. */
export class ChangeLog {
  readonly snapshotId: string;
  /** Null until the watch has started or failed. */
  state: LogState | null = null;
  onChange: () => void = () => undefined;
  /** The last revision of this change log that is known to be in the backup store. */
  storedRevision = 0;
  readonly #parts: ChangeLogParts;
  readonly #ending = new AbortController();
  #running: Promise<unknown> | null = null;
  #begun: Begun | null = null;

  constructor(parts: ChangeLogParts) {
    this.#parts = parts;
    this.snapshotId = parts.snapshotId;
  }

  /** Follows etcd until `stop`, or until the change log cannot be continued. */
  run(): void {
    // It rejects only when it is stopped.
    this.#running = this.#run(this.#ending.signal).catch(() => undefined);
  }

  /** True between `run` and `stop`. */
  get isFollowing(): boolean {
    return this.#running !== null && !this.#ending.signal.aborted;
  }

  /** Resolves once the last segment is in the spool. */
  async stop(): Promise<void> {
    this.#ending.abort();
    await this.#running;
  }

  /** Reads up to the revision that the local etcd has now, which needs no quorum. */
  async catchUp(signal: AbortSignal): Promise<void> {
    this.#begun ??= await this.#begin(signal);
    try {
      await this.#begun.follower.catchUp(signal);
    } catch (problem) {
      await this.#recordGap(problem, signal);
      throw problem;
    }
  }

  async recordIdle(signal: AbortSignal): Promise<void> {
    await this.#begun?.coverage.finish(signal);
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, spool, onProblem, onAbandoned } = this.#parts;
    for (;;) {
      try {
        this.#begun ??= await this.#begin(signal);
        await this.#begun.follower.follow(signal);
        await spool.emptied(this.snapshotId, { signal });
      } catch (problem) {
        signal.throwIfAborted();
        if (problem instanceof ChainAbandoned) onAbandoned();
        if (problem instanceof ChainSuperseded) return this.#update({ isSuperseded: true });
        await this.#recordGap(problem, signal);
        const ended = whyEnded(problem);
        if (ended !== null) return this.#update({ ended, ...this.#lossOf(problem) });
        this.#update({ isStuck: true });
        onProblem(`Continuous backup is interrupted and will be retried: ${textOf(problem)}`);
        await pause(retryMs, clock, signal);
      }
    }
  }

  #lossOf(problem: unknown): Pick<LogState, 'restorableUpTo'> {
    if (this.#parts.spool.lost.has(this.snapshotId)) return { restorableUpTo: this.storedRevision };
    const restorableUpTo = problem instanceof ChainEnd ? problem.restorableUpTo : undefined;
    return restorableUpTo === undefined ? {} : { restorableUpTo };
  }

  async #recordGap(problem: unknown, signal: AbortSignal): Promise<void> {
    if (!(problem instanceof CompactedFault) || this.#begun === null) return;
    const { records, clock } = this.#parts;
    const { log, follower } = this.#begun;
    const [{ point }, upTo] = [follower.end, problem.oldestRevision - 1];
    // In this case only the last segment was compacted. It was needed only for comparison.
    if (upTo <= point.revision) return;
    records.add(log.start, { ...point, kind: 'gap', upTo, atMs: clock.wallTime().getTime() });
    await records.flush(signal);
  }

  async #begin(signal: AbortSignal): Promise<Begun> {
    const { snapshotId, endpoint, clock, delayMs, spool, records, open } = this.#parts;
    await spool.prepare();
    const view = await open();
    const log =
      this.#parts.start ?? (await findLogStart(view, snapshotId, { files: spool.files, signal }));
    this.storedRevision = Math.max(this.storedRevision, log.anchor.after.revision);
    let { storedBytes } = log;
    const storedRevision = () => (spool.isHeld(snapshotId) ? null : this.storedRevision);
    const { catalogue, keys } = view;
    const watched = { catalogue, keys, snapshotId, storedRevision, listedMs: clock.nowMs() };
    const follower: ChangeFollower = new ChangeFollower(
      {
        endpoint,
        clock,
        delayMs,
        spool,
        watchForEnd: (until) =>
          Promise.race([coverage.watch(until), watchChain(watched, { clock, signal: until })]),
        onProgress: (revision, sizeBytes) => {
          storedBytes += sizeBytes;
          this.#update({ revision, storedBytes, ...(log.users.haveChanged && usersChanged) });
        },
      },
      log,
    );
    const onUsersChanged = () => this.#update(usersChanged);
    const parts = { endpoint, clock, delayMs, log, follower, records, onUsersChanged };
    const coverage = new CoverageWatch(parts);
    return { log, follower, coverage };
  }

  #update(news: Partial<LogState>): void {
    const { isStuck: _, ...known } = this.state ?? { revision: 0 };
    this.state = { ...known, ...news };
    this.onChange();
  }
}

const usersChanged = { usersChanged: true } as const;
