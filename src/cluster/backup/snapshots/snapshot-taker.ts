import { idsOf } from '../../../../machines/backup/disputes.ts';
import { snapshotsOf } from '../../../../machines/backup/graph/graph.ts';
import type { TakenSnapshot } from '../../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import {
  newestIfCurrent,
  type StoredLineageState,
  storedLineageState,
} from '../../../../machines/backup/stored-lineage.ts';
import { loadingMs } from '../../../../machines/database-time.ts';
import type { MemberId } from '../../../../machines/facts.ts';
import { votersKeyOf, votersOf } from '../../../../machines/quorum.ts';
import { untilAborted } from '../../../adapters/object-stores/retry.ts';
import type { Clock, Timers } from '../../../base/clock/clock.ts';
import { deadline, linkedTo } from '../../../base/clock/deadline.ts';
import type { SnapshotConfig } from '../../../base/config/node-config.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { BackupHost } from '../backup-host.ts';
import type { ContinuousBackup } from '../change-log/continuous-backup.ts';
import { findLogToContinue } from '../change-log/find-log-to-continue.ts';
import type { HistoryVerdict } from '../digests/compare-history.ts';
import type { DigestReader } from '../digests/digest-reader.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import type { Arbiter } from '../disputes/arbiter.ts';
import { refuseDroppedEncryption } from '../encryption-guard.ts';
import type { SnapshotRequest } from '../host.ts';
import { PreSnapshotLister } from '../listing/pre-snapshot-lister.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { StoreMemory } from '../listing/store-memory.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import type { SnapshotProgress } from '../reports/snapshot-progress.ts';
import { coverWithLog } from './cover-with-log.ts';
import type { OnProgress } from './snapshot-source.ts';
import { isPostponed } from './stall-guard.ts';
import { type TakeRequest, takeAndUploadSnapshot } from './take-and-upload-snapshot.ts';

/** Retention may keep this many snapshots beyond the configured count, for other reasons. */
const extraSnapshots = 10;
/** Enough for another node to take over the backup. It also gets the time to read the database. */
const flushTimeoutMs = 5_000;
/** Enough for a full spool at 4 MB/s. */
const backlogTimeoutMs = 300_000;

interface TakerDeps extends Pick<TakeRequest, 'environment'>, Pick<BackupHost, 'warnOfSecrets'> {
  readonly config: SnapshotConfig;
  readonly clock: Clock;
  readonly open: () => Promise<OpenSnapshots>;
  readonly memory: StoreMemory;
  readonly changes: ContinuousBackup;
  readonly reader: DigestReader;
  readonly arbiter: Arbiter;
  readonly progress: SnapshotProgress;
  readonly compare: (request: SnapshotRequest, signal: AbortSignal) => Promise<HistoryVerdict>;
  readonly onTaken: (record: SnapshotRecord) => Promise<void>;
  readonly onProblem: (message: string) => void;
}

type WatchedRequest = SnapshotRequest & Pick<TakeRequest, 'onProgress'>;

/** Takes full snapshots, unless the backup store already has the cluster's current state. */
export class SnapshotTaker {
  /** The latest snapshot that was taken before a disruptive change. */
  secured: TakenSnapshot | null = null;
  /** The number of expired snapshots that the storage service does not allow to be deleted yet. */
  lockedCount = 0;
  readonly #deps: TakerDeps;
  readonly #lister = new PreSnapshotLister();
  /**
   * Settles once cancelled snapshots are gone from the backup store. Until then, one of them could
   * be listed and cause the next snapshot to be skipped.
   */
  #cleanedUp: Promise<unknown> = Promise.resolve();
  /** S30: after a snapshot had to end for etcd's sake, an old change log is better than none. */
  #wasPostponed = false;
  /**
   * The members that were known to differ when this process last began a new change log. A log that
   * it only continues may have their changes. Null at first, because a revert restarts e2d.
   */
  #damagedBefore: readonly MemberId[] | null = null;

  constructor(deps: TakerDeps) {
    this.#deps = deps;
  }

  take({ maxStallMs, ...request }: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    if (maxStallMs === undefined) return this.#takeWhenReady(request, signal);
    return whileProgressing(
      (watched, onProgress) => this.#takeWhenReady({ ...request, onProgress }, watched),
      { maxStallMs, clock: this.#deps.clock, signal },
    );
  }

  async #takeWhenReady(request: WatchedRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    await this.#cleanedUp;
    // At a stop, the change log has the writes. A second stream would slow down its verification.
    const { changes, reader } = this.#deps;
    if (request.trigger === 'interval' && !request.startsLog && changes.followedId !== null)
      await reader.untilIdle(signal);
    const taking = this.#take(request, signal);
    const onCancelled = () => {
      this.#cleanedUp = Promise.allSettled([this.#cleanedUp, taking]);
    };
    signal.addEventListener('abort', onCancelled, { once: true });
    const taken = await taking.catch((error: unknown) => {
      this.#wasPostponed ||= isPostponed(error);
      throw error;
    });
    if (taken.kind === 'taken') this.#wasPostponed = false;
    if (request.startsLog)
      this.#damagedBefore =
        taken.kind === 'taken' ? this.#damagedIds() : (this.#damagedBefore ?? []);
    if (request.trigger === 'before-change' && taken.kind !== 'covered') this.secured = taken;
    return taken;
  }

