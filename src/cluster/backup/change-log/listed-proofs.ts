import type { ChainPoint, SegmentName } from '../../../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../../../machines/backup/coverage-records.ts';

/** S35: how far a snapshot and its change log are verified, according to a listing. */
export interface ListedVerification {
  /** The last revision that is recorded as verified, or 0. */
  readonly recorded: number;
  /** The end of the segments after it. They have digests, unless an earlier release wrote them. */
  readonly continued: number;
  /** Later segments were stored before their writer had compared etcd with the backup store. */
  readonly isUncompared: boolean;
}

/** Follows the names of one change log, in the order of a listing. It may see a name again. */
export class ListedProofs {
  #recorded = 0;
  /** The end of the first segment of the latest uncompared stretch. */
  #uncomparedAt = 0;
  /** The snapshot's own mark is not in any name. */
  #end: Pick<ChainPoint, 'revision'> & Partial<ChainPoint>;
  /** The revision before the last segment. */
  #previous = 0;

  constructor(snapshotRevision: number) {
    this.#end = { revision: snapshotRevision };
  }

  /** The revision from which a `verified` record may still appear, or null if none is awaited. */
  get awaitedFrom(): number | null {
    return this.#uncomparedAt > this.#recorded ? this.#uncomparedAt : null;
  }

  noteSegment({ first, last, before, after }: SegmentName): void {
    const { revision, mark = before } = this.#end;
    if (this.awaitedFrom !== null || first !== revision + 1 || before !== mark) return;
    [this.#previous, this.#end] = [revision, { revision: last, mark: after }];
  }

  noteRecord({ kind, revision, mark }: CoverageRecord): void {
    if (revision <= this.#recorded) return;
    if (kind === 'verified') [this.#recorded, this.#end] = [revision, { revision, mark }];
    if (kind !== 'unverified' && kind !== 'pending') return;
    this.#uncomparedAt = Math.max(this.#uncomparedAt, revision);
    // This record sorts after the segment that it is about.
    if (revision > this.#end.revision) return;
    this.#end = { revision: this.#previous < revision ? this.#previous : 0 };
  }

  /** `ofSnapshot` is the snapshot's revision if it has a digest, and otherwise 0. */
  verification(ofSnapshot: number): ListedVerification {
    const recorded = Math.max(ofSnapshot, this.#recorded);
    const continued = recorded === 0 ? 0 : Math.max(recorded, this.#end.revision);
    return { recorded, continued, isUncompared: this.awaitedFrom !== null };
  }
}
