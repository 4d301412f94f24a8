import { externalLineages, latestHistoryOf } from '../../../../machines/backup/graph/graph.ts';
import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { lineageBefore, originOf } from '../../../../machines/backup/graph/series.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import {
  type StoredLineageState,
  storedLineageState,
  wasRolledBack,
} from '../../../../machines/backup/stored-lineage.ts';
import type { ClusterRecord } from '../../../../machines/facts.ts';
import { readClusterRecord } from '../../../adapters/etcd/e2d-keys/cluster-record.ts';
import type { Clock } from '../../../base/clock/clock.ts';
import { e2dVersion } from '../../../base/config/e2d-version.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import type { StartedSnapshot } from '../change-log/log-start.ts';
import { lastRevisionIn, listLatestChangeLogs } from '../change-log/segments/list-change-logs.ts';
import { continuesRun, type EtcdRun } from '../digests/etcd-run.ts';
import type { KeyDigests } from '../digests/key-digests.ts';
import { readHistoryEnd, type StoredEnd } from '../digests/stored-end.ts';
import type { Arbiter } from '../disputes/arbiter.ts';
import { disputeWarning } from '../disputes/dispute-status.ts';
import { settleDispute } from '../disputes/verdict-store.ts';
import type { SnapshotRequest } from '../host.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { snapshotSourceOf } from './member-snapshot-source.ts';
import { readLineageEnds } from './read-lineage-ends.ts';
import type { SaveEnvironment } from './save-snapshot.ts';
import type { OnProgress } from './snapshot-source.ts';
import { storeSnapshot } from './store-snapshot.ts';

export interface TakeRequest
  extends Pick<
    SnapshotRequest,
    | 'trigger'
    | 'lineage'
    | 'requiredSize'
    | 'endpoint'
    | 'machines'
    | 'external'
    | 'refutedLineage'
    | 'compareWithEarlier'
    | 'gossipLabel'
  > {
  readonly clock: Pick<Clock, 'wallTime'>;
  readonly environment?: SaveEnvironment | undefined;
  /** The etcd process behind the endpoint, if it is known. */
  readonly run?: EtcdRun | null;
  /** S38: the node of this etcd process has found that it continues the backup. */
  readonly isRevertRuledOut?: boolean;
  readonly arbiter?: Arbiter;
  /** S30: a change log keeps storing the writes if this snapshot fails. */
  readonly hasRunningLog?: boolean;
  /** A listing of the backup store, made before etcd is queried. */
  readonly seen: Pick<Listing, 'entries' | 'unknown'>;
  /** The snapshot whose change log is known to differ from etcd's history, if there is one. */
  readonly abandonedId?: string | null;
  /** As in `SnapshotCase`. */
  readonly hasNewDamage?: boolean;
  readonly hasUnconfirmedBranch?: boolean;
  readonly signal: AbortSignal;
  readonly onProblem: (message: string) => void;
  readonly onProgress?: OnProgress;
  readonly onStarted?: (snapshot: StartedSnapshot) => void;
  readonly onScanned?: (keys: KeyDigests, readFrom: number) => void;
}

/**
 * S6: takes a snapshot and uploads it under the lineage that the cluster itself reports. Throws
 * `E2D_WRONG_LINEAGE` if the caller gives a different one.
 */
