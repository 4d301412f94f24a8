import { rm } from 'node:fs/promises';
import type { SnapshotEntry } from '../../../../machines/backup/snapshot-entry.ts';
import type { E2dEntry } from '../../../../machines/backup/snapshot-order.ts';
import { InvalidDatabase } from '../../../adapters/etcd/data-dir/bolt-tree.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { hasBoltHeader } from '../formats/bolt.ts';
import { ChunkReader } from '../formats/chunk-reader.ts';
import { ContentCheck } from '../formats/content-check.ts';
import { Layers } from '../formats/layers.ts';
import { ForgedSnapshotError } from '../formats/unencrypted-errors.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';
import { type FetchRequest, fetchSnapshot } from './fetch-snapshot.ts';
import { checkedStoredChunks, verifyStored } from './fetch-stored.ts';

/**
 * Checks a snapshot of e2d against its record, and that its content is a database. Needs no disk
 * space. Returns false if it lacks the key: the checksum then shows that these are the bytes that
 * passed the same check before their upload. Rejects with `E2D_SNAPSHOT_CORRUPT`.
 */
export async function verifyRecordedDatabase(
  entry: E2dEntry,
  snapshots: OpenSnapshots,
  bounds: Omit<FetchRequest, 'to'>,
): Promise<boolean> {
  const { keys } = snapshots;
  const { encryptionKeyId: expectedKeyId } = entry.record;
  if (expectedKeyId !== null && !keys.some(({ id }) => id === expectedKeyId)) {
    await verifyStored(entry, snapshots, bounds);
    return false;
  }
  try {
    const check = new ContentCheck();
    for await (const chunk of recordedDatabase(entry, snapshots, bounds)) check.add(chunk);
    check.finish();
    return true;
  } catch (error) {
    // A wrong checksum is the clearer reason: the object has changed since its upload.
    if (error instanceof E2dError && error.code.startsWith('E2D_SNAPSHOT_'))
      await verifyStored(entry, snapshots, { signal: bounds.signal });
    throw error;
  }
}

/** Yields the database in a snapshot of e2d, and then checks the stored bytes against its record. */
export async function* recordedDatabase(
  entry: E2dEntry,
  snapshots: OpenSnapshots,
  bounds: Omit<FetchRequest, 'to'>,
): AsyncGenerator<Uint8Array> {
  const { encryptionKeyId: expectedKeyId } = entry.record;
  const reader = new ChunkReader(checkedStoredChunks(entry, snapshots, bounds));
  try {
    const layers = new Layers({ keys: snapshots.keys, expectedKeyId, fits: hasBoltHeader });
    yield* layers.open(reader);
    if (expectedKeyId !== null && layers.key === null) throw new ForgedSnapshotError(entry.id);
  } finally {
    await reader.close();
  }
}

/**
 * Unpacks another tool's snapshot to a temporary file, and checks that it has etcd's buckets.
 * Rejects with the errors of `fetchSnapshot`.
 */
export async function verifyForeignDatabase(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  request: FetchRequest,
): Promise<void> {
  try {
    await fetchSnapshot(entry, snapshots, { ...request, isScratch: true });
    await readDatabaseEnd(request.to);
  } catch (error) {
    throw error instanceof InvalidDatabase ? corruptError(error.message, error) : error;
  } finally {
    await rm(request.to, { force: true });
  }
}
