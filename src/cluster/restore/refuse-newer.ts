import { words } from '../../../machines/advice/wording.ts';
import { snapshotVersionBlocker } from '../../../machines/backup/defects.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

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
    remedy: words`Select the snapshot's etcd version with ${{ action: 'version-option' }}.`,
  });
}
