import { Observable } from 'rxjs';
import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import type { FollowedChanges, StoredChanges } from '../../../../machines/backup/snapshot-facts.ts';
import { parseSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import type { ChangesReport } from '../../../../machines/status-report.ts';
import type { ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import type { SnapshotConfig } from '../../../base/config/node-config.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import type { DigestReader } from '../digests/digest-reader.ts';
import type { StoreView } from '../open-snapshots.ts';
import { backfill } from './backfill.ts';
import { BackgroundCompaction } from './background-compaction.ts';
import { ChangeLog, type ChangeLogDeps } from './change-log.ts';
import { type ChangeLogGap, changeLogEndReason } from './change-log-end.ts';
import { ChangeSpool } from './change-spool.ts';
import { EarlyChangeLog } from './early-change-log.ts';
import { findLatestLogBase } from './find-log-to-continue.ts';
import type { LogSource } from './log-source.ts';
import { type StartedSnapshot, startOfEmptyLog } from './log-start.ts';
import { RecordQueue } from './record-queue.ts';
import type { SegmentFiles } from './segment-files.ts';
import type { WrittenSegment } from './segments/store-segment.ts';
import { StoreUsageMeter } from './store-usage-meter.ts';
import { requireUnbrokenLog } from './watch-change-log.ts';

/** Applies only if continuous backup is off, and then nothing is followed. */
const defaultDelayMs = 5_000;
const backfillTimeoutMs = 300_000;
const backfillRetryMs = 5_000;

interface ContinuousBackupDeps extends Pick<ChangeLogDeps, 'arbiter'> {
  readonly clock: Clock;
  readonly files: SegmentFiles;
  readonly reader: DigestReader;
  readonly config: Pick<SnapshotConfig, 'backupDelayMs' | 'isCompacting'>;
  /** Opens the backup store, or returns it if it is already open. */
  readonly open: () => Promise<StoreView>;
  readonly onProblem: (message: string) => void;
}

export type StoreUsageReport = Pick<ChangesReport, 'monthly'>;

interface KnownSnapshot {
  readonly id: string;
  readonly lineage: string;
}

/** Identifies the cluster when a node completes a change log that another node may have written. */
export interface LogOwner {
  readonly lineage: string;
  readonly endpoint: LogSource;
}

/**
 * Owns the watches and the spool of continuous backup. The backup chart decides when a change log
 * is followed, uploaded and completed.
 */
export class ContinuousBackup {
  readonly #deps: ContinuousBackupDeps;
  readonly #spool: ChangeSpool;
  readonly #records: RecordQueue;
  readonly #usage: StoreUsageMeter;
  /** The change log that is followed, or was followed last. */
  #log: ChangeLog | null = null;
  #early: EarlyChangeLog | null = null;
  /** Settles once the upload has released the spool, however it ended. */
  #uploading: Promise<unknown> = Promise.resolve();
  /** Settles once the last call of `storeLast` has ended. */
  #storingLast: Promise<unknown> = Promise.resolve();
  #newest: KnownSnapshot | null = null;
  #abandonedId: string | null = null;
  /** The followed snapshot when a listing last showed a fork with an unconfirmed branch. */
  #unconfirmedForkId: string | null = null;
  /** The snapshots that the previous change log may not reach. */
  readonly #unreached = new Set<string>();
  /** Settles once no backfill uses the spool. */
  #backfilling: Promise<unknown> = Promise.resolve();
  readonly #compactions = new WeakMap<ChangeLog, BackgroundCompaction>();

  constructor(deps: ContinuousBackupDeps) {
    this.#deps = deps;
    this.#spool = new ChangeSpool(deps.files);
    this.#usage = new StoreUsageMeter(deps.clock);
    this.#records = new RecordQueue({
      objects: async () => (await deps.open()).catalogue.store.objects,
      isHeld: (snapshotId) => this.#spool.isHeld(snapshotId),
      onStored: (sizeBytes) => this.#usage.note(sizeBytes),
    });
  }

  /**
   * Emits when the watch has started, and whenever more segments are ready for upload. It never
   * completes: if the change log cannot be continued, the last emission says why.
   */
  follow(request: Pick<ChangeLogDeps, 'snapshotId' | 'endpoint'>): Observable<FollowedChanges> {
    return new Observable((subscriber) => {
      const { snapshotId } = request;
      const previous = this.#log;
      const log = this.#early?.adopt(snapshotId) ?? this.#startLog(request);
      this.#log = log;
      const stopped = this.#stopPrevious(previous, snapshotId);
      let hasStarted = false;
      const emit = () => {
        const { state } = log;
        if (state === null) return;
        const waits = this.#spool.waiting.length > 0;
        subscriber.next({ snapshotId, ...state, waits });
        if (hasStarted || state.isStuck || state.isSuperseded || state.ended) return;
        // S35: a reverted etcd would fill the gap with another history.
        if (!log.isEtcdHistory) return;
        hasStarted = true;
        this.#backfilling = Promise.all([this.#backfilling, stopped])
          .then(() => this.#backfill(log))
          // It rejects only when the change log is stopped.
          .catch(() => undefined);
      };
      log.onChange = emit;
      // The last segment of the previous change log needs an upload, too.
      void stopped.then(emit);
      return () => void log.stop();
    });
  }

  /** No closure in `follow` may use `previous`, or every earlier log's digests stay in memory. */
  async #stopPrevious(previous: ChangeLog | null, snapshotId: string): Promise<void> {
    await previous?.stop();
    const reached = previous?.snapshotId === snapshotId ? undefined : previous?.state?.revision;
    const revision = parseSnapshotId(snapshotId)?.revision ?? 0;
    if ((reached ?? 0) < revision) this.#unreached.add(snapshotId);
  }

  /** S30: leaves no gap before a snapshot while etcd has the revisions. It stops with `log`. */
  async #backfill(log: ChangeLog): Promise<void> {
    const { snapshotId: followedId, endpoint, stopSignal } = log;
    const { clock, config, onProblem } = this.#deps;
    const delayMs = config.backupDelayMs ?? defaultDelayMs;
    const parts = { ...this.#deps, endpoint, delayMs, spool: this.#spool, records: this.#records };
    const running = { followedId, isEtcdHistory: () => log.isEtcdHistory };
    for (const snapshotId of this.#unreached) {
      for (;;) {
        // S35: etcd may have been reverted since the last attempt.
        while (!log.isEtcdHistory) await pause(backfillRetryMs, clock, stopSignal);
        stopSignal.throwIfAborted();
        const signal = deadline(backfillTimeoutMs, stopSignal, clock);
        const upload = () => this.store(signal);
        const isDone = await backfill(snapshotId, { ...parts, ...running, upload, signal }).catch(
          (error: unknown) => {
            // The running change log reports outages of etcd and the backup store.
            const isDamage = error instanceof E2dError && isBackupDamage(error.code);
            if (!isDamage) return changeLogEndReason(error) !== null;
            onProblem(`Cannot fill the gap before snapshot ${snapshotId}: ${textOf(error)}`);
            return true;
          },
        );
        if (isDone) break;
        await pause(backfillRetryMs, clock, stopSignal);
      }
      this.#unreached.delete(snapshotId);
    }
  }

  /**
   * Runs `save`, and starts watching etcd as soon as the snapshot's revision is known. Otherwise
   * etcd could compact later revisions during a long upload. The segments are held until `follow`.
   */
  async followDuring<T>(
    endpoint: LogSource,
    save: (onStarted: (snapshot: StartedSnapshot) => void) => Promise<T>,
  ): Promise<T> {
    let early: EarlyChangeLog | undefined;
    try {
      const saved = await save((snapshot) => {
        const { snapshotId } = snapshot.start;
        void this.#early?.discard();
        const start = startOfEmptyLog(snapshot, this.#deps.reader.runOf(endpoint)?.id);
        const log = this.#createLog({ snapshotId, endpoint, start });
        const deps = { clock: this.#deps.clock, spool: this.#spool, records: this.#records };
        early = new EarlyChangeLog(log, deps);
        this.#early = early;
      });
      early?.discardUnlessAdoptedSoon();
      return saved;
    } catch (error) {
      await early?.discard();
      throw error;
    }
  }

  /** Uploads all segments that are ready, in order. */
  store(signal: AbortSignal): Promise<StoredChanges | null> {
    const uploading = this.#uploading.then(() => this.#store(signal));
    this.#uploading = uploading.catch(() => undefined);
    return uploading;
  }

  /** Uploads what an outage has held back, including the segment that stayed open meanwhile. */
  async storeBacklog(signal: AbortSignal): Promise<void> {
    await this.store(signal);
    await this.#log?.closeSegment(signal);
    await this.store(signal);
  }

  /**
   * Stores everything that the local etcd has now, with or without quorum. With `owner`, it may be
   * any change log of that lineage, and the result is null if only a new snapshot would help.
   */
  storeLast(signal: AbortSignal, owner?: LogOwner): Promise<StoredChanges | null> {
    const storing = this.#deps.reader.keepReadingDuring(() =>
      this.#storeLast(this.#storingLast, signal, owner),
    );
    this.#storingLast = storing.catch(() => undefined);
    return storing;
  }

  /** Like `storeLast`, but a running watch continues. Returns the last stored revision, or null. */
  async storeNow(signal: AbortSignal, owner: LogOwner): Promise<number | null> {
    const snapshotId = this.followedId;
    if (snapshotId === null) {
      const stored = await this.storeLast(signal, owner);
      if (stored === null) return null;
      // S30: objects may have been deleted since this node opened the change log.
      await requireUnbrokenLog(await this.#deps.open(), stored, { signal });
      return stored.revision;
    }
    const log = this.#createLog({ snapshotId, endpoint: owner.endpoint });
    await log.catchUp(signal);
    await this.store(signal);
    await log.finish(signal);
    const isComplete = !log.lacksUsers && !this.#spool.lost.has(snapshotId);
    return isComplete ? Math.max(log.storedRevision, log.state?.revision ?? 0) : null;
  }

  /** Notes a snapshot that was just taken from the cluster, and from which a log can start. */
  noteSnapshot(snapshot: KnownSnapshot): void {
    this.#newest = snapshot;
  }

  /** Notes a gap that a listing has shown. It ends that change log, if this node writes it. */
  noteGap({ snapshotId, afterRevision }: ChangeLogGap): void {
    if (snapshotId === this.followedId) this.#log?.endAtGap(afterRevision);
  }

  /** Notes that a listing has shown another history. The next snapshot then starts a new one. */
  noteFork(snapshotId: string, hasUnconfirmedBranch: boolean): void {
    if (snapshotId !== this.followedId) return;
    this.#unconfirmedForkId = hasUnconfirmedBranch ? snapshotId : null;
    this.#log?.endAtFork();
  }

  async #storeLast(previous: Promise<unknown>, signal: AbortSignal, owner: LogOwner | undefined) {
    await previous;
    signal.throwIfAborted();
    await this.close();
    // Upload the spooled segments first, because etcd may not respond in time.
    await this.store(signal);
    if (owner === undefined) return this.#complete(this.#log, signal);
    if (this.#deps.config.backupDelayMs === null) return null;
    for await (const log of this.#logsToContinue(owner, signal)) {
      const stored = await this.#complete(log, signal).catch((error: unknown) => {
        if (changeLogEndReason(error) === null) throw error;
        return null;
      });
      if (stored !== null && !log.lacksUsers) return stored;
    }
    return null;
  }

  /** Yields the log that this node wrote last, the newest stored one, and a new one. */
  async *#logsToContinue({ lineage, endpoint }: LogOwner, signal: AbortSignal) {
    const own = this.#log?.lineage === lineage ? this.#log : null;
    const { snapshotId } = own ?? {};
    if (own !== null) {
      yield own.endpoint === endpoint
        ? own
        : this.#createLog({ snapshotId: own.snapshotId, endpoint });
    }
    const base = await findLatestLogBase(await this.#deps.open(), { lineage, signal });
    const newest = this.#newest?.lineage === lineage ? this.#newest : null;
    for (const id of new Set([base?.id, newest?.id])) {
      if (id !== undefined && id !== snapshotId)
        yield this.#createLog({ snapshotId: id, endpoint });
    }
  }

  async #complete(log: ChangeLog | null, signal: AbortSignal): Promise<StoredChanges | null> {
    // The backup chart may have started a new watch since it cancelled this call.
    signal.throwIfAborted();
    this.#log = log;
    await log?.catchUp(signal);
    const stored = await this.store(signal);
    await log?.finish(signal);
    return stored;
  }

  /** Stops all watches. */
  async close(): Promise<void> {
    await Promise.all([this.#log?.stop(), this.#early?.discard(), this.#backfilling]);
  }

  /** The snapshot whose change log is being written; null for none. */
  get followedId(): string | null {
    return this.#log?.isFollowing ? this.#log.snapshotId : null;
  }

  /** S30: true while a change log stores the writes, so that a snapshot can wait. */
  get isStoringWrites(): boolean {
    const state = this.#log?.isFollowing ? this.#log.state : null;
    return state !== null && !state.isStuck;
  }

  /** The snapshot whose change log differs from etcd's history; null while none is known. */
  get abandonedId(): string | null {
    return this.#abandonedId;
  }

  /** The abandoned change log ended at a fork that has an unconfirmed snapshot on one side. */
  get hasUnconfirmedBranch(): boolean {
    return this.#abandonedId !== null && this.#abandonedId === this.#unconfirmedForkId;
  }

  get hasQueuedChanges(): boolean {
    return this.#spool.waiting.length > 0;
  }

  report(): StoreUsageReport {
    return { monthly: this.#usage.monthly() };
  }

  async #store(signal: AbortSignal): Promise<StoredChanges | null> {
    const { clock, config, open } = this.#deps;
    const { objects } = (await open()).catalogue.store;
    for (;;) {
      if (this.#records.hasWarning) await this.#records.storeWarnings(signal);
      const segment = await this.#spool.storeFirst(objects, { signal });
      const log = this.#log;
      if (segment === null) {
        if (!log?.storedRevision || this.#spool.lost.has(log.snapshotId)) return null;
        return { snapshotId: log.snapshotId, revision: log.storedRevision, atMs: clock.nowMs() };
      }
      this.#usage.note(segment.sizeBytes);
      if (segment.start.snapshotId !== log?.snapshotId) continue;
      log.storedRevision = Math.max(log.storedRevision, segment.name.last);
      if (config.isCompacting && log.isFollowing) this.#compact(log, segment, objects);
    }
  }

  /** Never delays an upload. The compaction stops with the change log's watch. */
  #compact(log: ChangeLog, segment: WrittenSegment, objects: ObjectStore): void {
    const { start, key } = segment;
    const onStored = (sizeBytes: number) => this.#usage.note(sizeBytes);
    const deps = { objects, start, key, onStored, onProblem: this.#deps.onProblem };
    const compaction = this.#compactions.get(log) ?? new BackgroundCompaction(deps, log.stopSignal);
    this.#compactions.set(log, compaction);
    void compaction.noteSegment(segment);
  }

  #createLog(request: Pick<ChangeLogDeps, 'snapshotId' | 'endpoint' | 'start'>): ChangeLog {
    const { clock, config, open, reader, onProblem } = this.#deps;
    return new ChangeLog({
      ...request,
      clock,
      open,
      reader,
      onProblem,
      arbiter: this.#deps.arbiter,
      spool: this.#spool,
      records: this.#records,
      delayMs: config.backupDelayMs ?? defaultDelayMs,
      onAbandoned: () => {
        this.#abandonedId = request.snapshotId;
      },
    });
  }

  #startLog(request: Pick<ChangeLogDeps, 'snapshotId' | 'endpoint' | 'start'>): ChangeLog {
    const log = this.#createLog(request);
    log.run();
    return log;
  }
}
