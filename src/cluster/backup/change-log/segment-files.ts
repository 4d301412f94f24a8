import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Segment } from '../../../../machines/backup/change-log-segments.ts';
import { neededFreeBytes } from '../../../../machines/defrag/disk-space.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import { freeBytesIn } from '../../../base/preflight/free-space.ts';
import type { ChangeLogBase, RunningHash } from './segments/running-hash.ts';
import { SegmentWriter } from './segments/segment-writer.ts';
import { storeSegment, type WrittenSegment } from './segments/store-segment.ts';
import { estimateUnpackedBytes, type SegmentSource } from './unpacked-size.ts';

/** A segment file that is being written. */
export type OpenFile = Pick<SegmentWriter, 'bytes' | 'add' | 'close' | 'discard'>;

/** The file operations on segments. */
export interface SegmentFiles {
  /** Removes the files left by a previous run. */
  clear(): Promise<void>;
  /** Starts the segment that follows `hash`. Every added event updates `hash`. */
  begin(start: ChangeLogBase, hash: RunningHash): Promise<OpenFile>;
  store(objects: ObjectStore, segment: WrittenSegment, bounds: Bounds): Promise<void>;
  remove(path: string): Promise<void>;
  /** Tells whether disk space was low when the latest segment began. */
  isDiskLow?(): boolean;
  /** Estimates the size of stored segments without compression. */
  unpackedBytes(segments: readonly Segment[], from: SegmentSource): Promise<number>;
}

export function segmentFilesIn(stateDir: string): SegmentFiles {
  const directory = join(stateDir, 'changes');
  let count = 0;
  let isDiskLow = false;
  return {
    isDiskLow: () => isDiskLow,
    clear: () => rm(directory, { recursive: true, force: true }),
    async begin(start, hash) {
      // Do not create the parent: a missing state dir may mean an unmounted disk.
      await mkdir(directory, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'EEXIST') throw error;
      });
      const freeBytes = await freeBytesIn(directory).catch(() => null);
      isDiskLow = freeBytes !== null && freeBytes < neededFreeBytes(0);
      count += 1;
      return SegmentWriter.create(join(directory, `${count}.gz`), start, hash);
    },
    store: storeSegment,
    remove: (path) => rm(path, { force: true }),
    unpackedBytes: estimateUnpackedBytes,
  };
}
