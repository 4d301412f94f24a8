import type { ControlCommand } from '../control-files/control-files.ts';
import type { Member, MemberId } from '../facts.ts';
import type { CleanShutdown } from '../shutdown/facts.ts';
import type { RestoreTestRecord, SnapshotRecord } from './snapshot-record.ts';

/**
 * What is known about the backup store:
 * - `unread`: no listing was attempted yet.
 * - `inDoubt`: a snapshot that is newer than all restorable ones may be missing (S1).
 * - `ambiguous`: it holds several lineages, and none of them continues the others (S6).
 */
export type StoreFact =
  'none' | 'unread' | 'unreadable' | 'empty' | 'snapshot' | 'inDoubt' | 'ambiguous';

/** The result of listing the backup store, with a message that describes it. */
export interface StoreReading {
  readonly fact: Exclude<StoreFact, 'unread'>;
  /** The message for the operator. */
  readonly sentence: string;
  /** A digest of the whole listing. Nodes that share a backup store get the same digest. */
  readonly content?: string;
  /**
   * The origin of the snapshot that would be restored. Absent if the snapshot does not record it.
   */
  readonly origin?: SnapshotOrigin;
  /** The best point that can be restored, if the restore planner refuses `latest`. */
  readonly point?: OfferedPoint;
  /** S34: the unencrypted point that causes `inDoubt`. `point` is then the newest encrypted one. */
  readonly unencrypted?: string;
  /** Restore commands that other tools have left there. Absent if control files are not enabled. */
  readonly commands?: readonly ControlCommand[];
  /** The lineage of the cluster that the commands are for. Absent if none is named. */
  readonly commandsFor?: string;
  /** When the newest snapshot was taken. Present together with `commands`. */
  readonly newestTakenAt?: string;
  /** The source of `--restore-from`. It is read only if the backup store is `none` or `empty`. */
  readonly restoreSource?: RestoreSourceReading;
}

/** Whether the restore planner accepts the requested point in the source of `--restore-from`. */
export interface RestoreSourceReading {
  /** Why it cannot be restored, in full sentences. Null if it can. */
  readonly problem: string | null;
  /** The nearest point that can be restored instead. */
  readonly point?: string;
}

/** S28: a restore point that the planner has accepted, for a remedy to name. */
export interface OfferedPoint {
  readonly name: string;
  /** The peer URLs of the members that its snapshot lists. */
  readonly peerUrls: readonly string[];
  /** S35: present if only an operator can choose between this point and others. */
  readonly choice?: { readonly why: string; readonly names: readonly string[] };
}

/** The cluster that a snapshot was taken from, as it was at that time. */
export interface SnapshotOrigin {
  readonly requiredSize: number;
  /** Only in the event logs of releases up to 0.5.0, which trusted `e2d.json` for them. */
  readonly settings?: SnapshotRecord['settings'];
  /** Absent for a snapshot of another tool. */
  readonly lineage?: string;
  /** The raft index at which the cluster had these voters. The backup has every write up to it. */
  readonly raftIndex?: number;
  /** `e2d backup` took it, from a cluster that e2d does not manage. */
  readonly isExternal?: true;
  /** Present if the cluster shut down cleanly and has not run since (S29). */
  readonly shutdown?: CleanShutdown;
  readonly voters: readonly {
    readonly id?: MemberId;
    readonly name: string;
    readonly peerUrls: readonly string[];
    /** The cloud instance id of its machine. Absent if it was unknown. */
    readonly machine?: string;
  }[];
}

/**
 * The result of taking a snapshot. `skipped` means that the backup store already has one of this
 * revision. `continued` means that the change log of an existing one will be continued.
 * `covered` means that such a change log has every write, so a membership change needs no snapshot.
 */
