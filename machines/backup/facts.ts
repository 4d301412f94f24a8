import type { ErrorInfo } from '../facts.ts';
import type {
  FollowedChanges,
  PruneResult,
  SnapshotRestoreTest,
  StoredChanges,
  TakenSnapshot,
} from './snapshot-facts.ts';

/** The latest results of taking, pruning and restore-testing snapshots on this node. */
export interface SnapshotFacts {
  /** The latest snapshot that this node took, or found in the backup store at the same revision. */
  readonly last: TakenSnapshot | null;
  /** The number of consecutive failures to take a snapshot or to prune. */
  readonly failures: number;
  /** The last error, or null. */
  readonly fault: ErrorInfo | null;
  /** When old snapshots were last pruned. */
  readonly thinnedAtMs: number | null;
  /** The result of the last pruning. */
  readonly thinning: PruneResult | null;
  /** The result of the latest restore test. */
  readonly proof: SnapshotRestoreTest | null;
  /** The newest snapshot, if a restore test is due. Null if the last test is recent enough. */
  readonly toProve: string | null;
  /** Why the last restore test could not be completed. */
  readonly proofFault: ErrorInfo | null;
  /** Set once this node has skipped the first pause, because a restore test was late. */
  readonly skippedTestPause?: true;
  /** How many snapshots in a row had to be replaced soon after they were taken. */
  readonly replacements?: number;
  /** Set by a restore test that allows pruning of earlier lineages, until that pruning starts. */
  readonly ancestorsMayExpire?: true;
}

/** The state of the change log that this node writes. */
export interface ChangeFacts {
  /** How far this node has read etcd's changes. Absent until the starting position is known. */
  readonly followed?: FollowedChanges;
  /** The latest upload by this node. */
  readonly stored?: StoredChanges;
  /** The latest snapshot whose change log could not continue, with the reason as a clause. */
  readonly ended?: Pick<FollowedChanges, 'snapshotId' | 'restorableUpTo'> & {
    /** The message for the operator. */
    readonly sentence: string;
  };
  /** The number of consecutive failed uploads. */
  readonly failures: number;
  /** The error of the last upload. Absent if it succeeded. */
  readonly fault?: ErrorInfo;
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
  /** Set while this node keeps the backup. If it is `behind`, another node takes over too. */
  readonly writer: 'current' | 'behind' | undefined;
}
