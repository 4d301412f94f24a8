import {
  parseSegmentName,
  type SegmentName,
} from '../../../../machines/backup/change-log-segments.ts';
import {
  type CoverageRecord,
  parseCoverageRecordName,
} from '../../../../machines/backup/coverage-records.ts';
import { parseSnapshotId } from '../../../../machines/backup/snapshot-id.ts';
import { type E2dEntry, latestHistory } from '../../../../machines/backup/snapshot-order.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import type { ChangeLogGap } from './change-log-end.ts';
import { ListedProofs } from './listed-proofs.ts';
import { lineageDirectory } from './segments/change-log-layout.ts';
import { listLatestChangeLogs } from './segments/list-change-logs.ts';

/** The last of the stored changes of a cluster. */
export interface ChangesEnd extends Pick<SegmentName, 'seenMs'> {
  /** The object key of the segment. */
  readonly id: string;
  readonly revision: number;
}

/** How far a change log reaches without a gap, and the last time that it covers. */
interface LogExtent {
  readonly revision: number;
  readonly coveredMs: number;
}

const logIdOf = (key: string) => key.split('/').at(-2) ?? '';

/** Tracks how far a cluster's change logs reach, by listing only the names that are new. */
export class ChangeLogTracker {
  /** Changes after each restore or rollback, which makes what was seen before irrelevant. */
  #historyKey = '';
  /** The last key that was seen of the newest change log. */
  #lastKey: string | null = null;
  /** The IDs of the snapshots, newest first. A wrong clock makes their names sort differently. */
  #ids: readonly string[] = [];
  #end: ChangesEnd | null = null;
  readonly #extents = new Map<string, LogExtent>();
  readonly #proofs = new Map<string, ListedProofs>();
  /**
   * The gaps that two listings in a row have shown. A single listing that runs during uploads can
   * miss a segment and still show the next one.
   */
  #gaps: ReadonlySet<string> = new Set();

  /**
   * `snapshots` are the cluster's snapshots, newest first. Returns null if there is no change log.
   */
  async refresh(
    objects: ObjectStore,
    snapshots: readonly E2dEntry[],
    { signal }: Bounds,
  ): Promise<ChangesEnd | null> {
    const [newest] = snapshots;
    if (newest === undefined) return null;
    const { lineage, ordinal } = newest.record;
    const historyKey = `${ordinal} ${lineage}`;
    if (historyKey !== this.#historyKey) [this.#lastKey, this.#end] = [null, null];
    this.#historyKey = historyKey;
    this.#ids = snapshots.map(({ id }) => id);
    let suspected: ReadonlySet<string> = new Set();
    if (this.#lastKey !== null) {
      const directory = lineageDirectory(lineage);
      const newer = this.#ids.slice(0, Math.max(0, this.#ids.indexOf(logIdOf(this.#lastKey))));
      const starts = [...newer.map((id) => `${id}/`), ...this.#awaitedIn(logIdOf(this.#lastKey))];
      const [after = ''] = [this.#lastKey, ...starts.map((start) => directory + start)].sort();
      suspected = this.#applyListing(await objects.list(directory, { signal, after }));
      // A segment from a second node may close the gap, and sort before the names that were listed.
      if ([...suspected].every((gap) => this.#gaps.has(gap))) return this.#end;
    }
    const records = latestHistory(snapshots).map(({ record }) => record);
    const listAll = async () => {
      const logs = await listLatestChangeLogs(objects, records, { signal });
      this.#extents.clear();
      this.#proofs.clear();
      return [...this.#applyListing([...logs.values()].flat())];
    };
    const wasSeenBefore = (gap: string) => suspected.has(gap) || this.#gaps.has(gap);
    let gaps = await listAll();
    if (!gaps.every(wasSeenBefore)) {
      suspected = new Set(gaps);
      gaps = await listAll();
    }
    this.#gaps = new Set(gaps.filter(wasSeenBefore));
    return this.#end;
  }

  /** Returns how far a snapshot's change log reaches, or undefined if none has been seen. */
  reachOf(snapshotId: string): LogExtent | undefined {
    return this.#extents.get(snapshotId);
  }

  /** Returns the confirmed gap at which a snapshot's change log stops, or null. */
  gapIn(snapshotId: string): ChangeLogGap | null {
    const afterRevision = this.#lastRevisionOf(snapshotId);
    return this.#gaps.has(`${snapshotId} ${afterRevision}`) ? { snapshotId, afterRevision } : null;
  }

  proofsOf(snapshotId: string): ListedProofs {
    return (
      this.#proofs.get(snapshotId) ?? new ListedProofs(parseSnapshotId(snapshotId)?.revision ?? 0)
    );
  }

  /** A `verified` record can sort before segments that were listed while it was being stored. */
  #awaitedIn(id: string): readonly string[] {
    const from = this.proofsOf(id).awaitedFrom;
    return from === null ? [] : [`${id}/${String(from).padStart(12, '0')}`];
  }

  #noteProof(id: string, segment: SegmentName | null, record: CoverageRecord | null): void {
    const proofs = this.proofsOf(id);
    this.#proofs.set(id, proofs);
    if (segment !== null) proofs.noteSegment(segment);
    if (record !== null) proofs.noteRecord(record);
  }

  #isOlderLog(id: string): boolean {
    const lastId = logIdOf(this.#lastKey ?? '');
    if (id === lastId) return false;
    const at = this.#ids.indexOf(lastId);
    return at >= 0 && this.#ids.indexOf(id) > at;
  }

  #lastRevisionOf(snapshotId: string): number {
    return this.#extents.get(snapshotId)?.revision ?? parseSnapshotId(snapshotId)?.revision ?? 0;
  }

  /** Returns the gaps that these names reveal. */
  #applyListing(found: readonly { readonly key: string }[]): ReadonlySet<string> {
    const gaps = new Set<string>();
    for (const { key } of found) {
      const [id = '', file = ''] = key.split('/').slice(-2);
      const segment = parseSegmentName(file);
      const record = segment === null ? parseCoverageRecordName(file) : null;
      this.#noteProof(id, segment, record);
      const idle = record?.kind === 'idle' ? record : null;
      const name =
        segment ?? (idle && { first: idle.revision + 1, last: idle.revision, seenMs: idle.atMs });
      if (name === null) continue;
      if (!this.#isOlderLog(id)) this.#lastKey = key;
      const revision = this.#lastRevisionOf(id);
      if (name.first > revision + 1) gaps.add(`${id} ${revision}`);
      else if (name.last >= revision) {
        this.#extents.set(id, { revision: name.last, coveredMs: name.seenMs });
      }
      // The change log of a new snapshot first has to catch up with the one before.
      if (segment === null || segment.last <= (this.#end?.revision ?? 0)) continue;
      this.#end = { id: key, revision: segment.last, seenMs: segment.seenMs };
    }
    return gaps;
  }
}
