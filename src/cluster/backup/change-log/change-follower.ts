import { setMaxListeners } from 'node:events';
import type { ChainPoint, StoredEvent } from '../../../../machines/backup/change-log-segments.ts';
import { CompactedError, EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { WatchedEvent, WatchResponse } from '../../../adapters/etcd/client/watch-messages.ts';
import { flushKey } from '../../../adapters/etcd/e2d-keys/keys.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { anySignal } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import { ChangeLogDivergedError, ChangeLogEndedError } from './change-log-end.ts';
import type { ChangeSpool } from './change-spool.ts';
import { clockStepDetector } from './clock-steps.ts';
import { CommitTimes, type RevisionRead } from './commit-times.ts';
import { LeaseTimes } from './lease-times.ts';
import type { LogSource } from './log-source.ts';
import type { LogStart } from './log-start.ts';
import type { LogVerifier } from './log-verifier.ts';
import { losesDeletions, requireUncompacted } from './lost-deletions.ts';
import type { OpenFile } from './segment-files.ts';
import { RunningHash } from './segments/running-hash.ts';

/** The uncompressed size at which a segment is closed immediately. */
const maxSegmentBytes = 8 * 1024 * 1024;
/** How long the last segment before a stop waits for its digests. */
const comparisonGraceMs = 1_000;
/** A segment that is overdue by this long gets no revisions that may lack deletions. */
const overdueMs = 30_000;
const flushKeyBytes = Buffer.from(flushKey);

export interface FollowerDeps {
  readonly endpoint: LogSource;
  readonly clock: Clock;
  readonly spool: ChangeSpool;
  readonly verifier: LogVerifier;
  /**
   * Throws `ChangeLogEndedError` when the change log ends for a reason that an etcd watch cannot
   * detect.
   */
  readonly watchForEnd: (signal: AbortSignal) => Promise<never>;
  readonly delayMs: number;
  /**
   * Called when a watch starts, when it is verified, and when a segment is ready for upload.
   * Receives the last revision of all completed segments, and the stored and unpacked size of the
   * new segment.
   */
  readonly onProgress: (revision: number, sizeBytes: number, unpackedBytes: number) => void;
}

type FollowedLog = Pick<LogStart, 'start' | 'key' | 'seenMs' | 'coveredMs'>;

/** Watches all changes in etcd and writes them to segments. */
export class ChangeFollower {
  readonly #deps: FollowerDeps;
  readonly #log: FollowedLog;
  readonly #times: CommitTimes;
  readonly #leases: LeaseTimes;
  readonly #hasClockStepped: () => boolean;
  #seenMs: number;
  #hash: RunningHash;
  #open: OpenFile | null = null;
  #dueAtMs = 0;
  /** True if the segment must be closed as soon as its last revision is complete. */
  #isCloseDue = false;
  /** True while more events of the last revision may come. */
  #isPartial = false;
  /** The last revision for which an event has arrived. */
  #lastRevision = 0;
  /** The newest revision in any watch response header. Events up to it are arriving late. */
  #newestHeaderRevision = 0;
  /** True if this etcd version can omit deletions from a watch. See `losesDeletions`. */
  #losesDeletions = false;
  /** The first revision that may lack deletions, until that has been ruled out. */
  #uncheckedRevision: number | null = null;
  #isWatching = false;
  /** Serializes operations on the segment. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(deps: FollowerDeps, log: FollowedLog) {
    this.#deps = deps;
    this.#log = log;
    this.#seenMs = log.seenMs;
    this.#hash = this.#hashAtEnd();
    this.#times = new CommitTimes({ revision: this.#hash.revision, atMs: log.coveredMs });
    this.#hasClockStepped = clockStepDetector(deps.clock);
    this.#leases = new LeaseTimes(deps.endpoint);
  }

  /** The end of the last complete segment, and when its last revision was seen. */
  get end(): { readonly point: ChainPoint; readonly seenMs: number } {
    return { point: this.#deps.verifier.end.point, seenMs: this.#seenMs };
  }

  /** S35: a comparison holds only while its watch runs, because a revert would break that watch. */
  get followsEtcdHistory(): boolean {
    const { verifier } = this.#deps;
    return this.#isWatching ? verifier.isEtcdHistory : verifier.isRevertRuledOut;
  }

  /**
   * Checks that this point is the end of the log, and that the backup store has everything up to
   * it.
   */
  isStoredUpTo({ revision }: ChainPoint): boolean {
    const { verifier, spool } = this.#deps;
    const isEnd = verifier.isEtcdHistory && revision === this.end.point.revision;
    return isEnd && spool.isStored(this.#log.start.snapshotId);
  }

  /**
   * Records a linearizable read of etcd's revision. Throws if the change log cannot be continued.
   */
  async noteRead(read: RevisionRead, signal: AbortSignal): Promise<void> {
    const isStalled = this.#times.newest > this.#lastRevision;
    if (read.revision >= this.end.point.revision) this.#times.note(read);
    this.#requireNoLostSegment();
    // If all events of the newest revision were dropped, the watch sends nothing at all.
    if (!isStalled || !this.#losesDeletions) return;
    await requireUncompacted(this.#deps.endpoint, this.#lastRevision + 1, signal).catch((error) => {
      if (error instanceof CompactedError) throw error;
    });
  }

  /**
   * Follows etcd until the spool is full, or throws on failure. It can be called again, unless
   * `changeLogEndReason` recognizes the error.
   */
  async follow(signal: AbortSignal): Promise<void> {
    // A lagging member would otherwise appear to have been rolled back.
    await this.#deps.endpoint.linearizableRead({ signal, isPatient: true });
    return this.#followUpTo(Number.POSITIVE_INFINITY, signal);
  }

  /** Follows up to the member's current revision, which needs no quorum. Throws like `follow`. */
  async catchUp(signal: AbortSignal): Promise<void> {
    const { revision } = await this.#deps.endpoint.status({ signal });
    if (revision > this.end.point.revision) await this.#followUpTo(revision, signal);
  }

  /** Compares etcd with the log without a watch, if a revert is possible. Throws like `follow`. */
  async ruleOutRevert(signal: AbortSignal): Promise<void> {
    const { verifier, endpoint } = this.#deps;
    if (verifier.isRevertRuledOut) return;
    // A lagging member has nothing to add, and would appear to have been rolled back.
    if ((await endpoint.status({ signal })).revision < this.end.point.revision) return;
    verifier.reset();
    verifier.conclude(await verifier.compare(signal), signal);
  }

  #hashAtEnd(): RunningHash {
    const { point, hash } = this.#deps.verifier.end;
    return new RunningHash({ revision: point.revision, digest: hash });
  }

  async #followUpTo(revision: number, signal: AbortSignal): Promise<void> {
    this.#hash = this.#hashAtEnd();
    this.#lastRevision = this.#hash.revision;
    this.#uncheckedRevision = null;
    this.#deps.verifier.reset();
    const { version } = await this.#deps.endpoint.status({ signal, isPatient: true });
    this.#losesDeletions = losesDeletions(version);
    // Some leases may have been recorded only in a segment that was discarded.
    this.#leases.forget();
    const controller = new AbortController();
    const watchSignal = anySignal([signal, controller.signal]);
    // Each segment has a timer that listens to this signal, even if the segment fills up early.
    setMaxListeners(0, watchSignal);
    const abort = (error: unknown) => controller.abort(error);
    this.#deps.watchForEnd(watchSignal).catch(abort);
    try {
      await this.#watch(revision, watchSignal, abort);
    } catch (error) {
      controller.signal.throwIfAborted();
      if (error instanceof CompactedError) this.#deps.verifier.cancelRead();
      else if (error instanceof EtcdError && !signal.aborted)
        this.#deps.verifier.noteBrokenConnection();
      throw error;
    } finally {
      controller.abort();
      await this.#serialize(() => this.#closeOrDiscardSegment());
    }
  }

  async #watch(upTo: number, signal: AbortSignal, abort: (error: unknown) => void): Promise<void> {
    const { endpoint, spool, clock } = this.#deps;
    const responses = await endpoint.watch({ from: this.#lastRevision + 1, signal });
    let verifying: Promise<void> | undefined;
    this.#isWatching = true;
    try {
      for await (const response of responses) {
        if (verifying === undefined && response.revision < this.end.point.revision)
          await this.#deps.verifier.confirmLowerRevision(signal);
        if (verifying === undefined) this.#onWatchStarted(response);
        verifying ??= this.#verify(upTo, signal).catch(abort);
        await this.#serialize(() => this.#handleResponse(response, signal, abort));
        if (spool.isFull || (this.#lastRevision >= upTo && !this.#isPartial)) break;
      }
    } finally {
      this.#isWatching = false;
    }
    await Promise.race([verifying, pause(comparisonGraceMs, clock, signal)]);
    signal.throwIfAborted();
  }

  /** S35: runs alongside the watch, so that writes reach the backup during the read. */
  async #verify(upTo: number, signal: AbortSignal): Promise<void> {
    const { endpoint, verifier, onProgress } = this.#deps;
    const result = await verifier.compare(signal);
    await this.#serialize(async () => {
      signal.throwIfAborted();
      // The same compaction may have cost changes, and that must be recorded as a gap.
      if (result.verdict === 'unknown' && this.#losesDeletions)
        await requireUncompacted(endpoint, this.end.point.revision + 1, signal);
      verifier.conclude(result, signal);
    });
    // A log without digests may only be completed: at a stop, or up to the next snapshot.
    if (result.verdict === 'undigested' && !Number.isFinite(upTo))
      throw new ChangeLogEndedError('it has no digest to compare with etcd');
    onProgress(this.end.point.revision, 0, 0);
  }

  /** S6: a stored change log must never be continued with a different history. */
  #onWatchStarted({ revision }: WatchResponse): void {
    const after = this.end.point;
    this.#newestHeaderRevision = revision;
    if (revision < after.revision) {
      const detail = `etcd is at revision ${revision}, but the backup store has ${after.revision}`;
      this.#deps.verifier.recordRevert();
      throw new ChangeLogDivergedError(`the cluster was reverted: ${detail}`);
    }
    this.#deps.onProgress(after.revision, 0, 0);
  }

  async #handleResponse(
    response: WatchResponse,
    signal: AbortSignal,
    abort: (error: unknown) => void,
  ): Promise<void> {
    if (response.events.length > 0 && !this.#isPartial) await this.#checkResponse(response, signal);
    if (response.events.length > 0 && !this.#isPartial) await this.#cutAtClockStep(signal);
    if (response.leasesAhead) this.#leases.expect(response.leasesAhead);
    for (const { revision, events } of byRevision(response.events)) {
      if (revision !== this.#lastRevision) this.#isPartial = false;
      if (revision !== this.#lastRevision && revision !== this.#lastRevision + 1) {
        throw new ChangeLogEndedError(
          `revision ${revision} came after ${this.#lastRevision}: changes were missed`,
        );
      }
      // One response of a backlog has up to 1,000 revisions, which can be more than a gigabyte.
      if (!this.#isPartial && this.#isSegmentFull) await this.#close(signal);
      this.#lastRevision = revision;
      this.#isPartial = true;
      this.#open ??= await this.#openSegment(signal, abort);
      await this.#write(this.#open, { revision, events }, signal);
      this.#isCloseDue ||= events.some(isFlushRequest);
    }
    this.#isPartial = response.isPartial;
    this.#newestHeaderRevision = Math.max(this.#newestHeaderRevision, response.revision);
    if (response.isPartial) return;
    this.#deps.verifier.commit();
    if (this.#isCloseDue || this.#isSegmentFull) await this.#close(signal);
  }

  get #isSegmentFull(): boolean {
    return (this.#open?.bytes ?? 0) >= maxSegmentBytes;
  }

  /**
   * Events that etcd sends as they happen are complete. Only those that it reads back from its
   * database can lack deletions. A backlog may be either, and is checked once, at its end.
   */
  async #checkResponse({ revision }: WatchResponse, signal: AbortSignal): Promise<void> {
    if (!this.#losesDeletions) return;
    const next = this.#lastRevision + 1;
    const isReadBack = revision > next || next <= this.#newestHeaderRevision;
    if (this.#uncheckedRevision === null && (isReadBack || next <= this.#times.newest)) {
      // S30: a failed check discards the open segment, which can hold a whole outage of the store.
      if (this.#deps.clock.nowMs() - this.#dueAtMs >= overdueMs) await this.#close(signal);
      this.#uncheckedRevision = next;
    }
    if (isReadBack || next >= this.#times.newest) await this.#ruleOutLostDeletions(signal);
  }

  /** S26: ends a segment on each side of a step, so that the planner sees it in their names. */
  async #cutAtClockStep(signal: AbortSignal): Promise<void> {
    if (!this.#hasClockStepped()) return;
    await this.#close(signal);
    this.#isCloseDue = true;
  }

  async #ruleOutLostDeletions(signal: AbortSignal): Promise<void> {
    if (this.#uncheckedRevision === null) return;
    await requireUncompacted(this.#deps.endpoint, this.#uncheckedRevision, signal);
    this.#uncheckedRevision = null;
  }

  #requireNoLostSegment(): void {
    if (!this.#deps.spool.lost.has(this.#log.start.snapshotId)) return;
    throw new ChangeLogEndedError('a segment was lost before it could be stored');
  }

  async #write(
    writer: OpenFile,
    { revision, events }: Changes,
    signal: AbortSignal,
  ): Promise<void> {
    const arrival = { toMs: this.#nowMs(), isLate: revision <= this.#newestHeaderRevision };
    const seen = this.#times.spanOf(revision, arrival);
    const leases = await this.#leases.firstSeenIn(events, signal);
    await writer.add({ revision, seen, leases, events });
    this.#deps.verifier.add(revision, events);
  }

  /** Starts a segment, which is closed after the delay. */
  async #openSegment(signal: AbortSignal, abort: (error: unknown) => void): Promise<OpenFile> {
    this.#requireNoLostSegment();
    const open = await this.#deps.spool.files.begin(this.#log.start, this.#hash);
    this.#dueAtMs = this.#deps.clock.nowMs() + this.#deps.delayMs;
    this.#closeLater(open, signal).catch(abort);
    return open;
  }

  /** While earlier segments are waiting for upload, this segment stays open until it is full. */
  async #closeLater(open: OpenFile, signal: AbortSignal): Promise<void> {
    const { clock, delayMs, spool } = this.#deps;
    await pause(delayMs, clock, signal);
    await spool.emptied(this.#log.start.snapshotId, { signal });
    await this.closeSegment(signal, open);
  }

  /** Closes the open segment as soon as its last revision is complete. */
  closeSegment(signal: AbortSignal, open = this.#open): Promise<void> {
    return this.#serialize(async () => {
      if (open === null || this.#open !== open) return;
      this.#isCloseDue = true;
      if (!this.#isPartial) await this.#close(signal);
    });
  }

  async #close(signal: AbortSignal): Promise<void> {
    if (this.#open === null || this.#deps.verifier.hasDiverged) return;
    await this.#ruleOutLostDeletions(signal);
    const writer = this.#open;
    const { spool, verifier, onProgress } = this.#deps;
    const { start, key } = this.#log;
    const closed = await verifier.closeSegment(this.#hash, (proof) => writer.close(proof));
    const { last, seenMs } = closed.name;
    [this.#open, this.#isCloseDue] = [null, false];
    this.#seenMs = seenMs;
    spool.put({ ...closed, start, key });
    onProgress(last, closed.sizeBytes, writer.bytes);
  }

  /**
   * Keeps the open segment, unless its last revision is incomplete. The next watch then fetches it
   * again.
   */
  async #closeOrDiscardSegment(): Promise<void> {
    const abortedSignal = AbortSignal.abort();
    // If the segment cannot be written now, the next watch also fetches it again.
    if (!this.#isPartial) await this.#close(abortedSignal).catch(() => undefined);
    await this.#open?.discard();
    [this.#open, this.#isCloseDue, this.#isPartial] = [null, false, false];
  }

  #serialize<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => undefined);
    return done;
  }

  #nowMs(): number {
    return this.#deps.clock.wallTime().getTime();
  }
}

interface Changes {
  readonly revision: number;
  readonly events: readonly StoredEvent[];
}

function isFlushRequest({ key }: StoredEvent): boolean {
  return key.length === flushKeyBytes.length && flushKeyBytes.equals(key);
}

function byRevision(events: readonly WatchedEvent[]): readonly Changes[] {
  const changes: { readonly revision: number; readonly events: StoredEvent[] }[] = [];
  for (const { revision, event } of events) {
    const latest = changes.at(-1);
    if (latest?.revision === revision) latest.events.push(event);
    else changes.push({ revision, events: [event] });
  }
  return changes;
}
