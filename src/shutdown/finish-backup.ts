import type { FinishedBackup } from '../../machines/backup/snapshot-facts.ts';
import type { NodeEffects } from '../../machines/effects.ts';
import { stoppedLogSource } from '../backup/change-log/log-source.ts';
import type { SnapshotManager } from '../backup/host.ts';
import { requireBackupStore } from '../backup/snapshots/require-backup-store.ts';
import { deadline } from '../clock/deadline.ts';
import { rejectOnAbort } from '../clock/reject-on-abort.ts';
import type { DiskHost } from '../disk/host.ts';
import { textOf } from '../errors/e2d-error.ts';
import { requireQuorumOf } from '../etcd/client/require-quorum.ts';
import type { NodeResources } from '../runtime/resources.ts';
import { firstSnapshotOf } from './first-snapshot.ts';
import {
  type HasShutdownHost,
  readBackupEnd,
  type ShutdownHost,
  type SnapshotBase,
  type StoppedData,
} from './shutdown-host.ts';

export type FinishingHost = HasShutdownHost &
  Pick<DiskHost, 'readIdentity'> & {
    readonly snapshots: Pick<SnapshotManager, 'storeChanges'> | null;
  };

type Resources = Pick<NodeResources<FinishingHost>, 'host' | 'etcd' | 'endpoints' | 'clock'>;
type Request = NodeEffects['finishBackup']['input'];

/** A backup store that does not answer must not hold up a stop or a rollback for long. */
const listingTimeoutMs = 10_000;
const uploadTimeoutMs = 42_000;
/** Long enough for the remaining members to elect a leader. */
const quorumTimeoutMs = 2_500;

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
  const onStored = (revision: number) => {
    storedRevision = revision;
  };
  const signal = deadline(uploadTimeoutMs, cancelled, resources.clock);
  const problem = await Promise.race([
    storeLastWrites(data, { resources, host, request, signal, onStored }),
    rejectOnAbort(signal),
  ]).catch(textOf);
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
  readonly onStored: (revision: number) => void;
}

/**
 * Continues the change log, which keeps every revision restorable. A snapshot is the fallback.
 * Returns why the backup still lacks writes, or null.
 */
async function storeLastWrites(data: StoppedData, finishing: Finishing): Promise<string | null> {
  const { resources, host, request, signal } = finishing;
  let end = await readEnd(finishing);
  if (end === null) {
    const listing = await (await host.open(signal)).catalogue.list({ signal });
    const first = firstSnapshotOf(
      await resources.host.readIdentity(),
      { ...data, ...request },
      listing,
    );
    if (first === null) return 'The backup store has no snapshot of this cluster.';
    return saveUnlessServed(data, first, finishing);
  }
  // S6: after an interrupted restore, the data directory may already hold the new lineage.
  if (!end.newest.record.members.some(({ id }) => data.memberIds.includes(id))) {
    return 'The data belongs to another cluster than the newest snapshot of its lineage.';
  }
  if (data.revision > end.revision) {
    const endpoint = stoppedLogSource(data, host.history);
    const owner = { lineage: request.lineage, endpoint };
    // The snapshot below makes up for a failure, or reports a broken backup store.
    await requireBackupStore(resources.host)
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
  return needsSnapshot ? saveUnlessServed(data, end.newest, finishing) : null;
}

async function saveUnlessServed(data: StoppedData, base: SnapshotBase, finishing: Finishing) {
  const { resources, host, request, signal } = finishing;
  if (await anyMemberServes({ ...request, clusterId: data.clusterId }, resources, signal)) {
    return 'Other members still serve, and will back them up.';
  }
  await host.saveStoppedData(base, signal);
  finishing.onStored(data.revision);
  return null;
}

async function readEnd({ resources, host, request, signal, onStored }: Finishing) {
  const bounded = deadline(listingTimeoutMs, signal, resources.clock);
  const read = async () =>
    readBackupEnd(await host.open(bounded), request.lineage, { signal: bounded });
  const end = await Promise.race([read(), rejectOnAbort(bounded)]);
  if (end?.isRestorable) onStored(end.revision);
  return end;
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
