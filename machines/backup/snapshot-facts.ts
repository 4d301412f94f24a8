import type { ControlCommand } from '../control-store/control-files.ts';
import type { MemberId } from '../facts.ts';
import type { CleanShutdown } from '../shutdown/facts.ts';
import type { ProofRecord, SnapshotRecord } from './snapshot-record.ts';

/**
 * The state of the snapshot store, as far as it is known. `unread` until its listing was tried;
 * `inDoubt` when a snapshot may be missing that is newer than all that can be restored (S1);
 * `ambiguous` when it holds snapshots of several lineages, none of which continues the other (S6).
 */
export type StoreFact =
  | 'none'
  | 'unread'
  | 'unreadable'
  | 'empty'
  | 'snapshot'
  | 'inDoubt'
  | 'ambiguous';

/** A store as it was read, with the sentence that goes with it. */
export interface StoreReading {
  readonly fact: Exclude<StoreFact, 'none' | 'unread'>;
  readonly sentence: string;
  /** A digest of all that the store lists: nodes of one store read the same. */
  readonly content?: string;
  /** The origin of the snapshot that would be restored; absent where it does not tell. */
  readonly origin?: SnapshotOrigin;
  /** What other tools have left there to be restored; absent where they are not heeded. */
  readonly commands?: readonly ControlCommand[];
  /** The lineage of the cluster for which these are; absent where none is named. */
  readonly commandsFor?: string;
  /** The latest time at which a snapshot there was taken; given with commands. */
  readonly newestTakenAt?: string;
}

/** The cluster that a snapshot is of, as it was when the snapshot was taken. */
export interface SnapshotOrigin {
  readonly requiredSize: number;
  /** As in its record. */
  readonly settings?: SnapshotRecord['settings'];
  /** Absent for a snapshot of another tool. */
  readonly lineage?: string;
  /** Where the log of the member was from which it was taken. */
  readonly raftIndex?: number;
  /** Present if the cluster shut down cleanly and has not run since (S29). */
  readonly shutdown?: CleanShutdown;
  readonly voters: readonly {
    readonly id?: MemberId;
    readonly name: string;
    readonly peerUrls: readonly string[];
    /** The id of its machine in its cloud; absent where it was not known. */
    readonly machine?: string;
  }[];
}

/**
 * A snapshot that was taken; `skipped` when the store holds one of this very revision, `continued`
 * when changes are to be stored behind one that is there.
 */
export interface TakenSnapshot {
  readonly kind: 'taken' | 'skipped' | 'continued';
  readonly id: string;
  readonly revision: number;
  /** Absent in event logs of earlier versions. */
  readonly raftIndex?: number;
  /**
   * The voters that it names, as `electorateOf` gives them. Absent in event logs of earlier
   * versions.
   */
  readonly electorate?: string;
  readonly storedBytes: number;
  /** On the monotonic clock of the node that took it. */
  readonly atMs: number;
  /** Set where the store has clearly more snapshots of the lineage than are to be kept. */
  readonly isOneTooMany?: true;
}

/** How far this node has followed the changes since a full snapshot. */
export interface FollowedChanges {
  readonly snapshotId: string;
  /** The last revision that lies ready for the store, or is there. */
  readonly revision: number;
  /** The size of all of them; absent in event logs of earlier versions. */
  readonly storedBytes?: number;
  /** True when something lies ready. */
  readonly waits: boolean;
  /** True while they cannot be read or written down, which may pass. */
  readonly isStuck?: true;
  /** A clause on why they cannot be followed on from this snapshot; absent while they can. */
  readonly ended?: string;
  /** Set if it ended because segments were lost: the last revision that it can still restore. */
  readonly restorableUpTo?: number;
  /** Users or roles differ from the snapshot. Keys are still followed until it is replaced. */
  readonly usersChanged?: true;
  /** Another node has started a change log after a newer snapshot. */
  readonly isSuperseded?: true;
}

/** The changes that were brought into the store. */
export interface StoredChanges {
  readonly snapshotId: string;
  /** The last revision of them. */
  readonly revision: number;
  /** On the monotonic clock of the node that stored them. */
  readonly atMs: number;
}

/** The latest proof of a snapshot of the lineage: restored into a scratch etcd and compared. */
export interface SnapshotProof
  extends Pick<ProofRecord, 'outcome' | 'sentence' | 'provenAt' | 'rtoMs'> {
  readonly snapshotId: string;
}

/** The latest proof of the lineage, and its newest snapshot, which is the next to be proven. */
export interface ProofStatus {
  readonly latest: SnapshotProof | null;
  /** The age of the latest proof, by this node's wall clock; null when nothing was ever proven. */
  readonly ageMs: number | null;
  readonly newestId: string | null;
}

/** The result of applying the rules of retention to the snapshots of the lineage. */
export interface PruneResult {
  readonly atMs: number;
  readonly kept: number;
  readonly removed: number;
  /** The time of the oldest moment that changes lead to; absent where no changes are stored. */
  readonly reachableFrom?: string;
  /** A sentence on why nothing was removed although something is due; else null. */
  readonly refusal: string | null;
}
