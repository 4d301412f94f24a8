import { randomInt } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import type { Observable } from 'rxjs';
import { newestIfCurrent, pastOf, revisionsOf } from '../../../machines/backup/past.ts';
import type {
  FollowedChanges,
  ProofStatus,
  PruneResult,
  SnapshotProof,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../../machines/backup/snapshot-facts.ts';
import { type E2dEntry, histories } from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import type { NodeContext } from '../../../machines/node/context.ts';
import { electorateOf } from '../../../machines/quorum.ts';
import type { StoreAges } from '../../../machines/status-report.ts';
import type { Clock } from '../../clock/clock.ts';
import { deadline } from '../../clock/deadline.ts';
import type { SnapshotConfig } from '../../config/node-config.ts';
import { readControl } from '../../control-store/files/read-control.ts';
import type { MarkPlace, SeenSnapshot } from '../../disk/machine-mark.ts';
import { textOf } from '../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import type { SnapshotManager, SnapshotRequest } from '../../runtime/host.ts';
import { findEntry } from '../catalogue/find.ts';
import { pruneStore } from '../catalogue/prune.ts';
import { markStore } from '../catalogue/store-mark.ts';
import { ChangeKeeper, type LogOwner } from '../change-log/change-keeper.ts';
import { continueBehind } from '../change-log/continue-behind.ts';
import { segmentFilesIn } from '../change-log/segment-files.ts';
import { BackupHealth } from '../reports/backup-health.ts';
import type { BackupInputs } from '../reports/snapshot-status.ts';
import { proveEntry } from '../restore/prove-entry.ts';
import { clearProvingFolder, provingFolderOf } from '../restore/proving-folder.ts';
import type { ObjectStore } from '../store/object-store.ts';
import type { Seeker } from './backup-reader.ts';
import { ListToTake } from './list-to-take.ts';
import { type OpenSnapshots, openSnapshots } from './open-snapshots.ts';
import { proofStatus, proofTold } from './proof-status.ts';
import { candidatesIn, readingOf, seenByRestore } from './read-store.ts';
import { recogniser, rememberNewest, storeKnown } from './recognise-store.ts';
import type { SnapshotSchedule } from './schedule.ts';
import { type ClusterNow, StoreWatch } from './store-watch.ts';
import { type TakeRequest, takeInto } from './take-into.ts';

/** The greatest age of the latest hash of all live keys, and the pause where etcd gave none. */
const hashEveryMs = 3_600_000;
/** So many snapshots may stay beyond the number to be kept, for reasons of their own. */
const alwaysKept = 10;
/** The longest wait for a store that a rebuild can do without. */
const listWithinMs = 15_000;
/** Clusters with the same schedule write into one store at different moments of this time. */
const longestLateMs = 60_000;

export interface ManagerParts extends ClusterNow {
  readonly config: SnapshotConfig;
  readonly clock: Clock;
  readonly stateDir: string;
  /** Returns the programs of etcd as they are now. */
  readonly binaries: (signal: AbortSignal) => Promise<EtcdBinaries>;
  readonly onProblem: (sentence: string) => void;
  /** The node whose store it is: its machine remembers the store by that. */
  readonly node: MarkPlace;
}

/** The store that a node was configured with: opened when it is first needed, and kept open. */
export class StoreManager implements SnapshotManager {
  readonly #parts: ManagerParts;
  #opening: Promise<OpenSnapshots> | null = null;
  /**
   * The problems of the last reading, which are not told again: the store is read every moment, and
   * most of it stays as it is.
   */
  #toldProblems: readonly string[] = [];
  readonly health: BackupHealth;
  readonly #watch: StoreWatch;
  readonly #changes: ChangeKeeper;
  #schedule: SnapshotSchedule | null = null;
  readonly #toTake = new ListToTake();
  /** The number of snapshots that retention gave up, and that the service keeps for a time. */
  #lockedCount = 0;
  #secured: TakenSnapshot | null = null;
  /**
   * Settles once snapshots that were cut short are gone from the store: until then one of them may
   * show there, and the next would be skipped for it.
   */
  #undone: Promise<unknown> = Promise.resolve();
  /** The monotonic time at which etcd last failed to give a hash; null when it never did. */
  #hashMissedMs: number | null = null;

  constructor(parts: ManagerParts) {
    this.#parts = parts;
    const files = segmentFilesIn(parts.stateDir);
    this.#changes = new ChangeKeeper({ ...parts, files, open: () => this.open() });
    void scheduleOf(parts).then((schedule) => {
      this.#schedule = schedule;
    });
    this.#watch = new StoreWatch(parts, {
      open: () => this.open(),
      remember: (record) => this.#remember(record),
    });
    this.health = new BackupHealth(parts.clock, this.#watch);
  }

  /**
   * Opens the store, or returns the open one. Rejects when it cannot be opened; the next call tries
   * again.
   */
  async open(): Promise<OpenSnapshots> {
    const { config, node, onProblem } = this.#parts;
    this.#opening ??= openSnapshots(config, (url) => recogniser({ url, node, onProblem }));
    try {
      return await this.#opening;
    } catch (problem) {
      this.#opening = null;
      throw problem;
    }
  }

  /** Begins to watch the store for as long as it is open. */
  meet(): void {
    this.#watch.begin();
  }

  warnings(): readonly string[] {
    return this.#watch.warnings();
  }

  /** Returns what the status report needs to know about the backup. */
  told(context: NodeContext): BackupInputs & { readonly storeAges: StoreAges } {
    const backupHealth = this.health.report(context);
    return { storeAges: this.#watch.ages(), storing: this.#changes.report(), backupHealth };
  }

  scheduledAtMs(): number | null {
    return this.#schedule?.latestMs() ?? null;
  }

  areMissed(): boolean {
    return this.#watch.isStandingStill;
  }

  async #remember({
    id,
    lineage,
    revision,
    isChosen,
  }: Required<Pick<SeenSnapshot, 'id' | 'lineage' | 'revision'>> &
    Pick<SeenSnapshot, 'isChosen'>): Promise<void> {
    const { catalogue } = await this.open();
    const { node } = this.#parts;
    const seen = { id, lineage, revision, ...(isChosen ? { isChosen } : {}) };
    return rememberNewest({ url: catalogue.store.objects.place, node }, seen);
  }

  /**
   * Returns the newest snapshot of this cluster that this node has seen in the store; null for
   * none.
   */
  async newestSeen(): Promise<string | null> {
    return (await this.#known())?.newest?.id ?? null;
  }

  /** Returns for whom the store is read: a cluster with these lineages, and what is known here. */
  async seeker(lineages: readonly string[], signal: AbortSignal): Promise<Seeker> {
    const lastSeen = (await this.#known())?.newest;
    const { version: etcdVersion } = await this.#parts.binaries(signal);
    return { lineages, lastSeen, etcdVersion };
  }

  /**
   * Notes that the cluster is restored, as another lineage: what this machine has seen of the one
   * before is not what it looks for any more.
   */
  async noteRestored(plan: BootstrapPlan): Promise<void> {
    const seen = seenByRestore(plan);
    if (seen === null) return;
    const { onProblem } = this.#parts;
    this.#watch.noteNewer();
    await this.#remember(seen).catch((problem) => onProblem(textOf(problem)));
  }

  /**
   * S5: returns the revisions that clusters of this store are known to have come to. While it
   * cannot be read, that is what this machine remembers: a cluster is rebuilt all the same.
   */
  async revisionsSeen(signal: AbortSignal): Promise<readonly number[]> {
    const within = deadline(listWithinMs, signal);
    const known: number[] = [];
    try {
      known.push((await this.#known())?.newest?.revision ?? 0);
      const { catalogue } = await this.open();
      const { entries } = await catalogue.list({ signal: within });
      return [...revisionsOf(entries), ...known];
    } catch (problem) {
      signal.throwIfAborted();
      this.#parts.onProblem(textOf(problem));
      return known;
    }
  }

  async #known() {
    const { catalogue } = await this.open();
    return storeKnown({ url: catalogue.store.objects.place, node: this.#parts.node });
  }

  async close(): Promise<void> {
    await Promise.all([this.#watch.stop(), this.#changes.close()]);
    const opened = await this.#opening?.catch(() => null);
    opened?.close();
  }

  async read(lineages: readonly string[], signal: AbortSignal): Promise<StoreReading> {
    const snapshots = await this.open();
    const listing = await snapshots.catalogue.list({ signal, withHeirs: true });
    for (const problem of listing.problems) {
      if (!this.#toldProblems.includes(problem)) this.#parts.onProblem(problem);
    }
    this.#toldProblems = listing.problems;
    const seeker = await this.seeker(lineages, signal);
    const reading = readingOf(listing, candidatesIn(listing, snapshots, seeker));
    if (!snapshots.config.controlStore) return reading;
    const { commands, owner } = await readControl(snapshots.catalogue.store.objects, { signal });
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

  async take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    await this.#undone;
    const taking = this.#take(request, signal);
    const cutShort = () => {
      this.#undone = Promise.allSettled([this.#undone, taking]);
    };
    signal.addEventListener('abort', cutShort, { once: true });
    const taken = await taking;
    if (request.trigger === 'before-change') this.#secured = taken;
    return taken;
  }

  /** The snapshot that was taken last before a change: it holds what the change leaves behind. */
  get secured(): TakenSnapshot | null {
    return this.#secured;
  }

  async #take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    const snapshots = await this.open();
    const listing = await this.#toTake.list(snapshots.catalogue, request.lineage, { signal });
    if (listing.mark === null) await this.#mark(signal);
    const own = histories(listing.entries).get(request.lineage) ?? [];
    const past = pastOf(listing, request.lineage);
    const { raftAppliedIndex: raftIndex, ...status } = await request.endpoint.status({ signal });
    const { members } = await request.endpoint.memberList({ signal });
    const encryptionKeyId = snapshots.encryptionKey?.id ?? null;
    const now = { ...status, raftIndex, members, encryptionKeyId };
    const current = newestIfCurrent(past, now);
    if (current !== null && current.id !== request.replaces) {
      return { kind: 'skipped', ...this.#taken(current) };
    }
    const { clock, onProblem } = this.#parts;
    const continuing = { ...request, snapshots, listing, clock, signal };
    const behind = request.mayContinue && (await continueBehind(past, now, continuing));
    if (behind) return { kind: 'continued', ...this.#taken(behind.record), atMs: behind.atMs };
    const withHashKv = this.#wantsHash(own, request);
    const { abandonedId } = this.#changes;
    const taking = { ...request, seen: listing, abandonedId, clock, withHashKv, onProblem, signal };
    const save = (more: Pick<TakeRequest, 'onBegun'>) =>
      takeInto(snapshots, { ...taking, ...more });
    const record = await (request.startsLog
      ? this.#changes.followDuring(request.endpoint, (onBegun) => save({ onBegun }))
      : save({}));
    this.#toTake.noteTaken(record.id);
    if (withHashKv && record.hashKv === null) this.#hashMissedMs = this.#parts.clock.nowMs();
    this.#watch.noteNewer();
    await this.#remember(record).catch((problem) => this.#parts.onProblem(textOf(problem)));
    const most = (this.#parts.config.retention.count ?? Number.POSITIVE_INFINITY) + alwaysKept;
    const tooMany = own.length - this.#lockedCount >= most ? { isOneTooMany: true as const } : {};
    return { kind: 'taken', ...this.#taken(record), ...tooMany };
  }

  followChanges(snapshotId: string, endpoint: EtcdEndpoint): Observable<FollowedChanges> {
    return this.#changes.follow({ snapshotId, endpoint });
  }

  storeChanges(
    signal: AbortSignal,
    { areLast, owner }: { readonly areLast: boolean; readonly owner?: LogOwner | undefined },
  ): Promise<StoredChanges | null> {
    return areLast ? this.#changes.storeLast(signal, owner) : this.#changes.store(signal);
  }

  /**
   * Marks a store that has no mark: with the one that this machine knows, for nodes that are away
   * now know it too. To read it has this machine remember it.
   */
  async #mark(signal: AbortSignal): Promise<void> {
    const { catalogue } = await this.open();
    await markStore(catalogue.store.objects, { signal }, (await this.#known())?.id);
    await catalogue.mark({ signal });
  }

  async openControl(signal: AbortSignal): Promise<ObjectStore> {
    const { catalogue } = await this.open();
    await catalogue.mark({ signal });
    return catalogue.store.objects;
  }

  async prune(lineage: string, signal: AbortSignal): Promise<PruneResult> {
    const { catalogue, config } = await this.open();
    const { clock, onProblem } = this.#parts;
    const nowMs = clock.wallTime().getTime();
    const policy = config.retention;
    const report = await pruneStore(catalogue, { lineage, policy, nowMs, signal });
    await catalogue.store.cleanUp?.(nowMs, { signal }).catch((problem: unknown) => {
      signal.throwIfAborted();
      onProblem(textOf(problem));
    });
    this.#lockedCount = report.locked.length;
    for (const { id, reason } of report.failed) onProblem(`${id} could not be removed: ${reason}`);
    return {
      atMs: clock.nowMs(),
      kept: report.plan.verdicts.filter(({ keep }) => keep).length,
      removed: report.removed.length,
      refusal: report.plan.refusal,
      ...(report.reachableFrom === undefined ? {} : { reachableFrom: report.reachableFrom }),
    };
  }

  async proofs(lineage: string, signal: AbortSignal): Promise<ProofStatus> {
    const own = await ownEntries(await this.open(), lineage, signal);
    // A lost cluster goes on from the changes, whichever snapshots were taken since theirs.
    const base = own.filter(({ id }) => id === this.#changes.followedId);
    return proofStatus([...base, ...own], this.#parts.clock.wallTime());
  }

  async prove(snapshotId: string, signal: AbortSignal): Promise<SnapshotProof> {
    const snapshots = await this.open();
    const { entries } = await snapshots.catalogue.list({ signal });
    const { stateDir, clock } = this.#parts;
    const binaries = await this.#parts.binaries(signal);
    const folder = provingFolderOf(stateDir);
    await clearProvingFolder(stateDir);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    try {
      const parts = { snapshots, workDir: folder, clock, binaries, signal };
      return proofTold(snapshotId, await proveEntry(findEntry(entries, snapshotId), parts));
    } finally {
      await clearProvingFolder(stateDir);
    }
  }

  #taken({ id, revision, raftIndex, members, stored }: SnapshotRecord) {
    return {
      id,
      revision,
      raftIndex,
      electorate: electorateOf(members),
      storedBytes: stored.sizeBytes,
      atMs: this.#parts.clock.nowMs(),
    };
  }

  #wantsHash(own: readonly E2dEntry[], { startsLog }: SnapshotRequest): boolean {
    const missedMs = this.#hashMissedMs;
    if (missedMs !== null && this.#parts.clock.nowMs() - missedMs < hashEveryMs) return false;
    // Until there is a segment, only the hash lets another node continue the change log.
    if (startsLog) return true;
    const hashed = own.find(({ record }) => record.hashKv !== null);
    const nowMs = this.#parts.clock.wallTime().getTime();
    // One of the future was dated by a clock that was wrong.
    return hashed === undefined || Math.abs(nowMs - Date.parse(hashed.takenAt)) >= hashEveryMs;
  }
}

/** Most nodes have no schedule, so the cron library is loaded on demand. */
async function scheduleOf({ config, clock }: ManagerParts): Promise<SnapshotSchedule | null> {
  const { schedule, intervalMs } = config;
  if (schedule === null) return null;
  // Cron has whole minutes, so this is a whole number.
  const lateMs = randomInt(Math.min(longestLateMs, intervalMs / 10));
  const { SnapshotSchedule } = await import('./schedule.ts');
  return new SnapshotSchedule(schedule, { clock, lateMs });
}

/** Returns the snapshots that e2d took of the lineage, the newest first. */
async function ownEntries(
  { catalogue }: OpenSnapshots,
  lineage: string,
  signal: AbortSignal,
): Promise<readonly E2dEntry[]> {
  const { entries } = await catalogue.list({ signal });
  return histories(entries).get(lineage) ?? [];
}