  async #take(request: WatchedRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    const snapshots = await this.#deps.open();
    const listing = await this.#lister.list(snapshots.catalogue, request.lineage, { signal });
    // S34: without this, a node that lacks the key could report an old backup as the current one.
    const write = { lineage: request.lineage, key: snapshots.encryptionKey, listing, signal };
    await refuseDroppedEncryption(snapshots, write);
    if (snapshots.encryptionKey === null)
      void this.#deps.warnOfSecrets?.(request.endpoint, { warn: this.#deps.onProblem, signal });
    if (listing.mark === null) await this.#deps.memory.markStore(signal);
    await this.#deps.arbiter.refuseDamaged(request.endpoint, signal);
    const lineageSnapshots = snapshotsOf(listing.entries, request.lineage);
    const lineageState = reusable(storedLineageState(listing, request.lineage), this.#deps.config);
    const bounds = { signal, isPatient: true };
    const { raftAppliedIndex: raftIndex, ...status } = await request.endpoint.status(bounds);
    const covered = await this.#cover(request, { listing, bytes: status.dbSizeBytes }, signal);
    if (covered !== null) return covered;
    const { members } = await request.endpoint.memberList(bounds);
    const encryptionKeyId = snapshots.encryptionKey?.id ?? null;
    const { gossipLabel } = request;
    const currentState = { ...status, raftIndex, members, encryptionKeyId, gossipLabel };
    const current = newestIfCurrent(lineageState, currentState);
    const maySkip = current?.digests !== undefined && current.id !== request.replaces;
    // The comparison reads the whole database, and shows no progress.
    const { dbSizeBytes: totalBytes } = status;
    if (maySkip) request.onProgress?.({ phase: 'checking', doneBytes: totalBytes, totalBytes });
    // A change log makes the same comparison, without delaying the backup.
    if (maySkip && (request.startsLog || (await this.#hasStoredKeys(request, signal)))) {
      this.#deps.changes.noteSnapshot(current);
      return { kind: 'skipped', ...this.#summaryOf(current) };
    }
    const { clock, config, changes, reader, onProblem, onTaken, environment } = this.#deps;
    const ofAnyAge = this.#wasPostponed;
    const continueOptions = { ...request, snapshots, listing, clock, signal, ofAnyAge };
    const continued =
      request.mayContinue && (await findLogToContinue(lineageState, currentState, continueOptions));
    if (continued)
      return { kind: 'continued', ...this.#summaryOf(continued.record), atMs: continued.atMs };
    await request.beforeSaving?.(signal);
    if (changes.hasQueuedChanges) await this.#storeBacklog(request, signal);
    const run = reader.runOf(request.endpoint);
    const { abandonedId, hasUnconfirmedBranch } = changes;
    const taking = { ...request, seen: listing, abandonedId, clock, run, onProblem, signal };
    // S38: a joining node cannot tell whether that etcd has restarted. Its own node reports a revert.
    const isOfOtherNode = run === null && request.trigger === 'before-change';
    const hasRunningLog =
      request.trigger === 'interval' && request.replaces === undefined && changes.isStoringWrites;
    const onScanned = (keys: KeyDigests, from: number) => reader.keep(run, keys, from);
    const save = (extra: Pick<TakeRequest, 'onStarted' | 'onScanned'>) =>
      this.#deps.progress.during(
        (logProgress) =>
          takeAndUploadSnapshot(snapshots, {
            ...taking,
            ...extra,
            arbiter: this.#deps.arbiter,
            hasRunningLog,
            hasUnconfirmedBranch,
            ...(isOfOtherNode && { isRevertRuledOut: true }),
            hasNewDamage: this.#deps.arbiter.verdicts
              .damagedAmong(status.clusterId, members)
              .some(({ id }) => this.#damagedBefore?.includes(id) === false),
            environment,
            onProgress: (progress) => {
              logProgress(progress);
              request.onProgress?.(progress);
            },
          }),
        { isFirst: lineageSnapshots.length === 0 },
      );
    const record = await (request.startsLog
      ? changes.followDuring(request.endpoint, (onStarted) => save({ onStarted, onScanned }))
      : save({}));
    this.#lister.recordTaken(record.id);
    changes.noteSnapshot(record);
    await onTaken(record);
    const limit = (config.retention.count ?? Number.POSITIVE_INFINITY) + extraSnapshots;
    const tooMany =
      lineageSnapshots.length - this.lockedCount >= limit ? { isOneTooMany: true as const } : {};
    return { kind: 'taken', ...this.#summaryOf(record), ...tooMany };
  }

  /** S38: only stored changes can contradict a snapshot. It is taken even if they stay queued. */
  async #storeBacklog({ startsLog }: WatchedRequest, signal: AbortSignal): Promise<void> {
    const { changes, clock } = this.#deps;
    const link = linkedTo(signal);
    // A stop or a change of members waits for any other snapshot.
    const limit = deadline(startsLog ? backlogTimeoutMs : flushTimeoutMs, link.signal, clock);
    await untilAborted(changes.storeBacklog(limit), limit).catch(() => undefined);
    link.abort(undefined);
    link.release();
    signal.throwIfAborted();
  }

  #damagedIds(): readonly MemberId[] {
    return idsOf(this.#deps.arbiter.verdicts.damaged.filter(({ kind }) => kind !== 'suspected'));
  }

  /** Returns null if the change log cannot take the snapshot's place. */
  async #cover(
    request: WatchedRequest,
    { listing, bytes }: { readonly listing: Listing; readonly bytes: number },
    parent: AbortSignal,
  ): Promise<TakenSnapshot | null> {
    if (!request.mayUseLog) return null;
    const { clock, changes, environment, open } = this.#deps;
    request.onProgress?.({ phase: 'checking', doneBytes: bytes, totalBytes: bytes });
    const signal = deadline(flushTimeoutMs + loadingMs(bytes), parent, clock);
    const cover = {
      ...request,
      listing,
      followedId: changes.followedId,
      clock,
      environment,
      signal,
    };
    // The snapshot makes up for a failure, or reports its cause.
    const record = await coverWithLog(await open(), cover).catch(() => null);
    parent.throwIfAborted();
    if (record === null) return null;
    const { electorate, voters, ...summary } = this.#summaryOf(record);
    const isAfterChange = request.trigger !== 'before-change';
    return { kind: 'covered', ...summary, ...(isAfterChange && { electorate, voters }) };
  }

  #summaryOf({ id, revision, raftIndex, members, stored, content }: SnapshotRecord) {
    return {
      id,
      revision,
      raftIndex,
      electorate: votersKeyOf(members),
      voters: votersOf(members),
      storedBytes: stored.sizeBytes,
      unpackedBytes: content.sizeBytes,
      atMs: this.#deps.clock.nowMs(),
    };
  }

  /** S35: after a revert, etcd can be at the newest snapshot's position with other keys. */
  async #hasStoredKeys(request: SnapshotRequest, signal: AbortSignal) {
    // The snapshot makes up for a failure, or reports its cause.
    const verdict = await this.#deps.compare(request, signal).catch(() => null);
    return verdict === 'same';
  }
}

/** Turning compression off prepares a downgrade, so the backup must not rest on version 2. */
function reusable(state: StoredLineageState, config: SnapshotConfig): StoredLineageState {
  return state.newest?.record.version === 2 && !config.compression
    ? { ...state, newest: null }
    : state;
}

interface StallLimit {
  readonly maxStallMs: number;
  readonly clock: Timers;
  readonly signal: AbortSignal;
}

/** S19: cancels a snapshot whose transfer stalls, and rejects without waiting for its cleanup. */
async function whileProgressing<T>(
  take: (signal: AbortSignal, onProgress: OnProgress) => Promise<T>,
  { maxStallMs, clock, signal: parent }: StallLimit,
): Promise<T> {
  const { signal, abort, release } = linkedTo(parent);
  const startTimer = (ms: number) => clock.setTimeout(() => abort(stalledError(ms)), ms);
  let timer = startTimer(maxStallMs);
  const onProgress: OnProgress = ({ doneBytes, totalBytes }) => {
    clock.clearTimeout(timer);
    // Syncing the file and computing digests take long for a large database, and show no progress.
    const extraMs = doneBytes < (totalBytes ?? Infinity) ? 0 : loadingMs(doneBytes);
    if (!signal.aborted) timer = startTimer(maxStallMs + extraMs);
  };
  try {
    return await untilAborted(take(signal, onProgress), signal);
  } finally {
    clock.clearTimeout(timer);
    release();
  }
}

function stalledError(stallMs: number): E2dError {
  return new E2dError(
    `The snapshot was cancelled because it transferred no data for ${Math.round(stallMs / 1_000)} s.`,
    { code: 'E2D_STORE_FAILED', remedy: 'Check the connection to the backup store.' },
  );
}
