import { randomUUID } from 'node:crypto';
import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { mayRecordMembers, membersIndexOf } from '../../../../machines/backup/later-members.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import { isContinuable, storedLineageState } from '../../../../machines/backup/stored-lineage.ts';
import { votersKeyOf } from '../../../../machines/quorum.ts';
import { readClusterRecord } from '../../../adapters/etcd/e2d-keys/cluster-record.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import type { Timers } from '../../../base/clock/clock.ts';
import { flushChangeLog } from '../change-log/flush-change-log.ts';
import type { SnapshotRequest } from '../host.ts';
import { storeMemberRecord } from '../listing/member-records.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { type SaveEnvironment, withMachines } from './save-snapshot.ts';

interface CoverRequest
  extends Pick<SnapshotRequest, 'trigger' | 'lineage' | 'endpoint' | 'machines' | 'gossipLabel'>,
    Bounds {
  readonly listing: Listing;
  /** The snapshot whose change log this node writes, or null. */
  readonly followedId: string | null;
  readonly clock: Timers;
  readonly environment?: SaveEnvironment | undefined;
}

/**
 * Lets the change log take the place of the snapshot before or after a membership change. Resolves
 * to the snapshot of that log, with the current members, or to null if a new one is needed. After a
 * change, the members are recorded too (S2). `signal` must have a deadline.
 */
export async function coverWithLog(
  snapshots: OpenSnapshots,
  request: CoverRequest,
): Promise<SnapshotRecord | null> {
  const { endpoint, lineage, gossipLabel, signal } = request;
  const { encryptionKey: key, catalogue } = snapshots;
  const cluster = await readClusterRecord(endpoint, { signal });
  if (cluster?.lineage !== lineage) return null;
  const usersMark = await endpoint.usersMark({ signal });
  // The flush comes later, so the change log has everything up to this raft index.
  const { raftAppliedIndex: raftIndex, ...status } = await endpoint.status({ signal });
  const listed = (await endpoint.memberList({ signal })).members;
  // etcd 3.4 cannot tell whether users have changed.
  if (usersMark === null || snapshots.allReadVersion2?.(listed) === false) return null;
  const now = { ...status, raftIndex, encryptionKeyId: key?.id ?? null, gossipLabel };
  const members = withMachines(listed, request, storedLineageState(request.listing, lineage));
  const isAfterChange = request.trigger !== 'before-change';
  const sizes = [cluster.requiredSize, cluster.wantedSize ?? cluster.requiredSize];

  /** A snapshot also holds users and the cluster's size, which no change log has. */
  const suffices = (entry: E2dEntry | null, listing: Listing) =>
    entry !== null &&
    isContinuable({ ...storedLineageState(listing, lineage), newest: entry }, now) &&
    openDispute(listing.entries, lineage) === undefined &&
    sizes.every((size) => size === entry.record.requiredSize) &&
    (entry.record.usersMark ?? usersMark) === usersMark &&
    (!isAfterChange || (mayRecordMembers(entry, members) && membersIndexOf(entry) < raftIndex));
  const newestSuffices = (listing: Listing) =>
    suffices(storedLineageState(listing, lineage).newest, listing);

  if (!newestSuffices(request.listing)) return null;
  const token = request.environment?.randomSuffix?.() ?? randomUUID();
  const flushed = await flushChangeLog(snapshots, { ...request, token });
  if (flushed === null) return null;
  const { base, listing } = flushed;
  const { record } = base;
  if (record.usersMark !== usersMark || !suffices(base, listing) || !newestSuffices(listing))
    return null;
  if (!isAfterChange) return record;
  if (base.id !== request.followedId) return null;
  const { newest } = storedLineageState(listing, lineage);
  const isRecorded = (entry: E2dEntry | null) =>
    votersKeyOf(entry?.record.members ?? []) === votersKeyOf(members);
  if (![base, newest].every(isRecorded)) {
    const later = { base: record, raftIndex, members };
    await storeMemberRecord(catalogue.store.objects, later, { key, signal });
  }
  return { ...record, members };
}
