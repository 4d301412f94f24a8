import { defectOf, reportedTestOutcome } from '../../../machines/backup/defects.ts';
import { snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import { snapshotsWithTests } from '../../../machines/backup/graph/series.ts';
import {
  type E2dEntry,
  latestHistory,
  takenAtMs,
} from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { storedLineageState } from '../../../machines/backup/stored-lineage.ts';
import type { StoreAges } from '../../../machines/status-report.ts';
import { type StatusWarning, warningsOfKind } from '../../../machines/status-warning.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { pollUntilAborted } from '../../base/clock/polling.ts';
import type { SnapshotConfig } from '../../base/config/node-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { ChangeLogGap } from './change-log/change-log-end.ts';
import { ChangeLogTracker, type ChangesEnd } from './change-log/change-log-tracker.ts';
import type { ContinuityWatch } from './change-log/continuity-watch.ts';
import type { ListedVerification } from './change-log/listed-proofs.ts';
import { proofOfSnapshot } from './digests/stored-proofs.ts';
import type { Listing } from './listing/read-catalogue.ts';
import { type ExpectedSnapshot, snapshotLoss } from './listing/snapshot-loss.ts';
import type { OpenSnapshots, StoreView } from './open-snapshots.ts';
import {
  failedRestoreTestWarning,
  isRestoreTestLate,
  restoreTestStatus,
  untestedMs,
} from './reports/restore-test-status.ts';
import { RollbackWatch } from './reports/rollback-watch.ts';
import { SharedStoreWatch } from './shared-store-watch.ts';
import { SnapshotArrivalWatch } from './snapshots/snapshot-arrival-watch.ts';

/** The delay before a node first reads the backup store. */
const firstCheckDelayMs = 2_000;

const statusTimeoutMs = 3_000;

/**
 * The longest interval between reads. If only one node has seen a snapshot, that knowledge is lost
 * with the node.
 */
const maxCheckIntervalMs = 60_000;

/** The pause after a failed read, and while the backup is behind. */
const retryIntervalMs = 10_000;

/** The newest revision that a snapshot and its change log can restore. */
export interface RestorePoint {
  readonly snapshotId: string;
  readonly revision: number;
  /** By the wall clock: no later revision was written before this time. */
  readonly coveredMs: number;
  /** Absent if this node cannot tell, for example without the encryption key. */
  readonly verification?: ListedVerification | undefined;
}

/** What the backup store could restore when it was last read. */
export interface RestorePoints {
  readonly lineage: string;
  /** When that read started, on the monotonic clock. */
  readonly atMs: number;
  /** True if a later read should have succeeded by now. */
  readonly isOverdue: boolean;
  readonly points: readonly RestorePoint[];
  /** The last usable revision of each snapshot that is damaged or missing; 0 for none. */
  readonly damaged: ReadonlyMap<string, number>;
}

/** Reads of the backup store that fail. */
export interface StoreFailure {
  /** When the first of them failed, on the monotonic clock. */
  readonly atMs: number;
  /** The error of the latest one. */
  readonly message: string;
  /** The configured location no longer holds this node's backup store. */
  readonly isWrongStore?: boolean;
}

/** What a node knows about the cluster that is being backed up. */
export interface ClusterProbes {
  /** Returns the lineage of the running cluster; null while none is known. */
  readonly lineage: () => Promise<string | null>;
  /** Returns the running cluster's revision, or null if it does not respond. */
  readonly revision: () => Promise<number | null>;
}

/** Implements `ClusterProbes.revision` by asking an etcd. */
export function revisionOf(endpoint: EtcdEndpoint): Promise<number | null> {
  return endpoint.status({ timeoutMs: statusTimeoutMs }).then(
    ({ revision }) => revision,
    () => null,
  );
}

interface StoreWatchDeps extends ClusterProbes {
  readonly config: Pick<SnapshotConfig, 'intervalMs' | 'backupDelayMs'> &
    Partial<Pick<SnapshotConfig, 'verifyIntervalMs'>>;
  readonly clock: Clock;
  readonly onProblem: (message: string) => void;
  /** Called with the warning when another cluster is found to use this backup store (S33). */
  readonly onOtherCluster?: (warning: string) => void;
}

interface WatchedStore {
  readonly open: () => Promise<OpenSnapshots>;
  readonly continuity?: ContinuityWatch;
  readonly onGap?: (gap: ChangeLogGap) => void;
  readonly afterRead?: (listing: Listing, signal: AbortSignal) => Promise<void>;
  /** Called after each read, while this node writes the backup. */
  readonly onReadByWriter?: (listing: Listing, lineage: string, signal: AbortSignal) => void;
  /** Records the newest snapshot on this machine. */
  readonly remember: (record: SnapshotRecord) => Promise<void>;
}

/** A cluster's stored snapshots, newest first, and when they were read. */
interface LastStoreRead {
  /** The snapshots of this cluster's lineage. */
  readonly own: readonly E2dEntry[];
  /** Null if there is no change log. */
  readonly changes: ChangesEnd | null;
  /** On the monotonic clock. */
  readonly atMs: number;
}

/**
 * Reads the backup store at least as often as snapshots are taken. Every node does this, because
 * any of them may be the last survivor. The node that takes snapshots reports backup store errors.
 * This class reports what each node sees there, before that node needs to restore.
 */
export class StoreWatch {
  readonly sharing: SharedStoreWatch;
  readonly #deps: StoreWatchDeps;
  readonly #store: WatchedStore;
  readonly #stopController = new AbortController();
  readonly #arrivals: SnapshotArrivalWatch;
  readonly #rollbacks: RollbackWatch;
  readonly #logTracker = new ChangeLogTracker();
  #watching: Promise<void> | null = null;
  /** A warning if the location holds a different backup store than expected, or null. */
  #wrongStoreWarning: string | null = null;
  /** A warning if no new snapshots are arriving, or null. */
  #stalledWarning: string | null = null;
  /** Null until the store was read for the first time. */
  #lastRead: LastStoreRead | null = null;
  #points: Omit<RestorePoints, 'isOverdue'> | null = null;
  #failure: StoreFailure | null = null;
  #isFastPolling = false;
  #isListingStale = false;
  #isReadRequested = false;
  readonly #startedMs: number;
  /** As of the last read. Null while there is no snapshot. */
  #untestedMs: number | null = null;
  #isTestLate = false;
  #expected: ExpectedSnapshot | null = null;
  #etcdVersion: string | undefined;
  #missingId: string | null = null;
  #recordReadMs: number;

  constructor(deps: StoreWatchDeps, store: WatchedStore) {
    this.#deps = deps;
    this.#store = store;
    this.#startedMs = deps.clock.nowMs();
    this.#recordReadMs = this.#startedMs;
    this.sharing = new SharedStoreWatch(deps.clock);
    this.#rollbacks = new RollbackWatch(deps.clock);
    const { intervalMs, backupDelayMs } = deps.config;
    this.#arrivals = new SnapshotArrivalWatch(Math.max(intervalMs, backupDelayMs ?? 0));
  }

  begin(): void {
    this.#watching ??= this.#poll(this.#stopController.signal).catch(() => undefined);
  }

  async stop(): Promise<void> {
    this.#stopController.abort();
    await this.#watching;
  }

  get isStalled(): boolean {
    return this.#stalledWarning !== null;
  }

  get restoreTestIsLate(): boolean {
    return this.#isTestLate;
  }

  /** The expected snapshot, if the last successful listing showed it lost. Otherwise null. */
  get missingSnapshotId(): string | null {
    return this.#missingId;
  }

  /** Names the stored snapshot on which the backup that this node writes depends, if any. */
  expectSnapshot(id: string | null, etcdVersion?: string): void {
    this.#expected = id === null ? null : { id, etcdVersion };
    if (etcdVersion === undefined) return;
    if (etcdVersion !== (this.#etcdVersion ?? etcdVersion)) this.readSoon();
    this.#etcdVersion = etcdVersion;
  }

  warnings(): readonly StatusWarning[] {
    const { latest } = restoreTestStatus(this.#lastRead?.own ?? [], this.#deps.clock.wallTime());
    const shared = this.sharing.active.map(({ warning }) => warning);
    return [
      ...warningsOfKind('backup-store', [this.#wrongStoreWarning]),
      ...warningsOfKind('shared-backup-store', shared),
      ...warningsOfKind('backup-store', [...this.#rollbacks.warnings, this.#stalledWarning]),
      ...warningsOfKind('backup-store', [failedRestoreTestWarning(latest)]),
    ];
  }

  ages(): StoreAges {
    if (this.#lastRead === null) return {};
    const sharedWith = this.sharing.active.map(({ lineage }) => lineage);
    return {
      ...agesOf(this.#lastRead, this.#deps.clock),
      ...(this.#untestedMs !== null && { untestedMs: this.#untestedMs }),
      ...(sharedWith.length > 0 && { sharedWith }),
    };
  }

  restorePoints(): RestorePoints | null {
    if (this.#points === null) return null;
    const ageMs = this.#deps.clock.nowMs() - this.#points.atMs;
    const damaged = new Map(this.#points.damaged);
    // S24: the changes that this node still uploads cannot be restored without their snapshot.
    if (this.#missingId !== null) damaged.set(this.#missingId, 0);
    const isOverdue = ageMs > this.#maxIntervalMs + 2 * retryIntervalMs;
    return { ...this.#points, damaged, isOverdue };
  }

  /** Returns null unless the latest read failed. */
  failure(): StoreFailure | null {
    return this.#failure;
  }

  /** Call this before recording a newer snapshot, so that a read in progress does not undo it. */
  markListingStale(): void {
    this.#isListingStale = true;
  }

  /** Makes the next read happen within a few seconds. */
  readSoon(): void {
    this.#isReadRequested = true;
  }

  /** While the backup is behind, reads are more frequent, so that its recovery shows soon. */
  readOften(isEnabled: boolean): void {
    this.#isFastPolling = isEnabled;
  }

  get #maxIntervalMs(): number {
    return Math.min(this.#deps.config.intervalMs, maxCheckIntervalMs);
  }

  async #poll(signal: AbortSignal): Promise<void> {
    const { clock, onProblem } = this.#deps;
    let [pauseMs, dueMs] = [firstCheckDelayMs, 0];
    await pause(pauseMs, clock, signal);
    await pollUntilAborted(
      async () => {
        const isUrgent = this.#isFastPolling || this.#isReadRequested;
        if (isUrgent || this.#store.continuity?.isOutdated || clock.nowMs() >= dueMs) {
          this.#isReadRequested = false;
          const points = this.#points;
          const failure = await this.#check(signal).then(
            () => null,
            (problem: unknown) => ({ problem }),
          );
          // A check can also fail after it has read the backup store.
          this.#failure =
            failure === null || this.#points !== points
              ? null
              : {
                  atMs: this.#failure?.atMs ?? clock.nowMs(),
                  message: textOf(failure.problem),
                  isWrongStore: wrongStoreWarning(failure.problem) !== null,
                };
          const warning = wrongStoreWarning(failure?.problem);
          if (warning !== null && warning !== this.#wrongStoreWarning) onProblem(warning);
          this.#wrongStoreWarning = warning;
          pauseMs = Math.min(pauseMs * 2, this.#maxIntervalMs);
          dueMs = clock.nowMs() + (failure === null ? pauseMs : Math.min(pauseMs, retryIntervalMs));
        }
        return Math.min(retryIntervalMs, Math.max(1, dueMs - clock.nowMs()));
      },
      clock,
      signal,
    );
  }

  async #check(signal: AbortSignal): Promise<void> {
    const { clock, config } = this.#deps;
    const startedMs = clock.nowMs();
    // Read this before the listing, which may not show a snapshot that is stored meanwhile.
    const expected = this.#expected;
    const expectedId = expected?.id ?? null;
    this.#isListingStale = false;
    const store = await this.#store.open();
    const { catalogue, keys } = store;
    // A restore has no cache, so it would find a record that was damaged since the first read.
    if (expectedId !== null && startedMs - this.#recordReadMs >= maxCheckIntervalMs) {
      this.#recordReadMs = startedMs;
      await catalogue.refreshRecord(expectedId, { signal });
    }
    const latest = await catalogue.list({ signal, isLatestEnough: true });
    // After a wrong clock, only a full listing shows a new snapshot that sorts among the old ones.
    const isSuspected =
      expectedId !== this.#missingId && snapshotLoss(expected, latest, keys) !== null;
    const listing = isSuspected ? await catalogue.list({ signal }) : latest;
    this.#noteMissing(expectedId, snapshotLoss(expected, listing, keys));
    const { entries, unknown } = listing;
    const lineage = await this.#deps.lineage();
    if (lineage === null) return;
    this.#noteOtherClusters(listing, lineage);
    // S38: an operator may end the dispute at any moment.
    if (openDispute(entries, lineage)) this.readSoon();
    if (expectedId !== null) this.#store.onReadByWriter?.(listing, lineage, signal);
    this.#noteRestoreTests(snapshotsWithTests(entries, lineage));
    const snapshots = snapshotsOf(entries, lineage);
    const changes =
      config.backupDelayMs === null
        ? null
        : await this.#logTracker.refresh(catalogue.store.objects, snapshots, { signal });
    this.#lastRead = { own: snapshots, changes, atMs: clock.nowMs() };
    const points = restorePointsOf(snapshots, this.#logTracker, store);
    this.#points = { lineage, atMs: startedMs, ...points };
    for (const gap of snapshots.flatMap(({ id }) => this.#logTracker.gapIn(id) ?? [])) {
      this.#store.onGap?.(gap);
    }
    await this.#rollbacks.refresh(store, listing, { lineage, signal });
    const { newest, isInDoubt } = storedLineageState({ entries, unknown }, lineage);
    const overdueMs = this.#arrivals.overdueMs({
      newest: latestProgress(newest?.record ?? null, changes),
      revision: await this.#deps.revision(),
      nowMs: clock.nowMs(),
    });
    this.#stalledWarning = overdueMs === null ? null : noNewSnapshotsWarning(catalogue, overdueMs);
    // S1: record it immediately, even without quorum, because any survivor must know it.
    if (newest !== null && !isInDoubt && !this.#isListingStale) {
      const revision = Math.max(newest.record.revision, changes?.revision ?? 0);
      await this.#store.remember({ ...newest.record, revision });
    }
    // The tracker lists only new names, so only this listing shows the loss of an older segment.
    const olderGap = await this.#store.continuity?.refresh(store, listing, { lineage, signal });
    if (olderGap) this.#store.onGap?.(olderGap);
    await this.#store.afterRead?.(listing, signal);
  }

  #noteMissing(id: string | null, loss: string | null): void {
    // Retention may remove a snapshot as soon as it has a successor.
    const missingId = loss !== null && id === this.#expected?.id ? id : null;
    if (missingId !== null && missingId !== this.#missingId) {
      this.#deps.onProblem(`Snapshot ${id} ${loss}. e2d will replace it.`);
    }
    this.#missingId = missingId;
  }

  #noteRestoreTests(snapshots: readonly E2dEntry[]): void {
    const { clock, config } = this.#deps;
    const { verifyIntervalMs: intervalMs = null } = config;
    const [now, uptimeMs] = [clock.wallTime(), clock.nowMs() - this.#startedMs];
    this.#untestedMs = untestedMs(snapshots, now);
    this.#isTestLate =
      intervalMs !== null && isRestoreTestLate(snapshots, { now, intervalMs, uptimeMs });
  }

  #noteOtherClusters(listing: Listing, lineage: string): void {
    const known = this.sharing.active.map((other) => other.lineage);
    this.sharing.note(listing, lineage);
    for (const other of this.sharing.active) {
      if (!known.includes(other.lineage)) this.#deps.onOtherCluster?.(other.warning);
    }
  }
}

function restorePointsOf(
  snapshots: readonly E2dEntry[],
  logs: Pick<ChangeLogTracker, 'reachOf' | 'proofsOf'>,
  store: StoreView,
): Pick<RestorePoints, 'points' | 'damaged'> {
  const damaged = new Map<string, number>();
  const points: RestorePoint[] = [];
  for (const entry of latestHistory(snapshots)) {
    const { id, record, proof } = entry;
    const snapshotOnly = { revision: record.revision, coveredMs: takenAtMs(entry) };
    if (defectOf(entry) !== null) damaged.set(id, 0);
    else if (proof?.withoutChanges !== undefined) damaged.set(id, record.revision);
    const extent = damaged.has(id) ? undefined : logs.reachOf(id);
    // Two snapshots are enough, unless the change log continues after an older one.
    if (damaged.get(id) === 0 || (points.length >= 2 && extent === undefined)) continue;
    const own = verifiedRevisionOf(record, store);
    const verification = own === null ? undefined : logs.proofsOf(id).verification(own);
    points.push({ snapshotId: id, ...(extent ?? snapshotOnly), verification });
  }
  return { points, damaged };
}

/** Returns 0 for a snapshot without a digest, and null if its digests cannot be opened. */
function verifiedRevisionOf(record: SnapshotRecord, { keys }: StoreView): number | null {
  try {
    return proofOfSnapshot(record, keys)?.digests ? record.revision : 0;
  } catch {
    // A missing key and a damaged snapshot have their own warnings.
    return null;
  }
}

/** New changes count as progress, just like new snapshots. */
function latestProgress(newest: SnapshotRecord | null, changes: ChangesEnd | null) {
  return changes !== null && changes.revision > (newest?.revision ?? 0) ? changes : newest;
}

/** Returns the ages of the newest snapshot and of the newest verified one. */
export function agesOf(
  { own, changes, atMs }: LastStoreRead,
  clock: Pick<Clock, 'nowMs' | 'wallTime'>,
): StoreAges {
  const ageOf = (entry: E2dEntry | undefined) =>
    entry === undefined ? null : Math.max(0, clock.wallTime().getTime() - takenAtMs(entry));
  return {
    newestAgeMs: ageOf(own[0]),
    provenAgeMs: ageOf(own.find(({ proof }) => proof && reportedTestOutcome(proof) === 'proven')),
    storeReadMs: clock.nowMs() - atMs,
    ...(changes && { storedRevision: changes.revision }),
  };
}

function wrongStoreWarning(problem: unknown): string | null {
  const isWrongStore = problem instanceof E2dError && problem.code === 'E2D_STORE_STRANGE';
  return isWrongStore ? problem.message : null;
}

function noNewSnapshotsWarning({ store }: StoreView['catalogue'], overdueMs: number): string {
  return (
    `this node has seen no new backup in ${store.objects.place} for ` +
    `${Math.round(overdueMs / 60_000)} min, although the cluster has new writes; either backups ` +
    'are failing, or the nodes do not share that location'
  );
}
