import { parseSegmentName, type SegmentName } from '../../../machines/backup/chain.ts';
import { parseCoverageRecordName } from '../../../machines/backup/coverage-records.ts';
import { parseSnapshotId } from '../../../machines/backup/snapshot-id.ts';
import { type E2dEntry, latestHistory } from '../../../machines/backup/snapshot-order.ts';
import { listLatestChains } from '../chain/chain-folders.ts';
import { lineageFolder } from '../chain/stored-chain.ts';
import type { Bounds, ObjectStore } from '../store/object-store.ts';

/** The last of the stored changes of a cluster. */
export interface ChangesEnd extends Pick<SegmentName, 'seenMs'> {
  /** The object key of the segment. */
  readonly id: string;
  readonly revision: number;
}

/** How far a change log reaches without a gap, and the last time that it covers. */
interface Reach {
  readonly revision: number;
  readonly coveredMs: number;
}

/** Tracks how far a cluster's change logs reach, by listing only the names that are new. */
export class ChainWatch {
  /** Changes after each restore or rollback, which makes what was seen before irrelevant. */
  #history = '';
  /** The last key that was seen. */
  #after: string | null = null;
  #end: ChangesEnd | null = null;
  readonly #reach = new Map<string, Reach>();
  /** The gaps that a complete listing has confirmed. */
  #gaps: ReadonlySet<string> = new Set();

  /** `own` is the cluster's snapshots, newest first. Returns null if there is no change log. */
  async look(
    objects: ObjectStore,
    own: readonly E2dEntry[],
    { signal }: Bounds,
  ): Promise<ChangesEnd | null> {
    const [newest] = own;
    if (newest === undefined) return null;
    const { lineage, ordinal } = newest.record;
    const history = `${ordinal} ${lineage}`;
    if (history !== this.#history) [this.#after, this.#end] = [null, null];
    this.#history = history;
    if (this.#after !== null) {
      const gaps = this.#take(
        await objects.list(lineageFolder(lineage), { signal, after: this.#after }),
      );
      // A segment from a second node may close the gap, and sort before the names that were listed.
      if ([...gaps].every((gap) => this.#gaps.has(gap))) return this.#end;
    }
    const records = latestHistory(own).map(({ record }) => record);
    const logs = await listLatestChains(objects, records, { signal });
    this.#reach.clear();
    this.#gaps = this.#take([...logs.values()].flat());
    return this.#end;
  }

  /** Undefined if no change log of this snapshot has been seen. */
  reachOf(snapshotId: string): Reach | undefined {
    return this.#reach.get(snapshotId);
  }

  /** Returns the gaps that these names reveal. */
  #take(found: readonly { readonly key: string }[]): ReadonlySet<string> {
    const gaps = new Set<string>();
    for (const { key } of found) {
      const [id = '', file = ''] = key.split('/').slice(-2);
      const segment = parseSegmentName(file);
      const record = segment === null ? parseCoverageRecordName(file) : null;
      const idle = record?.kind === 'idle' ? record : null;
      const name =
        segment ?? (idle && { first: idle.revision + 1, last: idle.revision, seenMs: idle.atMs });
      if (name === null) continue;
      this.#after = key;
      const { revision = parseSnapshotId(id)?.revision ?? 0 } = this.#reach.get(id) ?? {};
      if (name.first > revision + 1) gaps.add(`${id} ${revision}`);
      else if (name.last >= revision) {
        this.#reach.set(id, { revision: name.last, coveredMs: name.seenMs });
      }
      // The change log of a new snapshot first has to catch up with the one before.
      if (segment === null || segment.last <= (this.#end?.revision ?? 0)) continue;
      this.#end = { id: key, revision: segment.last, seenMs: segment.seenMs };
    }
    return gaps;
  }
}
