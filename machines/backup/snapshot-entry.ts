import type { ProofRecord, SnapshotRecord } from './snapshot-record.ts';

/** A snapshot that is complete in the store, whoever put it there. */
export type SnapshotEntry = {
  /** The folder's name; for a single object its key or path. */
  readonly id: string;
  /** UTC, ISO 8601. */
  readonly takenAt: string;
  readonly storedBytes: number;
} & (
  | {
      readonly kind: 'e2d';
      readonly record: SnapshotRecord;
      /** Its latest proof; null where there was none. */
      readonly proof: ProofRecord | null;
      /**
       * The last revision of which its lineage has stored changes. It is looked up only where
       * another lineage may have taken over from this snapshot, and absent where none came later.
       */
      readonly changesUpTo?: number;
    }
  /** Put there by an etcd-manager: its lineage, revision and hash are not known beforehand. */
  | { readonly kind: 'etcd-manager'; readonly etcdVersion: string }
  /** The one object of the first e2d. */
  | { readonly kind: 'single' }
);

/** An entry that may be a snapshot too, but whose content could not be learned. */
export interface UnknownSnapshot {
  readonly id: string;
  /** True when e2d took it. */
  readonly isOwn: boolean;
  /** As its `e2d.begun.json` tells; null: it does not. */
  readonly lineage: string | null;
  /** True when its description is damaged; false when it may be readable at another time. */
  readonly isBroken: boolean;
  /** A sentence. */
  readonly problem: string;
}
