import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type BoltEntry, BoltSource, bytesIn } from '../../../adapters/etcd/data-dir/bolt-copy.ts';
import type { ScannedEntry } from '../../../adapters/etcd/data-dir/bolt-scan.ts';
import {
  BoltWriter,
  bucketValue,
  TreeWriter,
} from '../../../adapters/etcd/data-dir/bolt-writer.ts';
import { readCompactionMark } from '../../../adapters/etcd/data-dir/database-end.ts';
import type { Lease } from '../offline/replayed-leases.ts';
import type { RecordIndex } from './record-index.ts';
import { compactionEntries, leaseEntry, recordName } from './stored-form.ts';

export interface Rewrite {
  /** A database of a known storage version. The result replaces it, and has no SHA-256 at its end. */
  readonly file: string;
  /** A scratch directory on the same disk. */
  readonly directory: string;
  /** Has the records of `file`, and then those of `added`. */
  readonly index: RecordIndex;
  /** A bbolt file whose bucket `key` has later records, and the new leases that they use. */
  readonly added?: { readonly file: string; readonly leases: readonly Lease[] };
  /** The first revision that can still be read and watched. 0 keeps the history that `file` has. */
  readonly compactTo: number;
  /** S5: raises the revision to this one and marks it compacted, as `etcdutl` would. */
  readonly bumpTo?: number | undefined;
  readonly keepsAlarms?: boolean | undefined;
  /** The tool of etcd 3.4 would keep the old members next to those of the restored cluster. */
  readonly clearsMembers?: boolean | undefined;
  readonly signal: AbortSignal;
}

/**
 * Writes a compacted and defragmented copy of a database, by default without its alarms. Buckets
 * that e2d does not know are copied unchanged. Returns the number of records. Rejects with
 * `InvalidDatabase`.
 */
export async function rewriteDatabase(request: Rewrite): Promise<number> {
  const { file, directory, added, bumpTo, signal } = request;
  const compactTo = Math.max(request.compactTo, await readCompactionMark(file));
  const puts = new Map<string, readonly BoltEntry[]>([
    ['lease', added?.leases.map(leaseEntry) ?? []],
    ['meta', compactTo > 0 ? compactionEntries(compactTo, bumpTo) : []],
  ]);
  const result = join(directory, 'rewritten');
  let records = 0;
  await BoltSource.read(file, signal, (source) =>
    BoltWriter.write(result, source.pageSize, async (writer) => {
      const write = async (name: string, bucket: Buffer) => {
        const isCleared =
          name === 'alarm' ? !request.keepsAlarms : name === 'members' && request.clearsMembers;
        if (name !== 'key' && !isCleared) return source.copy(bucket, writer, puts.get(name));
        const tree = new TreeWriter(writer);
        if (name === 'key')
          records = await addRecords(source, { writer, tree }, { ...request, compactTo });
        return bucketValue(tree.finish());
      };
      const root = new TreeWriter(writer);
      for (const [name, bucket] of source.buckets)
        root.add(Buffer.from(name, 'latin1'), await write(name, bucket), true);
      return root.finish();
    }),
  );
  // ext4 writes a file to disk at once if its rename replaces another.
  await rm(file);
  await rename(result, file);
  return records;
}

/**
 * All records of the compacted revision itself stay, because a watch may start there. etcd's own
 * compaction can lose a key that this revision deleted and put again (etcd issue 22376).
 */
async function addRecords(
  source: BoltSource,
  { writer, tree }: { readonly writer: BoltWriter; readonly tree: TreeWriter },
  { index, added, compactTo, bumpTo, signal }: Rewrite,
): Promise<number> {
  let [record, kept] = [0, 0];
  const copyIfNeeded = ({ view, keyStart, valueStart, valueEnd }: ScannedEntry) => {
    const revision = view.getUint32(keyStart) * 2 ** 32 + view.getUint32(keyStart + 4);
    if (revision >= compactTo || index.isLiveAt(record, compactTo)) {
      kept += 1;
      tree.add(bytesIn(view, keyStart, valueStart), bytesIn(view, valueStart, valueEnd));
    }
    record += 1;
  };
  const copyFrom = (from: BoltSource) => from.visit(from.bucket('key'), copyIfNeeded, writer);
  await copyFrom(source);
  if (added !== undefined) await BoltSource.read(added.file, signal, copyFrom);
  if (bumpTo === undefined) return kept;
  tree.add(recordName(bumpTo), Buffer.alloc(0));
  return kept + 1;
}
