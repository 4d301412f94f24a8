import type { FollowedChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { CompactedError, EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import type { DigestReader } from '../digests/digest-reader.ts';
import type { StoreView } from '../open-snapshots.ts';
import { ChangeFollower } from './change-follower.ts';
import {
  ChangeLogDivergedError,
  ChangeLogEndedError,
  ChangeLogSupersededError,
  changeLogEndReason,
  missingSegmentError,
} from './change-log-end.ts';
import type { ChangeSpool } from './change-spool.ts';
import { CoverageWatch } from './coverage-watch.ts';
import type { LogSource } from './log-source.ts';
import { findLogStart, type LogStart } from './log-start.ts';
import { LogVerifier, type VerifierDeps } from './log-verifier.ts';
import type { RecordQueue } from './record-queue.ts';
import { watchChangeLog } from './watch-change-log.ts';

const retryMs = 2_000;
/** A busy etcd gets this long to answer again before snapshots stand in for the change log. */
const briefOutageMs = 30_000;
/** Snapshots also stand in for a change log that has not started after this time. */
const maxStartMs = 60_000;
const lastComparisonMs = 20_000;

export interface ChangeLogDeps extends Pick<VerifierDeps, 'arbiter'> {
  readonly snapshotId: string;
  readonly endpoint: LogSource;
  /** Set while the snapshot is not in the backup store yet. */
  readonly start?: LogStart;
  readonly clock: Clock;
  readonly delayMs: number;
  readonly spool: ChangeSpool;
  readonly records: RecordQueue;
  readonly reader: DigestReader;
  readonly open: () => Promise<StoreView>;
  /** Called if etcd's history differs from this change log, as it does after a rollback. */
  readonly onAbandoned: () => void;
  readonly onProblem: (message: string) => void;
}

export type LogState = Omit<FollowedChanges, 'snapshotId' | 'waits'>;

interface LogSession {
  readonly log: LogStart;
  readonly follower: ChangeFollower;
  readonly verifier: LogVerifier;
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
  readonly #deps: ChangeLogDeps;
  readonly #stopController = new AbortController();
  #running: Promise<unknown> | null = null;
  #session: LogSession | null = null;
  /** The last revision before a gap that a listing has shown. */
  #gapAfter: number | null = null;
  /** The first and the latest of a series of failures, and the revision at which it is stuck. */
  #outage = { sinceMs: -Infinity, lastMs: -Infinity, revision: 0 };

  constructor(deps: ChangeLogDeps) {
    this.#deps = deps;
    this.snapshotId = deps.snapshotId;
  }

  /** Follows etcd until `stop`, or until the change log cannot be continued. */
  run(): void {
    // Both reject only when they are stopped.
    this.#reportLateStart().catch(() => undefined);
    const running = this.#deps.reader.keepReadingDuring(() => this.#run(this.stopSignal));
    this.#running = running.catch(() => undefined);
  }

  /** True between `run` and `stop`. */
  get isFollowing(): boolean {
    return this.#running !== null && !this.#stopController.signal.aborted;
  }

  /** Null until the backup store has been read. */
  get lineage(): string | null {
    return this.#session?.log.start.lineage ?? null;
  }

  /** True if users or roles have changed, so that only a new snapshot completes the backup. */
  get lacksUsers(): boolean {
    return this.state?.usersChanged === true || this.#session?.log.users.haveChanged === true;
  }

  /** True while a revert of etcd is ruled out. It can turn false again when the watch ends. */
  get isEtcdHistory(): boolean {
    return this.#session?.follower.followsEtcdHistory === true;
  }

  get endpoint(): LogSource {
    return this.#deps.endpoint;
  }

  /** Aborts at `stop`. */
  get stopSignal(): AbortSignal {
    return this.#stopController.signal;
  }

  /** Resolves once the last segment is in the spool. */
  async stop(): Promise<void> {
    this.#stopController.abort();
    await this.#running;
  }

  /** Reads up to the revision that the local etcd has now, which needs no quorum. */
  async catchUp(signal: AbortSignal): Promise<void> {
    this.#session ??= await this.#openSession(signal);
    try {
      await this.#session.follower.catchUp(signal);
    } catch (error) {
      await this.#recordGap(error, signal);
      throw error;
    }
  }

  async closeSegment(signal: AbortSignal): Promise<void> {
    await this.#session?.follower.closeSegment(signal);
  }

  /** S24: ends this change log, because no revision after this one can be restored. */
  endAtGap(revision: number): void {
    this.#gapAfter = revision;
    this.#deps.spool.lost.add(this.snapshotId);
    this.#update({ ended: missingSegmentError(revision).message, restorableUpTo: revision });
  }

  /** S35: ends this change log, because the backup store also has another history after it. */
  endAtFork(): void {
    this.#deps.onAbandoned();
    this.#update({ ended: 'the backup store has two different histories' });
  }

  /**
   * Verifies the stored changes if there is time, so that a restore need not ask about them, and
   * records that nothing follows them. Throws `ChangeLogEndedError` if they are not usable.
   */
  async finish(signal: AbortSignal): Promise<void> {
    const link = linkedTo(signal);
    try {
      const limit = deadline(lastComparisonMs, link.signal, this.#deps.clock);
      await this.#session?.follower.ruleOutRevert(limit).catch((error: unknown) => {
        if (error instanceof ChangeLogEndedError) throw error;
      });
      await this.#session?.coverage.finish(signal);
    } finally {
      if (this.#deps.records.hasWarning) await this.#deps.records.flush(signal);
      link.abort(undefined);
      link.release();
    }
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, spool, records, onProblem, onAbandoned } = this.#deps;
    for (;;) {
      try {
        this.#session ??= await this.#openSession(signal);
        await this.#session.follower.follow(signal);
        await spool.emptied(this.snapshotId, { signal });
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof ChangeLogDivergedError) {
          onAbandoned();
          await records.flush(signal);
        }
        if (error instanceof ChangeLogSupersededError) return this.#update({ isSuperseded: true });
        await this.#recordGap(error, signal);
        const ended = changeLogEndReason(error);
        if (ended !== null) return this.#update({ ended, ...this.#restoreLimitOf(error) });
        this.#noteStuck(error);
        onProblem(`Continuous backup is interrupted and will be retried: ${textOf(error)}`);
        await pause(retryMs, clock, signal);
      }
    }
  }

  /** S30: a watch has no deadline, and a proxy may never pass on its first response. */
  async #reportLateStart(): Promise<void> {
    await pause(maxStartMs, this.#deps.clock, this.stopSignal);
    if (this.state === null) this.#update({ isStuck: true });
  }

  #noteStuck(error: unknown): void {
    const nowMs = this.#deps.clock.nowMs();
    const { isStuck, revision = 0 } = this.state ?? {};
    // S30: a watch that starts, but breaks before it delivers anything, does not end the outage.
    const hasWorked =
      revision > this.#outage.revision || nowMs - this.#outage.lastMs >= briefOutageMs;
    const sinceMs = !isStuck && hasWorked ? nowMs : this.#outage.sinceMs;
    this.#outage = { sinceMs, lastMs: nowMs, revision };
    const isOutage = error instanceof EtcdError && ['deadline', 'unavailable'].includes(error.code);
    const isBriefOutage = isOutage && nowMs - sinceMs < briefOutageMs;
    this.#update({ isStuck: true, ...(isBriefOutage && { isBriefOutage }) });
  }

  #restoreLimitOf(error: unknown): Pick<LogState, 'restorableUpTo'> {
    if (this.#deps.spool.lost.has(this.snapshotId))
      return { restorableUpTo: this.#gapAfter ?? this.storedRevision };
    const restorableUpTo = error instanceof ChangeLogEndedError ? error.restorableUpTo : undefined;
    return restorableUpTo === undefined ? {} : { restorableUpTo };
  }

  async #recordGap(error: unknown, signal: AbortSignal): Promise<void> {
    if (!(error instanceof CompactedError) || this.#session === null) return;
    const { records, clock } = this.#deps;
    const { log, follower } = this.#session;
    const [{ point }, upTo] = [follower.end, error.oldestRevision - 1];
    if (upTo <= point.revision) return;
    records.add(log.start, { ...point, kind: 'gap', upTo, atMs: clock.wallTime().getTime() });
    await records.flush(signal);
  }

  async #openSession(signal: AbortSignal): Promise<LogSession> {
    const { snapshotId, endpoint, clock, delayMs, spool, records, open } = this.#deps;
    await spool.prepare();
    const view = await open();
    const log =
      this.#deps.start ?? (await findLogStart(view, snapshotId, { files: spool.files, signal }));
    this.storedRevision = Math.max(this.storedRevision, log.end.point.revision);
    let { storedBytes, unpackedBytes } = log;
    const storedRevision = () => (spool.isHeld(snapshotId) ? null : this.storedRevision);
    const { catalogue, keys } = view;
    const watched = { catalogue, keys, snapshotId, storedRevision, listedMs: clock.nowMs() };
    const verifier = new LogVerifier(this.#deps, log);
    const follower: ChangeFollower = new ChangeFollower(
      {
        endpoint,
        clock,
        delayMs,
        spool,
        verifier,
        watchForEnd: (watchSignal) =>
          Promise.race([
            coverage.watch(watchSignal),
            watchChangeLog(watched, { clock, signal: watchSignal }),
          ]),
        onProgress: (revision, sizeBytes, textBytes) => {
          storedBytes += sizeBytes;
          unpackedBytes += textBytes;
          const sizes = { storedBytes, unpackedBytes };
          this.#update({ revision, ...sizes, ...(log.users.haveChanged && usersChanged) });
        },
      },
      log,
    );
    const onUsersChanged = () => this.#update(usersChanged);
    const deps = { endpoint, clock, delayMs, log, follower, records, onUsersChanged };
    const coverage = new CoverageWatch(deps);
    return { log, follower, verifier, coverage };
  }

  #update(patch: Partial<LogState>): void {
    const {
      isStuck: _,
      isBriefOutage: __,
      verifiedRevision: ___,
      ...previous
    } = this.state ?? { revision: 0 };
    // S35: a restore knows of a comparison only once its record is in the backup store.
    const isUnrecorded = this.#deps.records.awaitVerified(this.snapshotId, () =>
      this.#update(patch),
    );
    const verifiedRevision = isUnrecorded
      ? null
      : (this.#session?.verifier.verifiedRevision ?? null);
    this.state = { ...previous, ...patch, ...(verifiedRevision !== null && { verifiedRevision }) };
    this.onChange();
  }
}

const usersChanged = { usersChanged: true } as const;
