import type { Segment, StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { Bounds } from '../../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import type { OpenFile, SegmentFiles } from '../../../cluster/backup/change-log/segment-files.ts';
import { segmentKey } from '../../../cluster/backup/change-log/segments/change-log-layout.ts';
import { eventLine } from '../../../cluster/backup/change-log/segments/event-lines.ts';
import type {
  ChangeLogBase,
  RunningHash,
} from '../../../cluster/backup/change-log/segments/running-hash.ts';
import type { WrittenSegment } from '../../../cluster/backup/change-log/segments/store-segment.ts';
import type { StoreProcess } from '../machine.ts';
import type { StoreAccess } from './store-access.ts';
import { type StoredSegment, segmentBytes } from './stored-snapshot.ts';

/** The segments of one e2d process. Their changes are kept as objects until they are read. */
export class SimulatedSegments implements SegmentFiles {
  readonly #process: StoreProcess;
  readonly #access: StoreAccess;
  readonly #closed = new Map<string, StoredSegment>();
  #count = 0;

  constructor(e2dProcess: StoreProcess, access: StoreAccess) {
    this.#process = e2dProcess;
    this.#access = access;
  }

  async clear(): Promise<void> {
    this.#closed.clear();
  }

  async begin(_: ChangeLogBase, hash: RunningHash): Promise<OpenFile> {
    const { disk, world } = this.#process.machine;
    if (disk.full) throw new Error('ENOSPC: no space left on device');
    this.#count += 1;
    const path = String(this.#count);
    const [from, before] = [hash.point, hash.digest];
    const changes: StoredRevision[] = [];
    return {
      bytes: 0,
      add: async (change) => {
        changes.push(change);
        for (const event of change.events) hash.add(change.revision, eventLine(event));
      },
      close: async (proof) => {
        const seenMs = changes.at(-1)?.seen.toMs ?? 0;
        hash.seal();
        const { revision: last, mark: after } = hash.point;
        const closedAtMs = world.time.nowMs();
        this.#closed.set(path, {
          kind: 'segment',
          before,
          changes,
          proof,
          closedAtMs,
          etcdPids: world.etcdPids,
          isCut: false,
        });
        const name = { first: from.revision + 1, last, before: from.mark, after, seenMs };
        return { path, name, sizeBytes: segmentBytes };
      },
      discard: async () => undefined,
    };
  }

  async store(_: unknown, { path, start, name }: WrittenSegment, { signal }: Bounds) {
    const body = this.#closed.get(path);
    if (body === undefined) throw new Error(`ENOENT: ${path}.gz`);
    const { lineage } = start;
    await this.#access.create(segmentKey(start, name), body, { lineage, signal }).catch((error) => {
      if (!(error instanceof E2dError) || error.code !== 'E2D_STORE_EXISTS') throw error;
    });
  }

  async remove(path: string): Promise<void> {
    this.#closed.delete(path);
  }

  /** The header of a truncated segment is still readable. */
  async unpackedBytes(segments: readonly Segment[]): Promise<number> {
    return segments.reduce((sum, { storedBytes }) => sum + storedBytes, 0);
  }
}
