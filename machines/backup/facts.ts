import type { Fault } from '../facts.ts';
import type {
  FollowedChanges,
  PruneResult,
  SnapshotProof,
  StoredChanges,
  TakenSnapshot,
} from './snapshot-facts.ts';

/** The latest results of this node's work on snapshots: taking, pruning and proving them. */
export interface SnapshotFacts {
  /** The latest snapshot that this node took, or found in the store at the same revision. */
  readonly last: TakenSnapshot | null;
  /** The number of failures in a row, of taking a snapshot or of pruning the store. */
  readonly failures: number;
  readonly fault: Fault | null;
  readonly thinnedAtMs: number | null;
  readonly thinning: PruneResult | null;
  readonly proof: SnapshotProof | null;
  /**
   * The snapshot to prove next: the newest in the store. Null when the latest proof is recent
   * enough.
   */
  readonly toProve: string | null;
  readonly proofFault: Fault | null;
  /** How many snapshots in a row had to be replaced soon after they were taken. */
  readonly replacements?: number;
}

/** The changes since a full snapshot, as this node follows and stores them. */
export interface ChangeFacts {
  /** Absent until it is known where to go on. */
  readonly followed?: FollowedChanges;
  /** The latest that this node has stored. */
  readonly stored?: StoredChanges;
  /** The latest full snapshot from which changes could not be followed on, and why: a clause. */
  readonly ended?: Pick<FollowedChanges, 'snapshotId' | 'restorableUpTo'> & {
    readonly sentence: string;
  };
  /** The number of failures to store them, in a row, and the latest. */
  readonly failures: number;
  readonly fault?: Fault;
}

export const noBackup: SnapshotFacts = {
  last: null,
  failures: 0,
  fault: null,
  thinnedAtMs: null,
  thinning: null,
  proof: null,
  toProve: null,
  proofFault: null,
};

export interface BackupFacts {
  readonly backup: SnapshotFacts;
  /** Undefined until this node has followed a change log. */
  readonly changes: ChangeFacts | undefined;
}
