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
    const { cluster, storage } = await readStoredVersions(join(dataDir, 'member', 'snap', 'db'));
    if (cluster === null || undecided.test(cluster)) return null;
    return higherOf(cluster, storage ?? cluster);
  } catch {
    // Reporting damaged data is left to etcd.
    return null;
  }
}

/** Reads the versions that a database records. Rejects if it is invalid. */
export function readStoredVersions(
  database: string,
): Promise<Record<'cluster' | 'storage', string | null>> {
  return withBoltTree(database, async (tree, root) => {
    const read = async (bucket: string, name: string) =>
      (await tree.valueOf(root, bucket)) &&
      parseVersion(await tree.valueOf(await tree.bucket(root, bucket), name));
    return {
      cluster: await read('cluster', 'clusterVersion'),
      storage: await read('meta', 'storageVersion'),
    };
  });
}

function parseVersion(value: Buffer | null): string | null {
  const text = value?.toString('latin1') ?? '';
  return /^\d+\.\d+\.\d+$/.test(text) ? text : null;
}

function higherOf(cluster: string, storage: string): string {
  return stepBetween(cluster, storage) > 0 ? storage : cluster;
}
