import { snapshotVersionBlocker } from '../../../machines/backup/defects.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { E2dError } from '../../errors/e2d-error.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';

/**
 * Refuses a snapshot from a newer etcd. An older etcd would start on the data and fail, or worse.
 * @throws E2dError `E2D_SNAPSHOT_NEWER`, which does not mean that the snapshot is bad.
 */
export function refuseNewerSnapshot(
  entry: SnapshotEntry,
  { version }: Pick<EtcdBinaries, 'version'>,
): void {
  const blocker = snapshotVersionBlocker(entry, version);
  if (blocker === null) return;
  throw new E2dError(`Cannot restore snapshot ${entry.id} on this node: ${blocker}`, {
    code: 'E2D_SNAPSHOT_NEWER',
    remedy: "Select the snapshot's etcd version with --etcd-version.",
  });
}
