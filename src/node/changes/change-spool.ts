import { EventEmitter, once } from 'node:events';
import type { WrittenSegment } from '../../snapshots/chain/store-segment.ts';
import type { Bounds, ObjectStore } from '../../snapshots/store/object-store.ts';
import type { SegmentFiles } from './segment-files.ts';

/** The most that waits on the disk: some hours of a busy cluster, and no danger to a disk. */
const mostBytes = 1024 ** 3;

export interface SpooledSegment extends WrittenSegment {
  /** When its first change was seen, by the wall clock. */
  readonly sinceMs: number;
}

/**
 * The segments that are complete on this node's disk and not in the store yet. They are scratch: a
 * later run of e2d asks etcd again.
 */
export class ChangeSpool {
  readonly files: SegmentFiles;
  /** The snapshots of whose segments one was gone from the disk before it could be stored. */
  readonly lost = new Set<string>();
  readonly #taken = new EventEmitter();
  #waiting: readonly SpooledSegment[] = [];

  constructor(files: SegmentFiles) {
    this.files = files;
    this.#taken.setMaxListeners(0);
  }

  get waiting(): readonly SpooledSegment[] {
    return this.#waiting;
  }

  get isFull(): boolean {
    return this.#waiting.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) >= mostBytes;
  }

  put(segment: SpooledSegment): void {
    this.#waiting = [...this.#waiting, segment];
  }

  /** Resolves once nothing waits for the store. */
  async emptied({ signal }: Bounds): Promise<void> {
    while (this.#waiting.length > 0) await once(this.#taken, 'taken', { signal });
  }

  /** Brings the first segment into the store, and returns it; null when there is none. */
  async storeFirst(objects: ObjectStore, bounds: Bounds): Promise<SpooledSegment | null> {
    const [first] = this.#waiting;
    if (first === undefined) return null;
    try {
      await this.files.store(objects, first, bounds);
    } catch (problem) {
      if ((problem as NodeJS.ErrnoException).code !== 'ENOENT') throw problem;
      // Those behind it would lie behind a gap.
      for (const { path } of this.#waiting) await this.files.remove(path);
      this.#waiting = [];
      this.lost.add(first.start.snapshotId);
      this.#taken.emit('taken');
      return null;
    }
    this.#waiting = this.#waiting.filter((one) => one !== first);
    await this.files.remove(first.path);
    this.#taken.emit('taken');
    return first;
  }
}
