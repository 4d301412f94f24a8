import { finishDeadlineMs } from '../../../machines/backup/lifetime.ts';
import type { FinishedBackup } from '../../../machines/backup/snapshot-facts.ts';
import { areInSameHistory } from '../../../machines/backup/snapshot-order.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { LogOwner } from '../backup/change-log/continuous-backup.ts';
import { stoppedLogSource } from '../backup/change-log/log-source.ts';
import type { HistoryVerdict } from '../backup/digests/compare-history.ts';
import type { RunsHost, SnapshotManager } from '../backup/host.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { DiskHost } from '../disk/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import { firstSnapshotOf } from './first-snapshot.ts';
import {
  BackupAheadError,
  type BackupEnd,
  type HasShutdownHost,
  type ShutdownHost,
  type SnapshotBase,
  type StoppedData,
} from './host.ts';
import { reportedPosition } from './reported-position.ts';

export type FinishingHost = HasShutdownHost &
  RunsHost &
  Pick<DiskHost, 'readIdentity'> & {
    readonly snapshots: Pick<SnapshotManager, 'storeChanges' | 'compareStopped'> | null;
  };

type Resources = Pick<
  NodeResources<FinishingHost>,
  'host' | 'etcd' | 'endpoints' | 'clock' | 'ownPlace'
>;
type Request = NodeEffects['finishBackup']['input'];

/** A backup store that does not answer must not hold up a stop or a rollback for long. */
const listingTimeoutMs = 10_000;
/** If the comparison takes longer, the last writes are uploaded meanwhile. */
const uploadAfterMs = 15_000;
/** How long members that stop together may take to report that. */
const reportsTimeoutMs = 15_000;
const reportsPollMs = 1_000;
/** Long enough for the remaining members to elect a leader. */
const quorumTimeoutMs = 2_500;
/** The steps whose time grows with the database share all the time that the stop has. */
export const longestFinishMs = finishDeadlineMs - 2_500;

/**
 * S30: stores what the backup lacks of a member whose etcd has stopped. A member has applied every
 * write that it acknowledged, so once each has done this, the backup has them all. Trouble with the
 * backup store is part of the result, because the stop or restore continues anyway (S19).
 */
export async function finishBackup(
  resources: Resources,
  request: Request,
  cancelled: AbortSignal,
): Promise<FinishedBackup> {
  const host = requireBackupStore({ snapshots: resources.host.shutdown ?? null });
  const data = await host.readStoppedData();
  const possibleRevision = await acknowledgedRevisionOf(data, resources);
  let progress: Progress = { storedRevision: null };
  const onProgress = (latest: Progress) => {
    progress = latest;
  };
  const owner = { lineage: request.lineage, endpoint: stoppedLogSource(data, host.history) };
  const [startedMs, signal] = [resources.clock.nowMs(), cancelled];
  const finishing = { resources, host, request, startedMs, data, owner, signal, onProgress };
  const problem = await within(longestFinishMs, finishing, storeLastWrites).catch(textOf);
  cancelled.throwIfAborted();
  const { revision } = data;
  return { revision, possibleRevision, ...progress, ...(problem !== null && { problem }) };
}

/** etcd flushes its database on a graceful exit. After a kill, only the log has the last writes. */
export async function acknowledgedRevisionOf(
  { revision, loggedRevision }: StoppedData,
  { etcd }: Pick<Resources, 'etcd'>,
): Promise<number> {
  return (await etcd?.exited)?.reason.kind === 'stopped' ? revision : loggedRevision;
}

type Progress = Pick<FinishedBackup, 'storedRevision' | 'isUnconfirmed' | 'isLeftToPeers'>;
type Outcome = { readonly problem: string | null } | { readonly snapshotBase: SnapshotBase };

const unconfirmed = { storedRevision: null, isUnconfirmed: true } as const;
const othersServe = 'Other members still serve, and will back them up.';

interface Compared {
  readonly end: BackupEnd;
  readonly verdict: HistoryVerdict;
  /** Why the comparison failed, if it did. */
  readonly failure?: string;
}

interface Finishing {
  readonly resources: Resources;
  readonly host: ShutdownHost;
  readonly request: Request;
  readonly signal: AbortSignal;
  readonly startedMs: number;
  readonly data: StoppedData;
  readonly owner: LogOwner;
  readonly onProgress: (progress: Progress) => void;
}

