import { randomInt } from 'node:crypto';
import { map, type Observable } from 'rxjs';
import type { AliveRecord, DueAliveRecords } from '../../../machines/backup/graph/alive-records.ts';
import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import { snapshotsWithTests } from '../../../machines/backup/graph/series.ts';
import type {
  FollowedChanges,
  PruneResult,
  RestoreTestResult,
  RestoreTestStatus,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import type { NodeContext } from '../../../machines/context.ts';
import type { BootstrapPlan, Member, PinnedSnapshot } from '../../../machines/facts.ts';
import type { ClusterAffiliation } from '../../../machines/lifecycle/foreign-nodes.ts';
import { ownStatus } from '../../../machines/local-member/status.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { StoreAges } from '../../../machines/status-report.ts';
import { type StatusWarning, warningsOfKind } from '../../../machines/status-warning.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { ObjectStore } from '../../adapters/object-stores/object-store.ts';
import type { SnapshotConfig } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { LogEvent } from '../shared/log-events.ts';
import type { BackupHost } from './backup-host.ts';
import { ContinuityWatch } from './change-log/continuity-watch.ts';
import { ContinuousBackup, type LogOwner } from './change-log/continuous-backup.ts';
import { ForkWatch } from './change-log/fork-watch.ts';
import {
  compareWithoutQuorum,
  compareWithStored,
  type HistoryVerdict,
} from './digests/compare-history.ts';
import { DigestReader, type DigestReaderDeps } from './digests/digest-reader.ts';
import { Arbiter, type Examination, type ExaminationRequest } from './disputes/arbiter.ts';
import { isDamagedCopy, type Learner } from './disputes/copy-check.ts';
import { DisputeStatus } from './disputes/dispute-status.ts';
import { isLeftBehind, MemberChoice } from './disputes/member-choice.ts';
import type { OtherMembers } from './disputes/other-members.ts';
import { Review } from './disputes/review.ts';
import { withEncryptionGuard } from './encryption-guard.ts';
import type { SnapshotManager, SnapshotRequest } from './host.ts';
import { BackupReader, type RestoreRequester } from './listing/backup-reader.ts';
import type { Listing } from './listing/read-catalogue.ts';
import { readControl } from './listing/read-control.ts';
import { candidatesIn, seenByRestore, toStoreReading } from './listing/read-store.ts';
import { pointInsteadOfLatest } from './listing/restorable-points.ts';
import { storeIdentityVerifier } from './listing/store-identity.ts';
import { StoreMemory } from './listing/store-memory.ts';
import { distrustUnencrypted } from './listing/unencrypted-backups.ts';
import type { OpenSnapshots } from './open-snapshots.ts';
import { RollbackRecorder } from './record-rollback.ts';
import { BackupHealth } from './reports/backup-health.ts';
import { KeyChangeWatch } from './reports/key-change.ts';
import { restoreTestStatus } from './reports/restore-test-status.ts';
import { SnapshotProgress } from './reports/snapshot-progress.ts';
import { type BackupInputs, snapshotState } from './reports/snapshot-status.ts';
import { StoreWaits } from './reports/store-waits.ts';
import { pruneStore } from './retention/prune.ts';
import { writeAliveRecords } from './shared-store-watch.ts';
import type { SnapshotSchedule } from './snapshots/schedule.ts';
import { SnapshotTaker } from './snapshots/snapshot-taker.ts';
import { type ClusterProbes, StoreWatch } from './store-watch.ts';

/** Spreads out the uploads of clusters that share a schedule and a backup store. */
const maxJitterMs = 60_000;
/** A waiting node lists the backup store this often in about a minute. */
const readsPerRecordCheck = 30;

export interface ManagerDeps extends ClusterProbes, BackupHost, Pick<DigestReaderDeps, 'runOf'> {
  readonly config: SnapshotConfig;
  readonly otherMembers?: OtherMembers;
  readonly onProblem: (message: string) => void;
  readonly onOtherCluster?: (warning: string) => void;
}

/** Opens the node's backup store on first use, and shares it between the components that use it. */
export class StoreManager implements SnapshotManager {
  readonly health: BackupHealth;
  readonly memory: StoreMemory;
  readonly arbiter: Arbiter;
  readonly #members: MemberChoice;
  readonly #review: Review;
  readonly #disputes: DisputeStatus;
  readonly #deps: ManagerDeps;
  readonly #watch: StoreWatch;
  readonly #continuousBackup: ContinuousBackup;
  readonly #continuity: ContinuityWatch;
  readonly #reader: DigestReader;
  readonly #taker: SnapshotTaker;
  readonly #progress: SnapshotProgress;
  readonly #waits: StoreWaits;
  readonly #rollbacks: RollbackRecorder;
  readonly #keys: KeyChangeWatch;
  #opened: OpenSnapshots | null = null;
  #opening: Promise<OpenSnapshots> | null = null;
  #schedule: SnapshotSchedule | null = null;
  /** The store is read every few seconds, so problems of the previous read are not logged again. */
  #loggedProblems: readonly string[] = [];
  #underTestId: string | null = null;
  #reads = 0;
  /** Whether the last upload of changes that the chart saw has failed. */
  #hasUploadFailed = false;

  constructor(deps: ManagerDeps) {
    this.#deps = deps;
    const open = () => this.open();
    const memory = new StoreMemory({ ...deps, open });
    const files = withEncryptionGuard(deps.files, open);
    const reader = new DigestReader({ ...deps, scan: deps.environment?.scan });
    const asking = { ...deps, open, scan: deps.environment?.scan };
    const arbiter = new Arbiter(asking);
    this.arbiter = arbiter;
    this.#members = new MemberChoice(arbiter);
    this.#disputes = new DisputeStatus(arbiter.verdicts);
    this.#review = new Review({
      ...asking,
      arbiter,
      storeOtherHistory: async (signal) => {
        const request = await this.#members.requestForOtherHistory(signal);
        return request && this.take(request, signal);
      },
      onChanged: () => this.#watch.readSoon(),
    });
    const changes = new ContinuousBackup({ ...deps, files, reader, arbiter, open });
    const onTaken = (record: SnapshotRecord) => {
      // S38: each read lets the writer compare the other members with it.
      if (record.isUnconfirmed) this.#watch.readSoon();
      return this.#recordNewest(record);
    };
    this.memory = memory;
    this.#reader = reader;
    this.#continuousBackup = changes;
    const compare = this.compare.bind(this);
    this.#progress = new SnapshotProgress(deps.clock);
    this.#keys = new KeyChangeWatch(deps.onProblem);
    this.#waits = new StoreWaits(deps.clock);
    const parts = { memory, changes, reader, arbiter, progress: this.#progress };
    this.#taker = new SnapshotTaker({ ...deps, ...parts, open, compare, onTaken });
    const forks = new ForkWatch({ ...deps, onFork: (...fork) => changes.noteFork(...fork) });
    this.#continuity = new ContinuityWatch(
      deps.clock,
      () => changes.followedId,
      forks,
      deps.readLineageGap,
    );
    this.#rollbacks = new RollbackRecorder({
      ...deps,
      open,
      memory,
      readSoon: () => this.#watch.readSoon(),
    });
    this.#watch = new StoreWatch(deps, {
      open,
      continuity: this.#continuity,
      onGap: (gap) => changes.noteGap(gap),
      afterRead: (...read) => this.#rollbacks.retry(...read),
      onReadByWriter: (...read) => this.#checkDisputes(...read),
      remember: (record) => memory.remember(record),
    });
    this.health = new BackupHealth(deps.clock, this.#watch);
    void scheduleOf(deps).then((schedule) => {
      this.#schedule = schedule;
    });
  }

  /** Opens the backup store, or returns the open one. After a failure, the next call retries. */
  async open(): Promise<OpenSnapshots> {
    const { config, record, onProblem } = this.#deps;
    this.#opening ??= this.#deps.openSnapshots(
      config,
      (url) => storeIdentityVerifier({ url, record, onProblem }),
      (objects) => this.#waits.watch(objects),
    );
    try {
      this.#opened = await this.#opening;
      return this.#opened;
    } catch (error) {
      this.#opening = null;
      throw error;
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#watch.stop(), this.#continuousBackup.close()]);
    this.#reader.forget();
    const opened = await this.#opening?.catch(() => null);
    opened?.close();
  }

  /** Watches the backup store until `close`. */
  startWatching(): void {
    this.#watch.begin();
  }

  warnings(): readonly StatusWarning[] {
    return [
      ...warningsOfKind('backup', this.#disputes.warnings(this.#opened?.catalogue.lastListing)),
      ...this.#watch.warnings(),
      ...warningsOfKind('backup-store', [this.#waits.warning()]),
      ...warningsOfKind('backup', [this.#reader.warning()]),
    ];
  }

  /** Called on each step of the chart. Returns what is to be logged about the backup. */
  noteStep(snapshot: NodeSnapshot): readonly LogEvent[] {
    this.expectLastSnapshot(snapshot);
    this.#keys.check(this.#opened, snapshot.context.identity.lineage);
    return [
      ...this.#waits.logEvents(),
      ...this.#disputes.logEvents(snapshot.context, this.#opened?.catalogue.lastListing),
      ...this.#progress.logEvents(),
      ...this.health.noteStep(snapshot),
    ];
  }

  /** The part of `noteStep` that affects decisions: the writer's snapshot must stay usable. */
  expectLastSnapshot(snapshot: NodeSnapshot): void {
    const { last } = snapshot.context.backup;
    const id = last && snapshotState(snapshot) !== 'idle' ? last.id : null;
    // A stand-in may run a later etcd, so that each replacement would be lost too.
    const source = this.#members.hasStandIn ? null : ownStatus(snapshot.context);
    this.#watch.expectSnapshot(id, source?.version);
  }

  statusInputs(context: NodeContext): BackupInputs & { readonly storeAges: StoreAges } {
    const backupHealth = this.health.report(context);
    return {
      storeAges: this.#watch.ages(),
      continuity: this.#continuity.report(),
      storing: this.#continuousBackup.report(),
      backupHealth: {
        ...backupHealth,
        ...this.#disputes.check(context, this.#opened?.catalogue.lastListing),
        ...this.#keys.check(this.#opened, context.identity.lineage),
      },
    };
  }

  scheduledAtMs(): number | null {
    return this.#schedule?.latestMs() ?? null;
  }

  isUploading(): boolean {
    return this.#progress.isAdvancing;
  }

  /** Tells whether new backups have stopped arriving although the cluster has new writes. */
  areMissed(): boolean {
    return this.#watch.isStalled;
  }

  restoreTestIsLate(): boolean {
    return this.#watch.restoreTestIsLate;
  }

  missingSnapshotId(): string | null {
    return this.#watch.missingSnapshotId;
  }

  damagedAmong(members: readonly Member[], cluster: ClusterAffiliation): readonly Member[] {
    const listing = this.#opened?.catalogue.lastListing;
    this.arbiter.verdicts.note(listing);
    const damaged = this.arbiter.verdicts.damagedAmong(cluster.clusterId, members);
    if (damaged.length === 0) return damaged;
    return openDispute(listing?.entries ?? [], cluster.lineage ?? '') ? [] : damaged;
  }

  isContradicted(members: readonly Member[], cluster: ClusterAffiliation): boolean {
    const entries = this.#opened?.catalogue.lastListing?.entries ?? [];
    const isDisputed = openDispute(entries, cluster.lineage ?? '') !== undefined;
    return isDisputed || this.damagedAmong(members, cluster).length > 0;
  }

  examine(request: ExaminationRequest): Promise<Examination | null> {
    return this.arbiter.examine(request);
  }

  isDamagedCopy(learner: Learner): Promise<boolean> {
    const deps = { ...this.#deps, open: () => this.open(), scan: this.#deps.environment?.scan };
    return isDamagedCopy(learner, { ...deps, arbiter: this.arbiter });
  }

  aliveRecordsDue(): DueAliveRecords | null {
    return this.#watch.sharing.due;
  }

  async recordAlive(records: readonly AliveRecord[], signal: AbortSignal): Promise<void> {
    await writeAliveRecords((await this.open()).catalogue.store.objects, records, { signal });
    this.#watch.readSoon();
  }

  /** Describes the cluster for which a snapshot is to be selected. */
  async seeker(
    lineages: readonly string[],
    signal: AbortSignal,
    nodes?: RestoringNodes,
  ): Promise<RestoreRequester> {
    const lastSeen = await this.memory.newest();
    const etcdVersion = await this.#deps.etcdVersion(signal);
    return { lineages, lastSeen, etcdVersion, nodes };
  }

  /** Opens the backup store to select a snapshot for a cluster with these lineages. */
  async openForRestore(lineages: readonly string[], signal: AbortSignal, nodes?: RestoringNodes) {
    const snapshots = await this.open();
    const seeker = await this.seeker(lineages, signal, nodes);
    return { snapshots, seeker, newestSeen: seeker.lastSeen?.id ?? null };
  }

  recordRollback(plan: BootstrapPlan, signal: AbortSignal): Promise<void> {
    return this.#rollbacks.record(plan, signal);
  }

  /** A restore starts a new lineage, so this machine stops expecting the old lineage's snapshot. */
  async noteRestored(plan: BootstrapPlan): Promise<void> {
    const seen = seenByRestore(plan);
    if (seen !== null) await this.#recordNewest(seen);
  }

  /**
   * S1: marks a requested restore as chosen, so that an automatic restore repeats it. Until the
   * restored cluster has quorum, the nodes can still abandon it and continue the old one.
   */
  async noteQuorumAfterRestore(lineage: string, restored: PinnedSnapshot): Promise<void> {
    const due = this.#rollbacks.noteQuorum(lineage, restored);
    const { id, isOrdered } = restored;
    if (!isOrdered) return;
    const seen = await this.memory.newest().catch((error) => this.#deps.onProblem(textOf(error)));
    if (seen?.id !== id || seen.lineage !== lineage || seen.revision === undefined) return;
    await this.#recordNewest({ ...due, id, lineage, revision: seen.revision, isChosen: true });
  }

  async #recordNewest(snapshot: Parameters<StoreMemory['remember']>[0]): Promise<void> {
    this.#watch.markListingStale();
    await this.memory.remember(snapshot).catch((error) => this.#deps.onProblem(textOf(error)));
  }

  async read(
    lineages: readonly string[],
    signal: AbortSignal,
    nodes?: RestoringNodes,
  ): Promise<StoreReading> {
    const snapshots = await this.open();
    const listing = await snapshots.catalogue.list({ signal, withSuccessors: true });
    const problems = [...listing.problems, ...(listing.warnings ?? [])];
    for (const error of problems) {
      if (!this.#loggedProblems.includes(error)) this.#deps.onProblem(error);
    }
    this.#loggedProblems = problems;
    const requester = await this.seeker(lineages, signal, nodes);
    const found = candidatesIn(listing, snapshots, requester);
    const [offered] = found.candidates;
    this.#reads += 1;
    // S28: `e2d restore` has no cache, so it refuses a record that has become unusable meanwhile.
    if (offered && this.#reads % readsPerRecordCheck === 0)
      snapshots.catalogue.invalidateRecord(offered.id);
    const listed = toStoreReading(listing, found);
    // S28: a gap in the change log does not show in the listing, but `latest` is refused for it.
    const isPlanned = listed.fact !== 'ambiguous' && listing.entries.length > 0;
    const backup = BackupReader.of(snapshots, listing, { signal });
    // The point is only advice, so the reading is valid without it.
    const withoutPoint = (error: unknown) => {
      signal.throwIfAborted();
      this.#deps.onProblem(`Cannot check the change log for gaps: ${textOf(error)}`);
      return null;
    };
    const point = isPlanned
      ? await pointInsteadOfLatest(backup, requester).catch(withoutPoint)
      : null;
    const question =
      listed.fact === 'ambiguous'
        ? await backup.plan({ kind: 'latest' }, requester).catch(withoutPoint)
        : null;
    const sentence = question?.kind === 'refusal' ? question.message : listed.sentence;
    const planned = { ...listed, sentence, ...(point && { point }) };
    // S28: an operator can still approve a restore.
    const unchecked = (error: unknown): StoreReading => {
      signal.throwIfAborted();
      if (listed.fact !== 'snapshot') return listed;
      const doubt = `e2d cannot check that the newest backup is encrypted: ${textOf(error)}`;
      return { ...listed, fact: 'inDoubt', sentence: doubt };
    };
    const requiresEncryption = snapshots.encryptionKey !== null;
    const reading = requiresEncryption
      ? await distrustUnencrypted(planned, backup, requester).catch(unchecked)
      : planned;
    if (!snapshots.config.controlStore) return reading;
    const { commands, owner } = await readControl(snapshots.catalogue.store.objects, {
      signal,
      requiresEncryption,
    });
    const newestTakenAt = listing.entries
      .map(({ takenAt }) => takenAt)
      .toSorted()
      .at(-1);
    return {
      ...reading,
      commands,
      ...(owner && { commandsFor: owner }),
      ...(newestTakenAt && { newestTakenAt }),
    };
  }

  take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    return this.#members.take(request, signal, (chosen) => this.#taker.take(chosen, signal));
  }

  #checkDisputes(listing: Listing, lineage: string, signal: AbortSignal): void {
    if (isLeftBehind(this.#continuousBackup.followedId, listing)) {
      this.#members.restartLog();
      // S38: the kept digests may be from before the damage.
      this.#reader.forget();
    }
    const endpoint = this.#members.own;
    this.arbiter.verdicts.note(listing);
    if (endpoint !== null) void this.#review.start(listing, { lineage, endpoint, signal });
  }

  /** S35: compares etcd with the end of a stored lineage. A watch shares the read with it. */
  async compare({ lineage, endpoint }: LogOwner, signal: AbortSignal): Promise<HistoryVerdict> {
    const comparison = { endpoint, reader: this.#reader, clock: this.#deps.clock, signal };
    return compareWithStored(await this.open(), lineage, { ...comparison, arbiter: this.arbiter });
  }

  async compareStopped({ lineage, endpoint }: LogOwner, signal: AbortSignal) {
    const comparison = { endpoint, reader: this.#reader, clock: this.#deps.clock, signal };
    return compareWithoutQuorum(await this.open(), lineage, comparison);
  }

  /** The latest snapshot that was taken before a disruptive change. */
  get secured(): TakenSnapshot | null {
    return this.#taker.secured;
  }

  followChanges(snapshotId: string, endpoint: EtcdEndpoint): Observable<FollowedChanges> {
    this.#members.own = endpoint;
    const source = this.#members.sourceFor(endpoint);
    // S24: a backfill or a reconnect may upload the changes that failed. The chart would then
    // report the failure, and take snapshots instead, until the next write. So it uploads again.
    return this.#members
      .follow(snapshotId, this.#continuousBackup.follow({ snapshotId, endpoint: source }))
      .pipe(map((changes) => (this.#hasUploadFailed ? { ...changes, waits: true } : changes)));
  }

  async storeChanges(
    signal: AbortSignal,
    { areLast, owner }: { readonly areLast: boolean; readonly owner?: LogOwner | undefined },
  ): Promise<StoredChanges | null> {
    if (!areLast) return this.#upload(signal);
    await this.#expireListing();
    const intact = owner && { ...owner, endpoint: this.#members.sourceFor(owner.endpoint) };
    return this.#continuousBackup.storeLast(signal, intact);
  }

  #upload(signal: AbortSignal): Promise<StoredChanges | null> {
    const uploading = this.#continuousBackup.store(signal);
    const note = (hasFailed: boolean) => () => {
      if (!signal.aborted) this.#hasUploadFailed = hasFailed;
    };
    uploading.then(note(false), note(true));
    return uploading;
  }

  /** S34: since this node stopped following its change log, another may have begun to encrypt. */
  async #expireListing(): Promise<void> {
    if (this.#continuousBackup.followedId !== null) return;
    (await this.open()).catalogue.lastListing = undefined;
  }

  get hasQueuedChanges(): boolean {
    return this.#continuousBackup.hasQueuedChanges;
  }

  /** Ends all watches, and uploads the changes that they have received. */
  async storeReceived(signal: AbortSignal): Promise<void> {
    await this.#continuousBackup.close();
    await this.#continuousBackup.store(signal);
  }

  /** S30: stores every write that etcd has now, and returns the last revision that is stored. */
  async flush(request: SnapshotRequest, signal: AbortSignal): Promise<number> {
    await this.#expireListing();
    // The snapshot makes up for a failure, or reports a broken backup store.
    const stored = await this.#continuousBackup.storeNow(signal, request).catch(() => null);
    return stored ?? (await this.take(request, signal)).revision;
  }

  /** Checks the backup store's identity, and returns its objects for access to `control/`. */
  async openControl(signal: AbortSignal): Promise<ObjectStore> {
    const { catalogue } = await this.open();
    await catalogue.mark({ signal });
    return catalogue.store.objects;
  }

  async prune(lineage: string, signal: AbortSignal): Promise<PruneResult> {
    const { catalogue, config, keys, encryptionKey } = await this.open();
    const { clock, onProblem } = this.#deps;
    const nowMs = clock.wallTime().getTime();
    const policy = config.retention;
    const request = { lineage, policy, keys, nowMs, underTestId: this.#underTestId, signal };
    const report = await pruneStore(catalogue, { ...request, encrypts: encryptionKey !== null });
    await catalogue.store.cleanUp?.(nowMs, { signal }).catch((error: unknown) => {
      signal.throwIfAborted();
      onProblem(textOf(error));
    });
    this.#taker.lockedCount = report.locked.length;
    for (const { id, reason } of report.failed) onProblem(`Cannot remove ${id}: ${reason}`);
    const failure = report.removed.length === 0 ? report.failed[0] : undefined;
    return {
      atMs: clock.nowMs(),
      kept: report.plan.verdicts.filter(({ keep }) => keep).length,
      removed: report.removed.length,
      refusal: report.plan.refusal ?? failure?.reason ?? null,
    };
  }

  async restoreTestStatus(lineage: string, signal: AbortSignal): Promise<RestoreTestStatus> {
    const { catalogue } = await this.open();
    const ownSnapshots = snapshotsWithTests((await catalogue.list({ signal })).entries, lineage);
    // A restore uses the change log, even if snapshots were taken after the one that started it.
    const base = ownSnapshots.filter(({ id }) => id === this.#continuousBackup.followedId);
    return restoreTestStatus([...base, ...ownSnapshots], this.#deps.clock.wallTime());
  }

  async runRestoreTest(snapshotId: string, signal: AbortSignal): Promise<RestoreTestResult> {
    const opened = await this.open();
    this.#underTestId = snapshotId;
    const result = await this.#deps.runRestoreTest(snapshotId, opened, signal).finally(() => {
      if (this.#underTestId === snapshotId) this.#underTestId = null;
    });
    const { prunesAncestors } = this.#deps.config.retention;
    return result.outcome === 'proven' && prunesAncestors
      ? { ...result, ancestorsMayExpire: true }
      : result;
  }
}

/** Most nodes have no schedule, so the cron library is loaded on demand. */
async function scheduleOf({ config, clock }: ManagerDeps): Promise<SnapshotSchedule | null> {
  const { schedule, intervalMs } = config;
  if (schedule === null) return null;
  // Cron has whole minutes, so this is a whole number.
  const lateMs = randomInt(Math.min(maxJitterMs, intervalMs / 10));
  const { SnapshotSchedule } = await import('./snapshots/schedule.ts');
  return new SnapshotSchedule(schedule, { clock, lateMs });
}
