import { InvalidDatabase, withBoltTree } from './bolt-tree.ts';
import { readFields } from './wal-records.ts';

/** The field of etcd's `Lease` message that holds the granted TTL in seconds. */
const secondsField = 2;

/**
 * Reads the granted TTL in seconds of each lease in a member's database, by lease id. Nothing may
 * write to the file meanwhile. Rejects if the database is invalid.
 */
export function readDatabaseLeases(path: string): Promise<ReadonlyMap<string, number>> {
  return withBoltTree(path, async (tree, root) => {
    const leases = new Map<string, number>();
    for await (const { key, value } of tree.backwards(await tree.bucket(root, 'lease'))) {
      if (key.length !== 8) throw new InvalidDatabase('one of its lease IDs is invalid');
      const seconds = readFields(value).get(secondsField);
      leases.set(String(key.readBigInt64BE(0)), Number(seconds));
    }
    return leases;
  });
}
