import type { FinishedBackup } from '../../../machines/backup/snapshot-facts.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { rejectOnAbort } from '../../base/clock/reject-on-abort.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { stoppedLogSource } from '../backup/change-log/log-source.ts';
import type { RunsHost, SnapshotManager } from '../backup/host.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { DiskHost } from '../disk/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import { firstSnapshotOf } from './first-snapshot.ts';
import type {
  BackupEnd,
  HasShutdownHost,
  ShutdownHost,
  SnapshotBase,
  StoppedData,
} from './host.ts';

export type FinishingHost = HasShutdownHost &
  RunsHost &
  Pick<DiskHost, 'readIdentity'> & {
    readonly snapshots: Pick<SnapshotManager, 'storeChanges' | 'hasOtherHistory'> | null;
  };

type Resources = Pick<
  NodeResources<FinishingHost>,
  'host' | 'etcd' | 'endpoints' | 'clock' | 'ownPlace'
>;
type Request = NodeEffects['finishBackup']['input'];

/** A backup store that does not answer must not hold up a stop or a rollback for long. */
const listingTimeoutMs = 10_000;
/** Includes the listings before and after the upload. */
const changeLogTimeoutMs = 40_000;
const comparisonTimeoutMs = 15_000;
const snapshotTimeoutMs = 45_000;
/** Long enough for the remaining members to elect a leader. */
const quorumTimeoutMs = 2_500;
/** The longest that `finishBackup` waits for the backup store and the other members. */
export const longestFinishMs = changeLogTimeoutMs + quorumTimeoutMs + snapshotTimeoutMs;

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
  let storedRevision: number | null = null;
  const onStored = (revision: number | null) => {
    storedRevision = revision;
  };
  const finishing = { resources, host, request, signal: cancelled, onStored };
  const problem = await storeLastWrites(data, finishing).catch(textOf);
  cancelled.throwIfAborted();
  const { revision } = data;
  return { revision, possibleRevision, storedRevision, ...(problem !== null && { problem }) };
}

/** etcd flushes its database on a graceful exit. After a kill, only the log has the last writes. */
export async function acknowledgedRevisionOf(
  { revision, loggedRevision }: StoppedData,
  { etcd }: Pick<Resources, 'etcd'>,
): Promise<number> {
  return (await etcd?.exited)?.reason.kind === 'stopped' ? revision : loggedRevision;
}

interface Finishing {
  readonly resources: Resources;
  readonly host: ShutdownHost;
  readonly request: Request;
  readonly signal: AbortSignal;
  /** Receives the last revision that can be restored. */
  readonly onStored: (revision: number | null) => void;
}

/**
 * Continues the change log, which keeps every revision restorable. A snapshot is the fallback.
 * Returns why the backup still lacks writes, or null.
 */
async function storeLastWrites(data: StoppedData, finishing: Finishing): Promise<string | null> {
  const { resources, host, request, signal } = finishing;
  const outcome = await within(changeLogTimeoutMs, finishing, (step) => continueLog(data, step));
  if ('problem' in outcome) return outcome.problem;
  if (await anyMemberServes({ ...request, clusterId: data.clusterId }, resources, signal)) {
    return 'Other members still serve, and will back them up.';
  }
  await within(snapshotTimeoutMs, finishing, (step) =>
    host.saveStoppedData(outcome.snapshotBase, step.signal),
  );
  finishing.onStored(data.revision);
  return null;
}

async function continueLog(
  data: StoppedData,
  finishing: Finishing,
): Promise<{ readonly problem: string | null } | { readonly snapshotBase: SnapshotBase }> {
  const { resources, host, request, signal } = finishing;
  let end = await readEnd(finishing);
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
  const backup = requireBackupStore(resources.host);
  const owner = { lineage: request.lineage, endpoint: stoppedLogSource(data, host.history) };
  // S35: after a revert, the backup can have this revision and still lack these writes.
  const differs = await within(comparisonTimeoutMs, finishing, (step) =>
    backup.hasOtherHistory(owner, step.signal),
  ).catch(() => null);
  signal.throwIfAborted();
  const isUndone = differs ?? ranAloneBehind(data, end, resources);
  if (isUndone) {
    finishing.onStored(null);
    // Without quorum, this member may be the only one that still has an undone history.
    if (data.memberIds.length > 1 && !resources.host.runs?.hadQuorum)
      return { problem: 'Its data differs from the backup, and it has not had quorum (S35).' };
    return { snapshotBase: { ...end.newest, isUndone } };
  }
  // S35: changes that were stored during the read of the digests may only need to be verified.
  if (data.revision > end.revision || !end.isRestorable) {
    // The snapshot makes up for a failure, or reports a broken backup store.
    await backup
      .storeChanges(signal, { areLast: true, owner })
      .catch(() => signal.throwIfAborted());
    end = (await readEnd(finishing)) ?? end;
  }
  const { raftIndex } = end.newest.record;
  const hasOtherChanges = data.revision === end.revision && data.appliedIndex > raftIndex;
  const needsSnapshot =
    data.revision > end.revision ||
    (data.revision === end.revision && !end.isRestorable) ||
    (hasOtherChanges && (await host.needsSnapshotAfter(raftIndex)));
  return needsSnapshot ? { snapshotBase: end.newest } : { problem: null };
}

/** A sole member cannot lag. If it served from behind its backup, it was reverted. */
function ranAloneBehind(data: StoppedData, end: BackupEnd, { etcd }: Resources): boolean {
  const isAlone = data.memberIds.length === 1 && end.newest.record.members.length === 1;
  return etcd !== null && isAlone && data.loggedRevision < end.revision;
}

async function readEnd(finishing: Finishing) {
  const end = await within(listingTimeoutMs, finishing, async ({ host, request, signal }) =>
    host.readBackupEnd(await host.open(signal), request.lineage, { signal }),
  );
  if (end?.isRestorable) finishing.onStored(end.revision);
  return end;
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
