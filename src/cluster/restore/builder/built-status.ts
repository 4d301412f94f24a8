import { stat } from 'node:fs/promises';
import { BoltSource } from '../../../adapters/etcd/data-dir/bolt-copy.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import type { SnapshotStatus } from '../offline/snapshot-tool.ts';

/**
 * Describes the result of a replay. `etcdutl snapshot status` would take longer than the restore, to
 * check pages that were just written.
 */
export async function statusOfBuilt(
  file: string,
  { signal }: { readonly signal: AbortSignal },
): Promise<Omit<SnapshotStatus, 'hash'>> {
  let keys = 0;
  const count = () => {
    keys += 1;
  };
  await BoltSource.read(file, signal, (source) => source.visit(source.bucket('key'), count));
  const { revision } = await readDatabaseEnd(file);
  return { revision, keys, sizeBytes: (await stat(file)).size };
}
