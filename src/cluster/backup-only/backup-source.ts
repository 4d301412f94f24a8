import { randomBytes } from 'node:crypto';
import {
  type ExternalLineage,
  lineagesOfCluster,
} from '../../../machines/backup/graph/external-lineages.ts';
import { externalLineages } from '../../../machines/backup/graph/graph.ts';
import type { TakenSnapshot } from '../../../machines/backup/snapshot-facts.ts';
import type { Series } from '../../../machines/backup/snapshot-record.ts';
import {
  type Doubt,
  isDoubt,
  type LineageEvidence,
  positionOf,
  unproved,
} from '../../../machines/backup-only/continuity.ts';
import type { ConnectedSource, SourceReading } from '../../../machines/backup-only/facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type { ErrorInfo } from '../../../machines/facts.ts';
import { votersOf } from '../../../machines/quorum.ts';
import type { DataLossReport } from '../../../machines/status-report.ts';
import { EtcdError, plainErrorOf, toEtcdError } from '../../adapters/etcd/client/etcd-error.ts';
import { untilAborted } from '../../adapters/object-stores/retry.ts';
import {
  isFullError,
  isStoreOutage,
  storeError,
} from '../../adapters/object-stores/store-error.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { anySignal, deadline, hasExpired } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import type { EtcdRun } from '../backup/digests/etcd-run.ts';
import { DamagedMemberError } from '../backup/disputes/damaged-member-error.ts';
import type { SnapshotRequest } from '../backup/host.ts';
import type { Listing } from '../backup/listing/read-catalogue.ts';
import type { StoreManager } from '../backup/manager.ts';
import { toErrorInfo } from '../shared/to-error-data.ts';
import { removeAbandonedUploads } from './abandoned-uploads.ts';
import { lineageToContinue, seriesToJoin } from './choose-lineage.ts';
import { LossWatch } from './data-loss/loss-watch.ts';
import type { ReadVersions } from './data-loss/read-versions.ts';
import { handOver } from './handover.ts';
import { HistoryCheck } from './history-check.ts';
import { usableMemberUrls } from './member-urls.ts';
import { OtherClusters } from './other-clusters.ts';
import { type ResumePoint, ResumePointWriter } from './resume-point.ts';
import {
  checkSource,
  type OpenSource,
  openSource,
  type SourceAccess,
} from './source-connection.ts';

const checkEveryMs = 2_000;
/** e2d switches to another member after failures for this long. An election takes less time. */
const maxFailingMs = 5_000;
const slowStoreMs = 10_000;
const unreadWaitMs = 60_000;
const uploadTimeoutMs = 30_000;
const cleanUpTimeoutMs = 10_000;
const pruneEveryMs = 60_000;
const finishTimeoutMs = 45_000;
const reconnectTimeoutMs = 3_000;
const finalCheckTimeoutMs = 3_000;
const stoppedUnverified =
  'Stopping before etcd was compared with the backup. The last writes stay unverified until e2d ' +
  'backup starts again.';

export interface SourceDeps extends SourceAccess {
  readonly clock: Clock;
  readonly backup: StoreManager;
  readonly log: Pick<Log, 'info' | 'warn'>;
  readonly readVersions: ReadVersions;
  /** Without it, a crash always ends the lineage. */
  readonly resumePoint?: ResumePoint;
  /** The simulation replaces the random names of lineages and runs. */
  readonly newLineage?: () => string;
}

/** A connection, and the lineage that it is backed up in. */
interface Current extends OpenSource {
  readonly lineage: string;
  readonly series: Series | undefined;
  /** A connection reaches only one etcd process. */
  readonly run: EtcdRun;
  /** Null if the lineage began with this connection. */
  readonly check: HistoryCheck | null;
}

