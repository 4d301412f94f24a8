import { requireQuorumOf } from '../../adapters/etcd/client/require-quorum.ts';
import type { Effects } from '../shared/effects.ts';
import type { NodeResources } from '../shared/resources.ts';
import type { SnapshotHost } from './host.ts';
import { requireBackupStore } from './require-backup-store.ts';
import { takeSnapshot } from './snapshots/take-snapshot.ts';

export function backupEffects(resources: NodeResources<SnapshotHost>) {
  const { host } = resources;
  return {
    takeSnapshot: (request, signal) => takeSnapshot(resources, request, signal),
    storeChanges: ({ areLast = false, lineage }, signal) => {
      const owner = lineage === undefined ? undefined : { lineage, endpoint: resources.own };
      return requireBackupStore(host).storeChanges(signal, { areLast, owner });
    },
    recordAlive: async ({ records, clusterId }, signal) => {
      await requireQuorumOf(clusterId, resources.own, { signal });
      await requireBackupStore(host).recordAlive(records, signal);
      return null;
    },
    thinStore: ({ lineage }, signal) => requireBackupStore(host).prune(lineage, signal),
    readProofs: ({ lineage }, signal) =>
      requireBackupStore(host).restoreTestStatus(lineage, signal),
    proveSnapshot: ({ snapshotId }, signal) =>
      requireBackupStore(host).runRestoreTest(snapshotId, signal),
  } satisfies Partial<Effects>;
}
