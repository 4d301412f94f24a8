import type { LeavingMember } from '../desired-state.ts';
import type { ClusterId, Member, MemberId, MemberStatus, Peer, RaftProgress } from '../facts.ts';
import type { Pause } from '../pause-facts.ts';
import type { NodeZone } from './zones.ts';

/** A change to etcd's member list, as data. A removal names its reason (S11, S12 or S13). */
export type MembershipChange =
  | { readonly kind: 'addLearner'; readonly peerUrl: string }
  | { readonly kind: 'promote'; readonly memberId: MemberId }
  /** The member gets a new address, and keeps its id. */
  | {
      readonly kind: 'move';
      readonly memberId: MemberId;
      readonly peerUrl: string;
      /**
       * True if its etcd cannot have reached the others from the new address. If they are in
       * contact with the member anyway, the data at that address is a copy.
       */
      readonly isUnheard: boolean;
    }
  /** The member keeps its address, but is listed with other URL schemes. */
  | { readonly kind: 'relist'; readonly memberId: MemberId; readonly peerUrls: readonly string[] }
  | {
      readonly kind: 'remove';
      readonly memberId: MemberId;
      /** The reason for the removal. */
      readonly ground: RemovalReason;
    };

export type RemovalReason =
  /** The evidence of S11 has shown it gone for `heldMs`, which covers the whole timeout. */
  | { readonly kind: 'gone'; readonly heldMs: number }
  /** The caller owns the member's peer URL, and has lost its data (S12). */
  | { readonly kind: 'sameAddress'; readonly peerUrl: string }
  /** A learner that did not catch up, or never started, within its timeout (S13). */
  | { readonly kind: 'staleLearner'; readonly heldMs: number }
  /** An operator requested a smaller cluster, or asked this member to leave (S25). */
  | { readonly kind: 'ordered' };

/**
 * The leader's view of all logs, read twice after a write. At the second reading, a live member has
 * everything that was committed at the first, or at least more than it had then.
 */
export interface RaftProgressPair {
  readonly first: RaftProgress;
  readonly second: RaftProgress;
}

/** The members that were replaced at one address in the last hour, and the time since the last. */
export interface RecentDiskLosses {
  readonly memberIds: readonly MemberId[];
  readonly sinceMs: number;
}

/** The cluster as freshly observed by the node that is about to change it (S10). */
export interface ClusterEvidence {
  readonly clusterId: ClusterId;
  /** From a linearizable read, made after the membership lock was taken. */
  readonly members: readonly Member[];
  /** The current status from each member's own endpoints. Unreachable members are missing. */
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  /** The other nodes as gossip shows them now, left and failed ones included. */
  readonly peers: readonly Peer[];
  /**
   * The zones of the members' machines. If absent, those of `peers` are used, which omit our own.
   */
  readonly places?: readonly NodeZone[];
  /** Null if it was not requested, or if the leader is unreachable. */
  readonly raft: RaftProgressPair | null;
  /**
   * True if the cloud reports the member's machine as terminated. The cloud is asked only if the
   * leader is unreachable.
   */
  readonly isTerminated?: boolean;
  /** These fields are copied from the cluster record. */
  readonly requiredSize: number;
  readonly wantedSize?: number;
  readonly formerSizes?: readonly number[];
  readonly leaving?: readonly LeavingMember[];
  /** False if the database is full. No node can then take or hold the membership lock. */
  readonly isLocked: boolean;
  /** The voters that were removed automatically in the last hour, as recorded in the cluster. */
  readonly removedLastHour: readonly MemberId[];
  /** This node's own `removalMarks`, which `peers` omits. */
  readonly removalMarks?: readonly string[];
  /** For a replacement (S12): how often the same disk was lost in the last hour. */
  readonly recentDiskLosses?: RecentDiskLosses;
  /** The peer URLs of the learners that were added in the last hour and have not become voters. */
  readonly unfinishedAdditions: readonly string[];
  /** Set while an operator has paused the cluster. */
  readonly pause?: Pause;
}

/** The limits that an operator may set. */
export interface MembershipPolicy {
  readonly healthCheckTimeoutMs: number;
  readonly learnerTimeoutMs: number;
  readonly maxRemovalsPerHour: number;
  /** The maximum number of entries that a learner may lag behind the leader when it is promoted. */
  readonly learnerLagMaxEntries: number;
}