/**
 * Continues the change log, which keeps every revision restorable. A snapshot is the fallback.
 * Returns why the backup still lacks writes, or null.
 */
function storeLastWrites(finishing: Finishing): Promise<string | null> {
  return compareAndStore(finishing).catch((error: unknown) => {
    if (error instanceof BackupAheadError) return compareAndStore(finishing, { isRetry: true });
    throw error;
  });
}

async function compareAndStore(
  finishing: Finishing,
  retry: Pick<SnapshotBase, 'isRetry'> = {},
): Promise<string | null> {
  const { resources, host, data, owner, signal } = finishing;
  const outcome = await continueLog(finishing);
  if ('problem' in outcome) return outcome.problem;
  if (await clusterServes(finishing)) return othersServe;
  const run = resources.host.runs?.runOf(owner.endpoint)?.id;
  const memberId = (await resources.host.readIdentity())?.memberId;
  await host.saveStoppedData({ ...outcome.snapshotBase, ...retry, run, memberId }, signal);
  finishing.onProgress({ storedRevision: data.revision });
  return null;
}

async function continueLog(finishing: Finishing): Promise<Outcome> {
  const { resources, host, request, data, signal } = finishing;
  const end = await readEnd(finishing);
  if (end === null) {
    const listing = await (await host.open(signal)).catalogue.list({ signal });
    const first = firstSnapshotOf(
      await resources.host.readIdentity(),
      { ...data, ...request, machine: resources.ownPlace?.()?.machine },
      listing,
    );
    if (first === null) return { problem: 'The backup store has no snapshot of this cluster.' };
    return { snapshotBase: first };
  }
  // S6: after an interrupted restore, the data directory may already hold the new lineage.
  if (!end.newest.record.members.some(({ id }) => data.memberIds.includes(id))) {
    return {
      problem: 'The data belongs to another cluster than the newest snapshot of its lineage.',
    };
  }
  // S35: after a revert, the backup can have this revision and still lack these writes.
  finishing.onProgress(unconfirmed);
  let compared = await compare(end, finishing);
  if (compared.verdict === 'unknown')
    compared = await compare(await storeChanges(compared.end, finishing), finishing);
  const { verdict } = compared;
  // The backup of an earlier release has nothing to compare.
  const isTrusted = verdict === 'undigested' && !ranAloneBehind(compared.end, finishing);
  if (verdict === 'same' || isTrusted) return completeHistory(compared.end, finishing);
  return settleDoubt(compared, finishing);
}

/** Starts again if another member stores a snapshot meanwhile, which may begin a new history. */
async function compare(before: BackupEnd, finishing: Finishing): Promise<Compared> {
  const { resources, owner, signal } = finishing;
  const comparing = requireBackupStore(resources.host)
    .compareStopped(owner, signal)
    .then(
      (verdict) => ({ verdict }),
      (error: unknown) => ({ verdict: 'unknown' as const, failure: textOf(error) }),
    );
  await within(uploadAfterMs, finishing, () => comparing).catch(() =>
    storeChanges(before, finishing),
  );
  const result = await comparing;
  const end = (await readEnd(finishing)) ?? before;
  const isCurrent =
    result.verdict === 'same'
      ? areInSameHistory(end.newest, before.newest)
      : end.newest.id === before.newest.id;
  return isCurrent ? { ...result, end } : compare(end, finishing);
}

/** Uploads what the change log lacks, and returns its new end. */
async function storeChanges(end: BackupEnd, finishing: Finishing): Promise<BackupEnd> {
  const { resources, data, owner, signal } = finishing;
  // S35: changes that were stored during the read of the digests may only need to be verified.
  if (data.revision > end.revision || !end.isRestorable) {
    // The snapshot makes up for a failure, or reports a broken backup store.
    await requireBackupStore(resources.host)
      .storeChanges(signal, { areLast: true, owner })
      .catch(() => signal.throwIfAborted());
    return (await readEnd(finishing)) ?? end;
  }
  return end;
}

/** Adds to a backup that has this member's history. */
async function completeHistory(before: BackupEnd, finishing: Finishing): Promise<Outcome> {
  const { host, data, onProgress } = finishing;
  onProgress({ storedRevision: before.isRestorable ? before.revision : null });
  const end = await storeChanges(before, finishing);
  if (end.isRestorable) onProgress({ storedRevision: end.revision });
  const { raftIndex } = end.newest.record;
  const hasOtherChanges = data.revision === end.revision && data.appliedIndex > raftIndex;
  const needsSnapshot =
    data.revision > end.revision ||
    (data.revision === end.revision && !end.isRestorable) ||
    (hasOtherChanges && (await host.needsSnapshotAfter(raftIndex)));
  return needsSnapshot ? { snapshotBase: end.newest } : { problem: null };
}

