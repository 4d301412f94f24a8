import type { SnapshotRecord } from '../backup/snapshot-record.ts';
import type { ClusterId } from '../facts.ts';
import type { LocalCluster } from './members.ts';

interface Evidence {
  readonly point: { readonly clusterId: ClusterId | null; readonly lineage: string };
  readonly local: Pick<LocalCluster, 'clusterId' | 'hasBackupKeys'> | null;
  /** The snapshots in the backup store. */
  readonly records: readonly Pick<
    SnapshotRecord,
    'clusterId' | 'external' | 'dataLoss' | 'replacedClusters'
  >[];
  /** The lineage from which this command has built the machine's current data, if it has. */
  readonly restoredFrom: string | null;
}

function ofCluster(wanted: ClusterId | null, records: Evidence['records']) {
  return records.filter(({ clusterId, external }) => (clusterId ?? external?.clusterId) === wanted);
}

/** S40: tells whether the backup has reported that a cluster with the point's ID lacks its data. */
export function wasWipedInPlace(point: Evidence['point'], records: Evidence['records']): boolean {
  return ofCluster(point.clusterId, records).some(({ dataLoss }) =>
    dataLoss?.lost.some(({ lineage }) => lineage === point.lineage),
  );
}

/** Returns a warning if the backup may be of another cluster than the one on this machine. */
export function wrongBackupWarning({ point, local, records, restoredFrom }: Evidence) {
  if (local === null || restoredFrom === point.lineage) return null;
  if (local.clusterId !== (point.clusterId ?? local.clusterId)) {
    // An unrelated cluster that shares the backup store also seems to replace the other one.
    const replaced = ofCluster(local.clusterId, records).flatMap(
      (one) => one.replacedClusters ?? [],
    );
    if (local.hasBackupKeys && replaced.some(({ clusterId }) => clusterId === point.clusterId))
      return null;
    return (
      `The backup is of cluster ${point.clusterId}, but this machine has cluster ` +
      `${local.clusterId}. That is expected after a new installation. Otherwise, check that this ` +
      'is the right backup.'
    );
  }
  if (local.hasBackupKeys !== false || wasWipedInPlace(point, records)) return null;
  return (
    "This machine's etcd has few or none of the backup's keys. That is expected if they were " +
    'deleted or lost. Otherwise, check that this is the right backup.'
  );
}
