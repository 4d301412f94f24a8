import type { ClusterId, Member, MemberId } from '../../../../machines/facts.ts';
import type { Revision } from '../../../adapters/etcd/client/endpoint.ts';

/** A membership change, reported when the leader appends it to its log. */
export interface ConfigChangeEvent {
  readonly clusterId: ClusterId;
  readonly atMs: number;
  readonly kind: 'add' | 'addLearner' | 'promote' | 'remove' | 'update';
  readonly memberId: MemberId;
  /** The new member for an addition. For other changes, the member before the change. */
  readonly member: Member;
  readonly leaderId: MemberId;
  readonly term: number;
  readonly index: number;
  /** The voters before the change, by the member list that the leader has applied. */
  readonly votersBefore: readonly MemberId[];
  readonly learnersBefore: readonly MemberId[];
  /** The voters that are connected to the leader in both directions, including the leader. */
  readonly healthyBefore: readonly MemberId[];
  /** How many entries the member lags behind, as the leader sees it. Null except for promotions. */
  readonly lagEntries: number | null;
  /** True if the leader has the NOSPACE alarm. */
  readonly isFull: boolean;
}

/** A write that was acknowledged to its caller. */
export interface AcknowledgedWrite {
  readonly clusterId: ClusterId;
  readonly revision: Revision;
  readonly key: string;
  /** Identifies the write. Null if the key was deleted, or if its values repeat. */
  readonly value: string | null;
  readonly atMs: number;
  /**
   * The member that answered had skipped writes. On the others, this write has a later revision,
   * or its transaction failed.
   */
  readonly isAfterSkippedWrites?: boolean;
}