const differsWithoutQuorum =
  'Its data differs from the backup, and e2d has not seen quorum since it started (S35). Before ' +
  'you discard the disks, start the members again, and wait for a verified backup.';

/** S35: asks for a snapshot, unless that could displace newer writes of the other members. */
async function settleDoubt(compared: Compared, finishing: Finishing): Promise<Outcome> {
  const { end, verdict, failure } = compared;
  const { resources, data } = finishing;
  const differs = verdict === 'different';
  const isBehind = data.revision < end.revision;
  // Without quorum, this member may be the only one that still has an undone history.
  const hadQuorum = data.memberIds.length === 1 || resources.host.runs?.hadQuorum === true;
  if (differs && !hadQuorum) return { problem: differsWithoutQuorum };
  if (await clusterServes(finishing)) return { problem: othersServe };
  const position = isBehind && hadQuorum ? await whyBehind(compared, finishing) : null;
  const isUndone = position === 'reverted' || (differs && position !== 'lagging');
  if (isUndone) {
    return { snapshotBase: { ...end.newest, isUndone, areAllBehind: position === 'reverted' } };
  }
  if (!isBehind && (hadQuorum || data.revision > end.revision || !end.isRestorable))
    return { snapshotBase: end.newest };
  if (position === 'lagging' || (isBehind && !hadQuorum && failure === undefined))
    finishing.onProgress({ ...unconfirmed, isLeftToPeers: true });
  if (position === 'lagging') return { problem: 'Another member has them too, and backs them up.' };
  const cause = failure ?? 'no usable digest is stored for that revision.';
  return { problem: `Cannot compare them with the backup (S35): ${cause}` };
}

async function whyBehind({ end, verdict }: Compared, finishing: Finishing) {
  if (ranAloneBehind(end, finishing)) return 'reverted';
  return within(reportsTimeoutMs, finishing, async ({ resources, host, signal }) => {
    for (;;) {
      const position = await reportedPosition(host, end, { signal });
      // After a long comparison, a snapshot needs the remaining time.
      const isLate = resources.clock.nowMs() - finishing.startedMs >= reportsTimeoutMs;
      if (position !== null || (verdict === 'different' && isLate)) return position;
      await pause(reportsPollMs, resources.clock, signal);
    }
  }).catch(() => null);
}

/** A sole member cannot lag. If it served from behind its backup, it was reverted. */
function ranAloneBehind(end: BackupEnd, { data, resources: { etcd } }: Finishing): boolean {
  const isAlone = data.memberIds.length === 1 && end.newest.record.members.length === 1;
  return etcd !== null && isAlone && data.loggedRevision < end.revision;
}

function readEnd(finishing: Finishing) {
  return within(listingTimeoutMs, finishing, async ({ host, request, signal }) =>
    host.readBackupEnd(await host.open(signal), request.lineage, { signal }),
  );
}

function clusterServes({ request, data, resources, signal }: Finishing): Promise<boolean> {
  return anyMemberServes({ ...request, clusterId: data.clusterId }, resources, signal);
}

/** Runs a step with its own deadline, and rejects then even if the step ignores its signal. */
function within<Result>(
  timeoutMs: number,
  finishing: Finishing,
  step: (bounded: Finishing) => Promise<Result>,
): Promise<Result> {
  const signal = deadline(timeoutMs, finishing.signal, finishing.resources.clock);
  return Promise.race([step({ ...finishing, signal }), rejectOnAbort(signal)]);
}

/** A member that answers a linearizable read has all writes of the members that have stopped. */
export function anyMemberServes(
  {
    clusterId,
    endpoints: urls,
  }: Pick<NodeEffects['reportStop']['input'], 'clusterId' | 'endpoints'>,
  { endpoints }: Pick<Resources, 'endpoints'>,
  signal: AbortSignal,
): Promise<boolean> {
  const bounds = { signal, timeoutMs: quorumTimeoutMs };
  const probes = urls.map((url) => requireQuorumOf(clusterId, endpoints.at(url), bounds));
  return Promise.any(probes).then(
    () => true,
    () => false,
  );
}