export async function takeAndUploadSnapshot(
  snapshots: OpenSnapshots,
  request: TakeRequest,
): Promise<SnapshotRecord> {
  const { config, encryptionKey } = snapshots;
  const { endpoint, lineage, clock, signal, onProblem, seen, external } = request;
  const before = lineageBefore(seen.entries, lineage, external, request.refutedLineage);
  const compared = { ...request, lineage: before };
  const { storedEnd, ...changes } = await lastStoredChanges(snapshots, compared);
  const earlierRevision = before === lineage ? 0 : await revisionBefore(snapshots, compared);
  const past = { ...storedLineageState(seen, lineage), ...changes };
  const compareWithEarlier =
    past.newest === null ? await comparisonFrom(snapshots, compared, storedEnd) : undefined;
  const cluster = await checkedClusterRecord(request);
  const parent = cluster.parent ?? null;
  const { objects } = snapshots.catalogue.store;
  const ends = external ? {} : await readLineageEnds(objects, seen.entries, { ...request, parent });
  // Read this before the data, so that a change of users that the snapshot misses is detected
  // later.
  const usersMark =
    config.backupDelayMs === null ? null : await endpoint.usersMark({ signal }).catch(() => null);
  let passToLog: ((keys: KeyDigests | null) => void) | undefined;
  const record = await storeSnapshot(snapshots, {
    source: snapshotSourceOf(endpoint),
    listing: seen,
    describe: {
      lineage,
      parent,
      ...ends,
      ...(external && { external: originOf(seen.entries, lineage, external) }),
      ...(request.gossipLabel !== undefined && { gossipLabel: request.gossipLabel }),
      requiredSize: request.requiredSize,
      ...(usersMark === null ? {} : { usersMark }),
      ...(cluster.settings && { settings: { flags: cluster.settings.flags } }),
      e2dVersion: e2dVersion(),
      retention: config.retention,
      ...(request.machines && { machines: request.machines }),
      trigger:
        past.newest === null && cluster.parent !== undefined ? 'after-restore' : request.trigger,
    },
    past,
    judgedBy: {
      objects,
      signal,
      keys: snapshots.keys,
      entries: seen.entries,
      history: latestHistoryOf(seen.entries, compared.lineage).map((entry) => entry.record),
      isRevertRuledOut:
        request.isRevertRuledOut ?? continuesRun(request.run ?? null, storedEnd?.run),
      isOptional: request.trigger === 'request' || request.hasRunningLog === true,
      hasForked: past.changes?.differ === true,
      hasNewDamage: request.hasNewDamage,
      hasUnconfirmedBranch: request.hasUnconfirmedBranch,
      isRestored: parent !== null,
      earlierRevision,
      member: request.arbiter && { endpoint, arbiter: request.arbiter },
    },
    storedEnd,
    compareWithEarlier,
    run: request.run?.id,
    onStarted: ({ id: snapshotId, revision, takenAtMs }) =>
      request.onStarted?.({
        start: { lineage, snapshotId, revision },
        key: encryptionKey,
        takenAtMs,
        usersMark: usersMark ?? undefined,
        scanned: new Promise((resolve) => {
          passToLog = (keys) => resolve(keys?.at(revision) ?? null);
        }),
      }),
    onScanned: (keys, readFrom) => {
      request.onScanned?.(keys, readFrom);
      passToLog?.(keys);
    },
    onScanFailed: (error) => {
      onProblem(`Cannot read the snapshot's keys, so it is stored unverified: ${textOf(error)}`);
      passToLog?.(null);
    },
    signal,
    onLeftBehind: (key) => onProblem(`Cannot remove ${key} after a failed upload.`),
    wallTime: () => clock.wallTime(),
    ...request.environment,
    ...(request.onProgress === undefined ? {} : { onProgress: request.onProgress }),
  });
  const isNewHistory = past.newest?.record.ordinal === record.ordinal - 1;
  const { contradiction } = record;
  if (contradiction?.isDisputed) onProblem(disputeWarning(record.id, contradiction));
  else if (contradiction) {
    onProblem(
      `The backup has followed a damaged member, so ${record.id} starts a new history (S38).`,
    );
    const dispute = openDispute(seen.entries, before);
    if (dispute && request.arbiter?.mayEnd(dispute, before))
      await settleDispute(objects, dispute, { keys: snapshots.keys, signal });
  } else if (isNewHistory || wasRolledBack(past, record)) onProblem(rollbackMessage(past, record));
  else if (past.newest === null && record.followsRestore && !record.dataLoss) {
    onProblem(
      "The cluster was restored or reverted: its keys differ from the previous lineage's. The " +
        'discarded writes exist only in the backup store. See "e2d snapshot list --ranges".',
    );
  }
  request.arbiter?.writtenLineages.add(lineage);
  return record;
}

/** Always makes a linearizable read, so that the member's status is current afterwards. */
async function checkedClusterRecord({
  endpoint,
  lineage,
  external,
  signal,
}: TakeRequest): Promise<Pick<ClusterRecord, 'parent' | 'settings'>> {
  const bounds = { signal, isPatient: true };
  if (external !== undefined) return endpoint.linearizableRead(bounds).then(() => ({}));
  const cluster = await readClusterRecord(endpoint, bounds);
  if (cluster?.lineage !== lineage) throw wrongLineageError(lineage, cluster?.lineage ?? null);
  return cluster;
}

