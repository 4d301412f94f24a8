import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  BoltWriter,
  bucketValue,
  TreeWriter,
} from '../../../adapters/etcd/data-dir/bolt-writer.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { readDatabaseLeases } from '../../../adapters/etcd/data-dir/database-leases.ts';
import { MessageWriter } from '../../../adapters/etcd/data-dir/protobuf.ts';
import { mismatchError } from '../offline/change-feed.ts';
import {
  compactionRevisionOf,
  hasSpaceForBatch,
  type Replay,
  requireSpaceForBatch,
} from '../offline/replay.ts';
import type { Lease } from '../offline/replayed-leases.ts';
import { BatchLimit } from './batch-limit.ts';
import { RecordIndex } from './record-index.ts';
import { rewriteDatabase } from './rewrite-database.ts';
import { encodeRecord, recordName } from './stored-form.ts';

/** Only e2d reads the file of new records, and large pages waste the least space. */
const addedPageSize = 65_536;

/**
 * Adds changes to a database without starting etcd. It collects their records in a second file, and
 * then merges both. It stops early if that file outgrows the database or the disk, so call it again
 * until the feed is done.
 *
 * S4: the result keeps the history since the start of the last batch. Batches depend only on the
 * changes, so every node gets the same history, wherever it stopped.
 */
export async function buildDatabase(replay: Replay): Promise<void> {
  const { file, directory, feed, leases, signal } = replay;
  const index = await RecordIndex.of(file, signal);
  feed.startAfter((await readDatabaseEnd(file)).revision);
  for (const [id, seconds] of await readDatabaseLeases(file)) leases.addExisting({ id, seconds });
  const { size } = await stat(file);
  await requireSpaceForBatch(size, replay);
  const added = { file: join(directory, 'added'), leases: [] };
  let compactTo = 0;
  await BoltWriter.write(added.file, addedPageSize, async (writer) => {
    const records = new TreeWriter(writer);
    const canContinue = async () =>
      writer.sizeBytes < size && (await hasSpaceForBatch(size + writer.sizeBytes, replay));
    do {
      const from = compactionRevisionOf(replay);
      await addBatch({ writer, records, index, newLeases: added.leases }, replay);
      replay.onProgress?.(feed.revision);
      // The next call would forget this batch's history anyway.
      compactTo = feed.isDone ? from : compactionRevisionOf(replay);
    } while (!feed.isDone && (await canContinue()));
    const root = new TreeWriter(writer);
    root.add(Buffer.from('key'), bucketValue(records.finish()), true);
    return root.finish();
  });
  const isExport = feed.isDone && replay.asExport !== undefined;
  const result = isExport ? { ...replay.asExport, compactTo: feed.revision } : { compactTo };
  const keys = await rewriteDatabase({ file, directory, index, added, ...result, signal });
  replay.onBuilt?.({ revision: feed.revision, keys, sizeBytes: (await stat(file)).size });
}

interface BatchTarget {
  readonly writer: BoltWriter;
  readonly records: TreeWriter;
  readonly index: RecordIndex;
  readonly newLeases: Lease[];
}

async function addBatch(
  { writer, records, index, newLeases }: BatchTarget,
  replay: Replay,
): Promise<void> {
  const { feed, leases, onProgress, signal } = replay;
  const out = new MessageWriter();
  for (const limit = new BatchLimit(replay); ;) {
    const change = feed.nextWithoutWaiting() ?? (await feed.next());
    if (change === null) return;
    if (!limit.admits(change.events)) return feed.putBack();
    const { revision, events } = change;
    if (events.length === 0) throw mismatchError(revision);
    for (const lease of leases.add(change).added) newLeases.push(lease);
    for (const [position, event] of events.entries()) {
      const isDeletion = event.kind === 'delete';
      const before = index.add(revision, event.key, isDeletion ? 0 : event.version);
      // S26: a change must follow from the keys that were restored before it.
      if (isDeletion ? before === 0 : before !== event.version - 1) throw mismatchError(revision);
      const name = recordName(revision, position, isDeletion);
      const value = encodeRecord(out, revision, event);
      records.add(name, value);
      if (!writer.isFull) continue;
      await writer.flush();
      signal.throwIfAborted();
      onProgress?.(revision);
    }
  }
}