export interface TakenSnapshot {
  readonly kind: 'taken' | 'skipped' | 'continued' | 'covered';
  readonly id: string;
  readonly revision: number;
  /** Absent in event logs of earlier versions. */
  readonly raftIndex?: number;
  /**
   * The snapshot's voters, in the format of `votersKeyOf`. Absent in event logs of earlier
   * versions.
   */
  readonly electorate?: string;
  /** The same voters as a list. Absent in event logs before 0.5.0. */
  readonly voters?: readonly Member[];
  /** When these voters were recorded, if that was after `atMs`. */
  readonly votersAtMs?: number;
  readonly storedBytes: number;
  /** The size of its database. Absent in event logs of earlier versions. */
  readonly unpackedBytes?: number;
  /** On the monotonic clock of the node that took it. */
  readonly atMs: number;
  /** Set if the backup store has clearly more snapshots of the lineage than retention allows. */
  readonly isOneTooMany?: true;
}

/** How far this node has followed the changes since a full snapshot. */
export interface FollowedChanges {
  readonly snapshotId: string;
  /** The last revision that is buffered for upload, or already uploaded. */
  readonly revision: number;
  /** The total size of these changes. Absent in event logs of earlier versions. */
  readonly storedBytes?: number;
  /** Their size without compression, partly estimated. Absent in earlier event logs too. */
  readonly unpackedBytes?: number;
  /**
   * S35: the last of these revisions that is known to be etcd's history. Absent until this
   * connection has been compared with the backup store.
   */
  readonly verifiedRevision?: number;
  /** True if changes are waiting for upload. */
  readonly waits: boolean;
  /** True while changes cannot be read or buffered, which may be temporary. */
  readonly isStuck?: true;
  /** It is stuck only because etcd has not answered for a short time, and can still catch up. */
  readonly isBriefOutage?: true;
  /** Why this snapshot's change log cannot continue, as a clause. Absent while it can. */
  readonly ended?: string;
  /** Set if it ended because segments were lost: the last revision that it can still restore. */
  readonly restorableUpTo?: number;
  /** Users or roles differ from the snapshot. Keys are still followed until it is replaced. */
  readonly usersChanged?: true;
  /** Another node has started a change log after a newer snapshot. */
  readonly isSuperseded?: true;
}

/** The result of an upload of changes to the backup store. */
export interface StoredChanges {
  readonly snapshotId: string;
  /** The last uploaded revision. */
  readonly revision: number;
  /** On the monotonic clock of the node that stored them. */
  readonly atMs: number;
}

/** The lineage's latest restore test: a snapshot was restored into a scratch etcd and compared. */
export interface SnapshotRestoreTest
  extends Pick<
    RestoreTestRecord,
    'outcome' | 'sentence' | 'provenAt' | 'rtoMs' | 'measured' | 'verifiedRevision'
  > {
  readonly snapshotId: string;
}

/** A restore test that has just finished. */
export interface RestoreTestResult extends SnapshotRestoreTest {
  /** Set if the test passed and `--snapshot-prune-ancestors` is on (S6). */
  readonly ancestorsMayExpire?: true;
}

/** The lineage's latest restore test, and its newest snapshot, which is the next to be tested. */
export interface RestoreTestStatus {
  readonly latest: SnapshotRestoreTest | null;
  /** The age of the latest restore test, by this node's wall clock. Null if there was none. */
  readonly ageMs: number | null;
  readonly newestId: string | null;
  /** Set if `latest` is of an earlier lineage, which cannot be pruned without a new test (S6). */
  readonly holdsBackPruning?: true;
}

/** The result of applying the retention rules to the snapshots of the lineage. */
export interface PruneResult {
  readonly atMs: number;
  readonly kept: number;
  readonly removed: number;
  /** Why nothing was pruned although pruning is due, or null. */
  readonly refusal: string | null;
}

/** How far the backup reaches after a member's etcd has stopped (S30). */
export interface FinishedBackup {
  /** The last revision in the member's database. */
  readonly revision: number;
  /** Higher if etcd was killed while its raft log had writes that it may have acknowledged. */
  readonly possibleRevision: number;
  /** The last revision that can be restored, or null if that is unknown. */
  readonly storedRevision: number | null;
  /** S35: the stored revisions may be of another history than the database. */
  readonly isUnconfirmed?: true;
  /** The member is behind the backup, and only other members can tell whether that is complete. */
  readonly isLeftToPeers?: true;
  /** Why the backup lacks writes of the database. */
  readonly problem?: string;
}
