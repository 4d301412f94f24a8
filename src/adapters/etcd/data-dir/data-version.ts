import { join } from 'node:path';
import { stepBetween } from '../../../../machines/versions/version-conflicts.ts';
import { withBoltTree } from './bolt-tree.ts';
import { hasHadLeader } from './wal-end.ts';

/** etcd reports version 3.0 until the cluster has heard from all of its members. */
const undecided = /^3\.0\./;

/**
 * Reads the cluster version from a member's data (`3.5.0` for any 3.5), or the storage version
 * while etcd has yet to downgrade the data. Null if the data has no version. Also null for a
 * restored snapshot that no etcd has served yet: its member list is new, and any etcd that accepts
 * the snapshot may run on it.
 */
export async function readDataVersion(dataDir: string): Promise<string | null> {
  try {
    if (!(await hasHadLeader(join(dataDir, 'member', 'wal')))) return null;
    const [cluster, storage] = await withBoltTree(
      join(dataDir, 'member', 'snap', 'db'),
      (tree, root) =>
        Promise.all([
          tree.bucket(root, 'cluster').then((bucket) => tree.valueOf(bucket, 'clusterVersion')),
          tree.bucket(root, 'meta').then((bucket) => tree.valueOf(bucket, 'storageVersion')),
        ]),
    );
    const version = parseVersion(cluster);
    if (version === null || undecided.test(version)) return null;
    return higherOf(version, parseVersion(storage) ?? version);
  } catch {
    // Reporting damaged data is left to etcd.
    return null;
  }
}

function parseVersion(value: Buffer | null): string | null {
  const text = value?.toString('latin1') ?? '';
  return /^\d+\.\d+\.\d+$/.test(text) ? text : null;
}

function higherOf(cluster: string, storage: string): string {
  return stepBetween(cluster, storage) > 0 ? storage : cluster;
}
