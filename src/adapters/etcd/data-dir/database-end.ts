import { withBoltTree } from './bolt-tree.ts';

/** The last log entry and the revision in a member's database. */
export interface DatabaseEnd {
  /** The index of the last applied log entry. */
  readonly index: number;
  readonly revision: number;
}

/**
 * Reads the end of a member's database from a few pages. It does not take etcd's lock, so nothing
 * may write to the file meanwhile. Rejects if the database is invalid.
 */
export function readDatabaseEnd(path: string): Promise<DatabaseEnd> {
  return withBoltTree(path, async (tree, root) => {
    const metaBucket = await tree.bucket(root, 'meta');
    const index = await tree.valueOf(metaBucket, 'consistent_index');
    // A key's first eight bytes are its revision. If the latest revisions were compacted away, etcd
    // uses the compact revision.
    const revisions = [
      await tree.lastKey(await tree.bucket(root, 'key')),
      await tree.valueOf(metaBucket, 'scheduledCompactRev'),
      await tree.valueOf(metaBucket, 'finishedCompactRev'),
    ];
    return { index: numberIn(index), revision: Math.max(1, ...revisions.map(numberIn)) };
  });
}

/** Reads how much history a database has. The conditions of `readDatabaseEnd` apply. */
export function readDatabaseHistory(
  path: string,
): Promise<{ readonly compactedRevision: number; readonly lastWriteRevision: number }> {
  return withBoltTree(path, async (tree, root) => {
    const metaBucket = await tree.bucket(root, 'meta');
    return {
      compactedRevision: numberIn(await tree.valueOf(metaBucket, 'finishedCompactRev')),
      lastWriteRevision: numberIn(await tree.lastKey(await tree.bucket(root, 'key'))),
    };
  });
}

/** Reads the revision of the last compaction, even an unfinished one. It is 0 if there was none. */
export function readCompactionMark(path: string): Promise<number> {
  return withBoltTree(path, async (tree, root) => {
    const metaBucket = await tree.bucket(root, 'meta');
    return Math.max(
      numberIn(await tree.valueOf(metaBucket, 'scheduledCompactRev')),
      numberIn(await tree.valueOf(metaBucket, 'finishedCompactRev')),
    );
  });
}

/** Reads the big-endian number in the first eight bytes; 0 if there is none. */
export function numberIn(bytes: Buffer | null): number {
  return bytes === null || bytes.length < 8 ? 0 : Number(bytes.readBigUInt64BE(0));
}
