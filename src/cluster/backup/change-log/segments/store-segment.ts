import { open } from 'node:fs/promises';
import type { Bounds, ObjectStore } from '../../../../adapters/object-stores/object-store.ts';
import { isAlreadyExistsError } from '../../../../adapters/object-stores/store-error.ts';
import { E2dError } from '../../../../base/errors/e2d-error.ts';
import { corruptError, segmentProblemOf } from '../../../../base/errors/format-errors.ts';
import { encrypt } from '../../formats/encryption.ts';
import { gzipStored } from '../../formats/gzip.ts';
import type { SnapshotKey } from '../../formats/snapshot-key.ts';
import { segmentKey } from './change-log-layout.ts';
import { hashBefore, readSegment } from './read-segment.ts';
import { type ChangeLogBase, RunningHash } from './running-hash.ts';
import type { ClosedSegment } from './segment-writer.ts';

const readBytes = 256 * 1024;

export interface WrittenSegment extends ClosedSegment {
  readonly start: ChangeLogBase;
  /** The base snapshot's encryption key, or null if it is unencrypted. */
  readonly key: SnapshotKey | null;
}

/**
 * Stores a segment, unless another node has already stored the same revisions under its name.
 * Rejects with `E2D_CHAIN_BROKEN` if something else has that name: no retry can succeed then.
 */
export async function storeSegment(
  objects: ObjectStore,
  segment: WrittenSegment,
  bounds: Bounds,
): Promise<void> {
  const { path, name, sizeBytes: plainBytes, start, key } = segment;
  const file = await open(path, 'r');
  try {
    const content = file.createReadStream({ autoClose: false, highWaterMark: readBytes });
    const stored = key === null ? content : gzipStored(encrypt(content, { key, plainBytes }));
    await objects.create(segmentKey(start, name), stored, bounds);
  } catch (error) {
    if (!isAlreadyExistsError(error)) throw error;
    await confirmStored(objects, segment, bounds);
  } finally {
    await file.close();
  }
}

/**
 * Reads the stored copy of a segment. Its bytes differ from ours in the times and the IV, so its
 * events are checked against the running hash in the name.
 */
async function confirmStored(
  objects: ObjectStore,
  { name, start, key }: WrittenSegment,
  bounds: Bounds,
): Promise<void> {
  const objectKey = segmentKey(start, name);
  const keys = key === null ? [] : [key];
  try {
    const before = await hashBefore(name, await objects.read(objectKey, bounds), keys);
    const hash = new RunningHash(before);
    const stored = await objects.read(objectKey, bounds);
    for await (const _ of readSegment(stored, { start, hash, keys }))
      bounds.signal.throwIfAborted();
    if (!hash.isAtEndOf(name)) throw corruptError('it contains different revisions');
  } catch (error) {
    if (!(error instanceof E2dError) || !error.code.startsWith('E2D_SNAPSHOT_')) throw error;
    throw new E2dError(
      `Cannot store revisions ${name.first} to ${name.last}: the backup store already has an ` +
        `unusable object "${objectKey}" (${segmentProblemOf(error)}).`,
      {
        code: 'E2D_CHAIN_BROKEN',
        remedy: 'A new snapshot restarts the change log.',
        cause: error,
      },
    );
  }
}
