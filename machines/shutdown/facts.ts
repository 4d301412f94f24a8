import type { MemberId, PlannedMember } from '../facts.ts';

/** Identifies one shutdown of a lineage. They are numbered from 1 (S29). */
export interface ShutdownId {
  readonly lineage: string;
  readonly number: number;
}

/** What a member reports about its data after its etcd has exited. */
export interface StopReport {
  readonly memberId: MemberId;
  /** The members that its database lists, learners included. */
  readonly memberIds: readonly MemberId[];
  readonly appliedIndex: number;
  readonly logIndex: number;
  /** No write that this member acknowledged to a client has a higher revision. */
  readonly acknowledgedRevision: number;
  /** No write in its raft log, committed or not, can have a higher revision. */
  readonly loggedRevision: number;
}

/** States that a cluster has stopped, and that its last revision is in the backup store. */
export interface ShutdownRecord {
  readonly revision: number;
  /** The end of the longest raft log. A snapshot beyond it shows that the cluster ran again. */
  readonly raftIndex: number;
}

/** The new machines that have claimed a shutdown record in order to restore the cluster. */
export interface Takeover {
  readonly lineage: string;
  readonly nodes: readonly PlannedMember[];
}

/** A shutdown record that no old member has claimed, and that matches the backup. */
export interface CleanShutdown extends ShutdownId {
  readonly revision: number;
  /** The new machines that have claimed it; absent while it is unclaimed. */
  readonly claimedBy?: Takeover['nodes'];
}

/** The result of a returning member's attempt to claim the shutdown record. */
export type ShutdownCheck =
  { readonly kind: 'pending' | 'unreachable' | 'clear' } | ({ readonly kind: 'taken' } & Takeover);

export interface TakeoverRequest {
  readonly shutdown: ShutdownId;
  readonly nodes: Takeover['nodes'];
  /** The revision that these nodes are about to restore. */
  readonly revision: number;
}