/** Failures that a retry can get past. A merge removes the segments that a listing has shown. */
const passingCodes = new Set(['E2D_STORE_UNREACHABLE', 'E2D_STORE_FAILED', 'E2D_STORE_MISSING']);

/**
 * Finds the last stored revision. Call it before asking etcd, so that a lower revision in etcd
 * means a rollback.
 */
async function lastStoredChanges(
  { config, catalogue, keys }: OpenSnapshots,
  { seen: listing, lineage, trigger, abandonedId, hasRunningLog, signal }: TakeRequest,
): Promise<Pick<StoredLineageState, 'changes'> & { readonly storedEnd: StoredEnd | null }> {
  const { objects } = catalogue.store;
  const latest = latestHistoryOf(listing.entries, lineage);
  const records = latest.map(({ record }) => record);
  // An operator's command does not know whether the nodes run continuous backup.
  const mayHaveLogs = config.backupDelayMs !== null || trigger === 'request';
  const changeLogs = await listLatestChangeLogs(objects, mayHaveLogs ? records : [], { signal });
  const source = { objects, keys, signal };
  const storedEnd = await readHistoryEnd(records, changeLogs, source).catch((error: unknown) => {
    // S38: a snapshot that was not compared hides damage, so it is retried while the change log
    // stores the writes. Otherwise, one unreadable object must not prevent all snapshots (S30).
    if (hasRunningLog && error instanceof E2dError && passingCodes.has(error.code)) throw error;
    return null;
  });
  const upTo = lastRevisionIn([...changeLogs.values()].flat());
  const differ = latest.some(({ id }) => id === abandonedId);
  return { storedEnd, changes: { upTo, differ } };
}

/** Notes where the cluster's backup ends now, because a second writer stores more meanwhile. */
async function comparisonFrom(
  snapshots: OpenSnapshots,
  request: TakeRequest,
  storedEnd: StoredEnd | null,
): Promise<TakeRequest['compareWithEarlier']> {
  const { compareWithEarlier, seen, lineage, external } = request;
  const last = externalLineages(seen.entries).find(({ name, clusterId }) =>
    storedEnd ? name === lineage : clusterId === external?.clusterId,
  );
  if (compareWithEarlier === undefined || last === undefined) return compareWithEarlier;
  const end =
    storedEnd ?? (await lastStoredChanges(snapshots, { ...request, lineage: last.name })).storedEnd;
  const before = end ? { newest: last.newest, end } : undefined;
  return (first, signal) => compareWithEarlier({ ...first, before }, signal);
}

/** Returns the last stored revision of the lineage that precedes this one in its cluster, or 0. */
async function revisionBefore(
  { config, catalogue }: OpenSnapshots,
  { seen, lineage, external, signal }: TakeRequest,
): Promise<number> {
  const all = externalLineages(seen.entries).filter((one) => one.clusterId === external?.clusterId);
  const earlier = all.find((_, at) => all[at - 1]?.name === lineage);
  if (earlier === undefined) return 0;
  const records = config.backupDelayMs === null ? [] : earlier.snapshots.map((one) => one.record);
  const logs = await listLatestChangeLogs(catalogue.store.objects, records, { signal });
  return Math.max(earlier.newest.record.revision, lastRevisionIn([...logs.values()].flat()));
}

function rollbackMessage(
  { newest, changes }: StoredLineageState,
  { id, revision }: SnapshotRecord,
): string {
  const before = newest?.record;
  const more = changes?.upTo ? ` and changes up to revision ${changes.upTo}` : '';
  return (
    `The cluster was reverted: it is at revision ${revision}, but the backup store has ` +
    `snapshot ${before?.id} at revision ${before?.revision}${more}. The discarded writes exist ` +
    `only in the backup store. ${id} now counts as the newest snapshot.`
  );
}

function wrongLineageError(expected: string, actual: string | null): E2dError {
  return new E2dError(
    `Cannot take a snapshot: the cluster reports lineage ${actual ?? 'none'}, but this node ` +
      `expects ${expected}.`,
    { code: 'E2D_WRONG_LINEAGE', remedy: 'Nothing was written to the backup store (S6).' },
  );
}
