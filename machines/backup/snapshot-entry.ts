import type { RestoreTestRecord, SnapshotRecord } from './snapshot-record.ts';

/** A complete snapshot in the backup store, written by e2d or by another tool. */
export type SnapshotEntry = {
  /** The name of its directory or, for a single object, its key or path. */
  readonly id: string;
  /** UTC, ISO 8601. */
  readonly takenAt: string;
  readonly storedBytes: number;
} & (
  | {
      readonly kind: 'e2d';
      readonly record: SnapshotRecord;
      /** Its latest restore test, or null if it has had none. */
      readonly proof: RestoreTestRecord | null;
      /**
       * The last revision in its lineage's change log. It is looked up only if another lineage may
       * have taken over from this snapshot, and is absent if no later changes are stored.
       */
      readonly changesUpTo?: number;
      /**
       * The last stored revision of its lineage. It is set only on the newest snapshot, and only if
       * the revision is past a recorded `LineageEnd`.
       */
      readonly storedUpTo?: number;
      /** The lineages whose clusters recorded that they are alive after they saw this one (S33). */
      readonly seenBy?: readonly string[];
      /**
       * How its lineage ended, where S33 depends on that. `takenOver`: new machines claimed its
       * shutdown record. `retired`: it was shut down, and another cluster may have outlived it.
       */
      readonly end?: 'takenOver' | 'retired';
      /** S38: the dispute that it started is over. */
      readonly isSettled?: boolean;
      /** S2: set if `record.members` is a later list than the one in its `e2d.json`. */
      readonly membersUpdate?: {
        /** The snapshot whose directory has that list. */
        readonly snapshotId: string;
        readonly raftIndex: number;
        readonly replaced: SnapshotRecord['members'];
      };
    }
  /** Written by etcd-manager. Its lineage, revision and hash are not known in advance. */
  | { readonly kind: 'etcd-manager'; readonly etcdVersion: string }
  /** The single snapshot object that the original e2d wrote. */
  | { readonly kind: 'single' }
);

/** An entry that may be a snapshot, but whose metadata could not be read. */
export interface UnknownSnapshot {
  readonly id: string;
  /** True when e2d took it. */
  readonly isOwn: boolean;
  /** The lineage from its `e2d.begun.json`, or null if that does not provide one. */
  readonly lineage: string | null;
  /** True if its metadata is damaged. False if it may be readable later. */
  readonly isBroken: boolean;
  /** A full sentence. */
  readonly problem: string;
}