/** The cluster that `e2d backup` backs up, and the lineage that it currently writes. */
export class BackupSource {
  readonly #deps: SourceDeps;
  readonly #others: OtherClusters;
  readonly #losses: LossWatch;
  /** The latest connection. It stays here after it is lost, as the evidence for the next. */
  #current: Current | null = null;
  /** Read once, because e2d may wait a long time for its first connection. */
  #storedAtStart: readonly ExternalLineage[] | undefined;
  #unreadSinceMs: number | undefined;
  /** Settles once the latest snapshot is either stored or removed again. */
  #taking: Promise<unknown> = Promise.resolve();
  #prunedAtMs = -Infinity;
  readonly #resumePoint: ResumePointWriter;
  /** The latest lineage that is known to have a snapshot. */
  #storedLineage: string | null = null;
  /** S6: since when this cluster has been backed up, in case another prunes all its snapshots. */
  #backedUp: { readonly clusterId: string; readonly clusterSinceMs: number } | null = null;
  #refutedLineage: string | undefined;
  #awaited: 'store' | 'etcd' = 'store';

  constructor(deps: SourceDeps) {
    this.#deps = deps;
    this.#others = new OtherClusters(deps);
    this.#losses = new LossWatch(deps);
    this.#resumePoint = new ResumePointWriter(deps.resumePoint, (error) =>
      deps.log.warn(
        `Cannot write to the state directory, so a crash may start a new lineage: ${textOf(error)}`,
      ),
    );
  }

  get warnings(): readonly string[] {
    return this.#others.warnings;
  }

  get dataLoss(): DataLossReport | undefined {
    return this.#losses.report;
  }

  /** What `connect` is waiting for, while it runs. */
  get awaited(): 'store' | 'etcd' {
    return this.#awaited;
  }

  /** Null before the first connection. */
  get current(): Pick<Current, 'endpoint' | 'lineage' | 'status' | 'run' | 'check'> | null {
    return this.#current;
  }

  async connect(signal: AbortSignal, open = openSource): Promise<ConnectedSource> {
    const previous = this.#current;
    previous?.endpoint.close();
    // The cluster may be gone, so the changes that were received come first.
    await this.#awaitStore(this.#uploadReceived(signal)).catch(() => undefined);
    const cluster = await this.#awaitStore(this.#knownCluster(signal));
    const known = { failedUrl: previous?.endpoint.url, foreign: this.#others.found, ...cluster };
    this.#awaited = 'etcd';
    const { urls, log } = this.#deps;
    const { arbiter } = this.#deps.backup;
    const refused: OpenSource[] = [];
    const refuse = (candidate: OpenSource) => {
      if (!this.#isDamaged(candidate)) return;
      refused.push(candidate);
      throw new DamagedMemberError(candidate.endpoint.url);
    };
    const access = { ...this.#deps, refuse };
    const source = await open(access, known, signal)
      .catch((error: unknown) => {
        // S30: before the first snapshot, only the damaged member can name the others.
        if (known.cluster !== null || refused[0] === undefined) throw error;
        return open(access, { ...known, ...this.#membersOf(refused[0]) }, signal);
      })
      .catch((error: unknown) => {
        arbiter.noteChoice(refused[0]?.status.memberId ?? null);
        throw error;
      })
      .finally(() => {
        this.#awaited = 'store';
      });
    arbiter.noteChoice(null);
    const { endpoint, status, reading } = source;
    try {
      const listing = await this.#awaitStore(this.#listStore(signal));
      if (previous === null) await this.#cleanUp(listing, signal);
      const continued = await this.#findLineage(source, signal).catch((error: unknown) => {
        // S1: an outage of the backup store ends no lineage. etcd keeps the changes meanwhile.
        if (isStoreOutage(error)) throw error;
        return unproved(textOf(error));
      });
      const series = await this.#findSeries(source, continued, signal);
      signal.throwIfAborted();
      endpoint.lost.throwIfAborted();
      const { lineage } = this.#begin(source, continued, series);
      this.#losses.note(listing.entries, lineage);
      if (!urls.includes(endpoint.url)) {
        const damaged = refused.map((one) => one.endpoint.url).find((url) => urls.includes(url));
        log.warn(
          `No member in --etcd-endpoints is usable, so e2d uses the member at ${endpoint.url}. ` +
            (damaged === undefined
              ? 'If they were replaced, update the option.'
              : `The data at ${damaged} is damaged or disputed (S38).`),
        );
      }
      await this.#updateResumePoint();
      const { memberId, clusterId } = status;
      const requiredSize = votersOf(reading.observation?.members ?? []).length;
      const names = { name: 'backup', nodeId: '', peerUrl: '' };
      const identity = { ...names, requiredSize, memberId, clusterId, lineage, plan: null };
      return { identity, reading };
    } catch (error) {
      endpoint.close();
      if (isFullError(error)) await this.#makeRoom(signal);
      throw error;
    }
  }

  /** A backup store that accepts connections and never answers fails only much later. */
  #awaitStore<Result>(request: Promise<Result>): Promise<Result> {
    const { clock, log } = this.#deps;
    const warn = () =>
      log.warn('Waiting for the backup store to answer. Nothing is backed up until it does.');
    const timer = clock.setTimeout(warn, slowStoreMs);
    return request.finally(() => clock.clearTimeout(timer));
  }

  /**
   * Removes abandoned uploads. A short deadline keeps this from delaying the backup, and the next
   * start removes the rest.
   */
  async #cleanUp(listing: Listing, stop: AbortSignal): Promise<void> {
    const { backup, clock, log, timers } = this.#deps;
    const { catalogue } = await backup.open();
    const signal = deadline(cleanUpTimeoutMs, stop, timers);
    await removeAbandonedUploads(catalogue, listing, {
      nowMs: clock.wallTime().getTime(),
      signal,
    }).catch((error: unknown) =>
      log.warn(`Cannot remove interrupted uploads from the backup store: ${textOf(error)}`),
    );
  }

  /** S30: the chart prunes only while it is connected, and connecting waits for an upload. */
  async #makeRoom(signal: AbortSignal): Promise<void> {
    const { backup, clock, log } = this.#deps;
    if (this.#current === null || clock.nowMs() - this.#prunedAtMs < pruneEveryMs) return;
    await backup
      .prune(this.#current.lineage, signal)
      .catch((error: unknown) => log.warn(`Cannot prune the full backup store: ${textOf(error)}`));
    this.#prunedAtMs = clock.nowMs();
  }

  /** Checks the source until its connection or its lineage ends, and resolves to the cause. */
  async watch(onReading: (reading: SourceReading) => void, stop: AbortSignal): Promise<ErrorInfo> {
    const { clock, log } = this.#deps;
    let answeredMs = clock.nowMs();
    const { endpoint, check } = this.#require();
    const signal = anySignal([stop, endpoint.lost, check?.refuted]);
    for (;;) {
      const current = this.#require();
      const own = { ...clusterOf(current), hasLostData: this.dataLoss !== undefined };
      void this.#others.refresh(endpoint, own).then((warnings) => {
        for (const warning of warnings) log.warn({ rule: 'S22' }, `${warning}.`);
      });
      void this.#losses.refresh(signal);
      try {
        await pause(checkEveryMs, clock, signal);
        const { status, reading } = await checkSource(endpoint, clock, signal);
        if (this.#isDamaged(current)) return new DamagedMemberError(endpoint.url).toInfo();
        stop.throwIfAborted();
        this.#current = { ...current, status, reading };
        void this.#updateResumePoint();
        answeredMs = reading.atMs;
        onReading(reading);
      } catch (error) {
        if (signal.aborted) return toErrorInfo(signal.reason);
        if (clock.nowMs() - answeredMs > maxFailingMs) return plainErrorOf(error);
      }
    }
  }

  async take(
    input: NodeEffects['takeSnapshot']['input'],
    signal: AbortSignal,
  ): Promise<TakenSnapshot> {
    const { endpoints: _, clusterId: __, ...request } = input;
    return this.#take(request, signal);
  }

  /** Takes a snapshot for an operator. The change log continues alongside it. */
  async save(signal: AbortSignal): Promise<TakenSnapshot> {
    if (this.#current?.endpoint.lost.aborted !== false) {
      throw new E2dError('Cannot take a snapshot, because e2d backup is not connected.', {
        code: 'E2D_ETCD_FAILED',
        remedy: 'Run "e2d status" to see why.',
      });
    }
    // Otherwise a stored snapshot of another history could be reported as current.
    await this.#current.check?.confirmed(signal);
    const requiredSize = votersOf(this.#current.reading.observation?.members ?? []).length;
    return this.#take({ trigger: 'request', requiredSize }, signal);
  }

  async #take(request: Omit<SnapshotRequest, 'lineage' | 'endpoint'>, signal: AbortSignal) {
    const current = this.#require();
    // One at a time, so that the second sees the first in the backup store.
    const taking = this.#taking.then(() =>
      this.#deps.backup.take({ ...request, ...this.#requestFor(current) }, signal),
    );
    this.#taking = taking.catch(() => undefined);
    const taken = await taking;
    this.#storedLineage = current.lineage;
    this.#backedUp = this.#sinceOf(current.status);
    await this.#updateResumePoint();
    return taken;
  }

  /** S30: stores every write so far, and then hands the lineage over to the next process. */
  async finish(stop: AbortSignal): Promise<void> {
    if (this.#current === null) return;
    const signal = deadline(finishTimeoutMs, stop, this.#deps.timers);
    try {
      // A call to a hung network share cannot be cancelled.
      await untilAborted(this.#finish(signal), signal);
    } catch (cause) {
      if (cause instanceof E2dError && cause.code === 'E2D_DISK') throw cause;
      const message = `Cannot upload the last writes to the backup store: ${textOf(cause)}`;
      const remedy = 'They are still in etcd. e2d takes a snapshot when it starts again.';
      throw new E2dError(message, { code: 'E2D_STORE_FAILED', remedy, cause });
    }
  }

  close(): void {
    this.#current?.endpoint.close();
  }

  async #finish(signal: AbortSignal): Promise<void> {
    const { backup, log } = this.#deps;
    await this.#storeLastWrites(signal);
    const current = this.#require();
    current.endpoint.close();
    await this.#uploadReceived(signal);
    const evidence = evidenceOf(current);
    await this.#resumePoint.remove().catch((error: unknown) => {
      throw explainDiskError(error);
    });
    if (await handOver(await backup.open(), evidence, { signal })) {
      log.info(`Stopped. The next start can continue lineage ${current.lineage}.`);
    } else {
      log.warn(`Stopped before the first snapshot of lineage ${current.lineage} was stored.`);
    }
  }

  async #storeLastWrites(signal: AbortSignal): Promise<void> {
    const { log, clock } = this.#deps;
    try {
      if (this.#isDamaged(this.#require())) this.close();
      if (this.#require().endpoint.lost.aborted) await this.connect(signal, openQuickly);
      const { endpoint } = this.#require();
      await checkSource(endpoint, clock, signal);
      const revision = await this.#flush(signal);
      log.info(`The backup is complete up to revision ${revision}.`);
      const { status } = await checkSource(endpoint, clock, signal);
      this.#current = { ...this.#require(), status };
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      log.warn({ rule: 'S30' }, `Cannot read the last writes from etcd: ${error.message}`);
    }
  }

  /** S30: the writes are stored first. If they are of another history, they get a new lineage. */
  async #flush(signal: AbortSignal): Promise<number> {
    const { backup, log, timers } = this.#deps;
    const current = this.#require();
    const { check, reading } = current;
    const requiredSize = votersOf(reading.observation?.members ?? []).length;
    const request = { ...this.#requestFor(current), requiredSize };
    const flushing = backup.flush({ ...request, trigger: 'interval' }, signal);
    await Promise.allSettled([flushing]);
    await check?.confirmed(deadline(finalCheckTimeoutMs, signal, timers)).catch(() => {
      if (check.doubt === null) log.warn({ rule: 'S35' }, stoppedUnverified);
    });
    if (!check?.doubt) return flushing;
    await this.#uploadReceived(signal);
    this.#begin(current, check.doubt, await this.#findSeries(current, check.doubt, signal));
    return this.#flush(signal);
  }

  /** Ends all work of a connection, and uploads the changes that it has received. */
  async #uploadReceived(signal: AbortSignal): Promise<void> {
    if (this.#current === null) return;
    await this.#taking;
    const { backup } = this.#deps;
    const { place } = (await backup.open()).catalogue.store.objects;
    const limit = deadline(uploadTimeoutMs, signal, this.#deps.timers);
    await backup.storeReceived(limit).catch((error: unknown) => {
      if (!hasExpired(limit)) throw error;
      throw storeError('unreachable', { place, doing: 'upload the changes', cause: error });
    });
  }

  async #listStore(signal: AbortSignal) {
    const { backup } = this.#deps;
    const listing = await (await backup.open()).catalogue.list({ signal });
    backup.arbiter.verdicts.note(listing);
    return listing;
  }

  #isDamaged({ status, reading }: OpenSource): boolean {
    const voters = votersOf(reading.observation?.members ?? []);
    return this.#deps.backup.arbiter.isDamaged({ ...status, voters });
  }

  #membersOf(source: OpenSource) {
    const cluster = clusterOf(source);
    return { cluster, memberUrls: usableMemberUrls(cluster.members, this.#deps.urls) };
  }

  /**
   * S22: if no lineage is known, any endpoint's cluster is backed up. So a failed read must not look
   * like a missing lineage. It only delays the backup, because it may never succeed (S30).
   */
  async #storedLineages(signal: AbortSignal): Promise<readonly ExternalLineage[]> {
    const { entries, unknown } = await this.#listStore(signal);
    const lineages = externalLineages(entries);
    const unread = unknown.find(({ isOwn, isBroken }) => isOwn && !isBroken);
    if (unread === undefined || lineages.some((one) => this.#hadEndpoint(one))) return lineages;
    const nowMs = this.#deps.clock.nowMs();
    this.#unreadSinceMs ??= nowMs;
    if (nowMs - this.#unreadSinceMs >= unreadWaitMs) return lineages;
    throw new E2dError(`Cannot tell yet which cluster was backed up before. ${unread.problem}`, {
      code: 'E2D_STORE_FAILED',
      remedy: 'Check the access to the backup store. After a minute, e2d ignores that snapshot.',
    });
  }

  #hadEndpoint({ endpoints }: ExternalLineage): boolean {
    return endpoints.some((url) => this.#deps.urls.includes(url));
  }

  async #knownCluster(signal: AbortSignal) {
    const { urls } = this.#deps;
    if (this.#current !== null) return this.#membersOf(this.#current);
    this.#storedAtStart ??= await this.#storedLineages(signal);
    // S22: the backup store may be shared, or the operator may have moved on to another cluster.
    const last =
      this.#storedAtStart.find((one) => this.#hadEndpoint(one)) ?? this.#storedAtStart[0];
    if (last === undefined) return { cluster: null };
    const { clusterId, newest } = last;
    const { members } = newest.record;
    const ofCluster = lineagesOfCluster(last, this.#storedAtStart);
    const isMeant =
      this.#hadEndpoint(last) &&
      this.#storedAtStart
        .filter((one) => this.#hadEndpoint(one))
        .every((lineage) => ofCluster.includes(lineage));
    // S40: the alarm continues across a restart, also while etcd is down.
    if (isMeant) this.#losses.note(last.snapshots, last.name);
    const memberUrls = isMeant ? usableMemberUrls(members, urls) : [];
    return { cluster: { clusterId, members }, memberUrls };
  }

  /** Keeps the previous lineage's resume point until the new lineage has a snapshot. */
  async #updateResumePoint(): Promise<void> {
    const current = this.#require();
    if (current.lineage === this.#storedLineage)
      await this.#resumePoint.update(evidenceOf(current));
  }

  async #findLineage({ status }: OpenSource, signal: AbortSignal) {
    await this.#uploadReceived(signal);
    if (this.#current?.check?.doubt) return this.#current.check.doubt;
    const store = await this.#deps.backup.open();
    const own = this.#current && evidenceOf(this.#current);
    const crashed = own === null ? await this.#deps.resumePoint?.read() : null;
    return lineageToContinue(own, { status, store, signal }, crashed);
  }

  async #findSeries({ status }: OpenSource, result: LineageEvidence | Doubt, signal: AbortSignal) {
    return seriesToJoin(result, { status, store: await this.#deps.backup.open(), signal });
  }

  /** `continued` is either the lineage to continue, or the reason to start a new one. */
  #begin(source: OpenSource, continued: LineageEvidence | Doubt, series?: Series): Current {
    const {
      backup,
      clock,
      log,
      newLineage: newName = () => randomBytes(8).toString('hex'),
    } = this.#deps;
    const isNew = isDoubt(continued);
    const lineage = isNew ? newName() : continued.lineage;
    const { endpoint } = source;
    const start = `Backing up cluster ${source.status.clusterId} from ${source.endpoint.url}`;
    if (isNew) {
      log[this.#current === null ? 'info' : 'warn'](
        { rule: 'S26', news: 'lineage.started' },
        `${start} in the new lineage ${lineage}, because ${continued.text.replace(/\.$/, '')}.`,
      );
    } else {
      log.info({ rule: 'S35' }, `${start}, and comparing it with lineage ${lineage}.`);
    }
    if (!isNew) this.#storedLineage = lineage;
    const run = { id: newName(), witnessed: new Set<string>() };
    const compare = (signal: AbortSignal) => backup.compare({ lineage, endpoint }, signal);
    const { lost } = endpoint;
    const check = isNew ? null : new HistoryCheck({ lineage, compare, lost, clock, log });
    if (this.#current?.check?.doubt) this.#refutedLineage = this.#current.lineage;
    this.#current = { ...source, lineage, series, run, check };
    return this.#current;
  }

  /** S26: the lineage and the endpoint always come from the same connection. */
  #requestFor({ lineage, series, endpoint, status, check }: Current) {
    const origin = { clusterId: status.clusterId, endpoints: this.#deps.urls };
    // Only a process that has backed up another cluster knows that this one came after it.
    const since = this.#backedUp && this.#sinceOf(status);
    const external = { ...origin, ...since, ...(series && { series }) };
    const beforeSaving = async (signal: AbortSignal) => check?.confirmed(signal);
    const checked = check && ({ isRevertRuledOut: true } as const);
    return {
      lineage,
      endpoint,
      external,
      refutedLineage: this.#refutedLineage,
      beforeSaving,
      compareWithEarlier: (first, signal) => this.#losses.compare(first, signal),
      ...checked,
    } satisfies Partial<SnapshotRequest>;
  }

  #sinceOf({ clusterId }: Current['status']) {
    if (this.#backedUp?.clusterId === clusterId) return this.#backedUp;
    return { clusterId, clusterSinceMs: this.#deps.clock.wallTime().getTime() };
  }

  #require(): Current {
    if (this.#current === null) throw new Error('e2d has not connected to etcd yet');
    return this.#current;
  }
}

/** An etcd that is down must not hold up a stop. */
const openQuickly: typeof openSource = (access, known, stop) =>
  openSource(access, known, deadline(reconnectTimeoutMs, stop, access.timers)).catch(
    (error: unknown) => {
      stop.throwIfAborted();
      throw toEtcdError(error);
    },
  );

function clusterOf({ status, reading }: OpenSource) {
  const { clusterId, revision } = status;
  return { clusterId, revision, members: reading.observation?.members ?? [] };
}

function evidenceOf({ lineage, status }: Current): LineageEvidence {
  const { clusterId } = status;
  return { lineage, clusterId, position: positionOf(status) };
}
