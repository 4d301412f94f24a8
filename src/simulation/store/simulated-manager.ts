import type { Observable } from 'rxjs';
import { planRetention } from '../../../machines/backup/retention.ts';
import type {
  FollowedChanges,
  PruneResult,
  RestoreTestStatus,
  SnapshotRestoreTest,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../../machines/backup/snapshot-facts.ts';
import { makeSnapshotId, utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import {
  type E2dEntry,
  isE2dEntry,
  type LogPosition,
  snapshotsByLineage,
} from '../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import {
  newestIfCurrent,
  ordinalAfter,
  storedLineageState,
} from '../../../machines/backup/stored-lineage.ts';
import type { MemberStatus } from '../../../machines/facts.ts';
import { votersKeyOf } from '../../../machines/quorum.ts';
import { findEntry } from '../../backup/catalogue/find.ts';
import {
  dataKey,
  metaKey,
  recordKey,
  restoreTestKey,
  uploadMarkerKey,
} from '../../backup/catalogue/layout.ts';
import { listChangeLogs, removeChangeLog } from '../../backup/chain/list-change-logs.ts';
import { ContinuousBackup, type LogOwner } from '../../backup/change-log/continuous-backup.ts';
import { findLogToContinue } from '../../backup/change-log/find-log-to-continue.ts';
import type { StartedSnapshot } from '../../backup/change-log/log-start.ts';
import { candidatesIn, toStoreReading } from '../../backup/snapshots/read-store.ts';
import { restoreTestStatus } from '../../backup/snapshots/restore-test-status.ts';
import { StoreWatch } from '../../backup/snapshots/store-watch.ts';
import { lastStoredChanges } from '../../backup/snapshots/take-and-upload-snapshot.ts';
import type { SnapshotConfig } from '../../config/node-config.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { readClusterRecord } from '../../etcd/membership/cluster-record.ts';
import type { SnapshotManager, SnapshotRequest } from '../../runtime/host.ts';
import { type Keyspace, sizeOf } from '../etcd/keyspace.ts';
import type { KeyspaceStream } from '../etcd/keyspace-stream.ts';
import type { E2dProcess } from '../machine.ts';
import { SimulatedSegments } from './simulated-segments.ts';
import type { SimulatedStore } from './simulated-store.ts';
import { StoreAccess } from './store-access.ts';
import { directoryOf, type StoredBody, simulatedEtcdVersion } from './stored-snapshot.ts';

interface ManagerOptions {
  readonly e2dProcess: E2dProcess;
  readonly store: SimulatedStore;
  readonly config: SnapshotConfig;
}

interface TakeOptions {
  readonly signal: AbortSignal;
  readonly onStarted?: (snapshot: StartedSnapshot) => void;
}

/** The simulated backup store as one e2d process uses it. */
export class SimulatedSnapshotManager implements SnapshotManager {
  readonly #process: E2dProcess;
  readonly #store: SimulatedStore;
  readonly #config: SnapshotConfig;
  readonly #access: StoreAccess;
  readonly #changes: ContinuousBackup;

  constructor({ e2dProcess, store, config }: ManagerOptions) {
    this.#process = e2dProcess;
    this.#store = store;
    this.#config = config;
    this.#access = new StoreAccess(e2dProcess, store);
    const deps = { clock: e2dProcess.time, config, onProblem: () => undefined };
    const open = () => e2dProcess.reach(async () => this.#access.view, false);
    const files = new SimulatedSegments(e2dProcess, this.#access);
    this.#changes = new ContinuousBackup({ ...deps, files, open });
    if (!this.#access.hasChanges) return;
    const lineage = async () => e2dProcess.machine.identity?.lineage ?? null;
    const remember = async (record: SnapshotRecord) => this.#recordLastSeen(record);
    // The watch stops with the process, like all its timers.
    new StoreWatch({ ...deps, lineage, revision: async () => null }, { open, remember }).begin();
  }

  openControl(): Promise<never> {
    return Promise.reject(new Error('Control files are not simulated.'));
  }

  scheduledAtMs(): null {
    return null;
  }

  areMissed(): boolean {
    return false;
  }

  async read(lineages: readonly string[], signal: AbortSignal): Promise<StoreReading> {
    const listing = await this.#access.list({ signal, withSuccessors: true });
    const requester = this.#access.seeker(lineages);
    return toStoreReading(listing, candidatesIn(listing, { keys: [] }, requester));
  }

  take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot> {
    return request.startsLog
      ? this.#changes.followDuring(request.endpoint, (onStarted) =>
          this.#take(request, { signal, onStarted }),
        )
      : this.#take(request, { signal });
  }

  async #take(
    request: SnapshotRequest,
    { signal, onStarted }: TakeOptions,
  ): Promise<TakenSnapshot> {
    const { endpoint, lineage } = request;
    const seen = await this.#access.list({ signal });
    const listed = storedLineageState(seen, lineage);
    const before = await endpoint.status({ signal });
    const { members: voters } = await endpoint.memberList({ signal });
    const now = { ...positionOf(before), members: voters, encryptionKeyId: null };
    const upToDate = newestIfCurrent(listed, now);
    if (upToDate !== null && upToDate.id !== request.replaces)
      return this.#toTakenSnapshot('skipped', upToDate);
    const snapshots = { ...this.#access.view, config: this.#config };
    const continuing = { ...request, snapshots, listing: seen, clock: this.#process.time, signal };
    const continuedLog = request.mayContinue && (await findLogToContinue(listed, now, continuing));
    if (continuedLog)
      return {
        ...this.#toTakenSnapshot('continued', continuedLog.record),
        atMs: continuedLog.atMs,
      };
    const { abandonedId } = this.#changes;
    const changes = await lastStoredChanges(snapshots, { ...request, seen, abandonedId, signal });
    const past = { ...listed, ...changes };
    const cluster = await readClusterRecord(endpoint, { signal });
    if (cluster?.lineage !== lineage) {
      throw new E2dError(`The cluster has lineage ${cluster?.lineage}, not ${lineage}.`, {
        code: 'E2D_WRONG_LINEAGE',
      });
    }
    const takenAtMs = this.#nowMs();
    const status = await endpoint.status({ signal });
    const { members } = await endpoint.memberList({ signal, linearizable: false });
    const { keyspace } = (await endpoint.snapshot({ signal })) as KeyspaceStream;
    const nowMs = this.#nowMs();
    const { random } = this.#process.machine;
    const idFields = { takenAtMs: nowMs, revision: status.revision, suffix: random.hexadecimal(6) };
    const stored = { sizeBytes: sizeOf(keyspace), sha256: keyspace.sha256 };
    const record: SnapshotRecord = {
      version: 1,
      id: makeSnapshotId(idFields),
      takenAt: utcSeconds(nowMs),
      lineage,
      parent: cluster.parent ?? null,
      ...positionOf(status),
      ordinal: ordinalAfter(past, positionOf(status)),
      members: members.map((member) => ({
        ...member,
        peerUrls: [...member.peerUrls],
        clientUrls: [...member.clientUrls],
      })),
      requiredSize: request.requiredSize,
      etcdVersion: status.version,
      e2dVersion: '0.0.0',
      stored,
      content: stored,
      compression: 'none',
      encryptionKeyId: null,
      hashKv: null,
      retention: this.#config.retention,
      trigger: request.trigger,
    };
    const start = { lineage, snapshotId: record.id, revision: record.revision };
    onStarted?.({ start, key: null, usersMark: undefined, takenAtMs });
    await this.#upload(record, keyspace, signal);
    this.#recordLastSeen(record);
    return this.#toTakenSnapshot('taken', record);
  }

  #recordLastSeen({ id, lineage, revision }: SnapshotRecord): void {
    this.#process.machine.lastSeen = { id, lineage, revision };
  }

  /**
   * Uploads the objects in the real manager's order. The one that completes the snapshot is last.
   */
  async #upload(record: SnapshotRecord, keyspace: Keyspace, signal: AbortSignal): Promise<void> {
    const { id, lineage, stored } = record;
    const create = (key: string, body: StoredBody) =>
      this.#access.create(key, body, { lineage, signal });
    await create(uploadMarkerKey(id), { kind: 'begun' });
    const { sizeBytes } = stored;
    await create(dataKey(id), { kind: 'data', keyspace, sizeBytes, damage: null });
    const written = await this.#access.read(dataKey(id), { signal });
    if (written.kind !== 'data' || written.damage !== null) throw corruptSnapshotError(id);
    await create(recordKey(id), { kind: 'record', record });
    await create(metaKey(id), { kind: 'meta' });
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

  async prune(lineage: string, signal: AbortSignal): Promise<PruneResult> {
    const { hasChanges, view } = this.#access;
    const { objects } = view.catalogue.store;
    const chains = hasChanges ? await listChangeLogs(objects, lineage, { signal }) : null;
    const { entries } = await this.#access.list({ signal });
    const [policy, chained] = [this.#config.retention, new Set(chains?.keys())];
    const plan = planRetention({ entries, lineage, policy, chained, nowMs: this.#nowMs() });
    for (const id of plan.refusal === null ? plan.unchained : []) {
      await removeChangeLog(objects, chains?.get(id) ?? [], { signal });
    }
    const expired = plan.verdicts.filter(({ keep }) => !keep);
    for (const { id } of expired) await this.#remove(id, lineage, signal);
    return {
      atMs: this.#process.time.nowMs(),
      kept: plan.verdicts.length - expired.length,
      removed: expired.length,
      refusal: plan.refusal,
    };
  }

  async #remove(id: string, lineage: string, signal: AbortSignal): Promise<void> {
    const rest = [...this.#store.objects.keys()].filter(
      (key) => directoryOf(key) === id && key !== metaKey(id) && key !== uploadMarkerKey(id),
    );
    for (const key of [metaKey(id), ...rest, uploadMarkerKey(id)]) {
      await this.#access.remove(key, { lineage, signal });
    }
  }

  async restoreTestStatus(lineage: string, signal: AbortSignal): Promise<RestoreTestStatus> {
    const ownSnapshots = await this.#ownEntries(lineage, signal);
    return restoreTestStatus(ownSnapshots, this.#process.time.wallTime());
  }

  async runRestoreTest(snapshotId: string, signal: AbortSignal): Promise<SnapshotRestoreTest> {
    const { entries } = await this.#access.list({ signal });
    const entry = findEntry(entries, snapshotId);
    const lineage = isE2dEntry(entry) ? entry.record.lineage : '';
    const body = await this.#access.read(dataKey(entry.id), { signal });
    const isIntact = body.kind === 'data' && body.damage === null;
    const nowMs = this.#nowMs();
    const restoreTest = {
      version: 1 as const,
      provenAt: utcSeconds(nowMs),
      outcome: isIntact ? ('proven' as const) : ('failed' as const),
      sentence: isIntact ? 'It was restored.' : 'Its hash differs.',
      keys: null,
      revision: null,
      rtoMs: isIntact ? 1_000 : null,
      etcdVersion: simulatedEtcdVersion,
    };
    await this.#access.create(
      restoreTestKey(entry.id, nowMs),
      { kind: 'proof', proof: restoreTest },
      { lineage, signal },
    );
    const { outcome, sentence, provenAt, rtoMs } = restoreTest;
    return { snapshotId, outcome, sentence, provenAt, rtoMs };
  }

  async #ownEntries(lineage: string, signal: AbortSignal): Promise<readonly E2dEntry[]> {
    const { entries } = await this.#access.list({ signal });
    return snapshotsByLineage(entries).get(lineage) ?? [];
  }

  #toTakenSnapshot(kind: TakenSnapshot['kind'], record: SnapshotRecord): TakenSnapshot {
    const { id, revision, raftIndex, members, stored } = record;
    const electorate = votersKeyOf(members);
    const atMs = this.#process.time.nowMs();
    return { kind, id, revision, raftIndex, electorate, storedBytes: stored.sizeBytes, atMs };
  }

  #nowMs(): number {
    return this.#process.time.wallTime().getTime();
  }
}

function positionOf({ revision, raftTerm, raftAppliedIndex }: MemberStatus): LogPosition {
  return { revision, raftTerm, raftIndex: raftAppliedIndex };
}

function corruptSnapshotError(id: string): E2dError {
  return new E2dError(`${id} is corrupt.`, { code: 'E2D_SNAPSHOT_CORRUPT' });
}
