import type { ClusterId, LogEnd, Member, MemberId } from './facts.ts';
import type { MachinePlacement } from './probe-facts.ts';

/** The member that the data belongs to, according to etcd's write-ahead log. */
export interface DataOwner {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

/** A member whose data is gone, as its machine remembers it outside the data disk. */
export interface LostMember extends DataOwner {
  /** See `LogHighWaterMark`. Absent if it was not recorded. */
  readonly index?: number;
  readonly voters?: readonly KnownVoter[];
  /** The size of its cluster. Absent if it was not recorded. */
  readonly requiredSize?: number;
  /** The file in which this member is recorded. */
  readonly rememberedIn?: string;
}

/** A member as the others remember it. Its name is empty until it has served. */
export type KnownVoter = Pick<Member, 'id' | 'name' | 'peerUrls'>;

/** The raft index that a member's log had reached. */
export interface LogHighWaterMark extends DataOwner {
  readonly index: number;
  /** The cluster's lineage at that time. Absent if it was unknown. */
  readonly lineage?: string;
  /** The cluster's size at that time, according to the cluster record. */
  readonly requiredSize?: number;
  /** The cluster's voters at that time. */
  readonly voters?: readonly KnownVoter[];
  /** The members that were down while the cluster kept writing, and have not returned since. */
  readonly without?: readonly KnownVoter[];
}

/** The result of reading all of a member's database and WAL. */
export type DataCheck =
  /** `reached` is the last revision in the files, if the damage still lets it be read. */
  | { readonly damaged: 'database'; readonly problem: string; readonly reached?: number }
  /** `end` covers the database and the intact WAL entries after it. Its term is 0 if unknown. */
  | { readonly damaged: 'wal'; readonly problem: string; readonly end: Required<LogEnd> }
  | { readonly damaged: null; readonly end: Required<LogEnd> };

type DataCheckState = DataCheck | 'pending' | 'failed';

/** The state of the data dir as read before etcd starts. */
export type OwnData =
  | {
      readonly kind: 'none';
      /** The member whose data was here, as recorded on this machine outside the data disk. */
      readonly lost?: LostMember;
      /** The backup store of the lost cluster, and the file on this machine that records it. */
      readonly backup?: { readonly storeUrl: string; readonly rememberedIn: string };
    }
  | {
      readonly kind: 'readable';
      /** Null if the WAL does not name a member. */
      readonly member: DataOwner | null;
      /** The cluster's members according to the data. Absent if unknown. */
      readonly members?: readonly KnownVoter[];
      /** The peer URL at which the cluster lists this member. */
      readonly listedAt?: string;
      /** The URL at which another etcd answers as this same member. One of the two is a copy. */
      readonly runsAt?: string;
      readonly logEnd?: LogEnd;
      /** etcd has served from this data since it was read, so the log now ends after `logEnd`. */
      readonly hasGrown?: true;
      /** The index that the log had once reached. Present only if this data is an older copy. */
      readonly reached?: number;
      /**
       * The number of voters when the log had reached that index. Absent if it was not recorded.
       */
      readonly votersThen?: number;
      /**
       * See `LogHighWaterMark.without`. A cluster that was rebuilt from one of them lacks those
       * writes.
       */
      readonly servedWithout?: readonly KnownVoter[];
      /** The member that last ran on this machine, if this data belongs to a different member. */
      readonly ranLast?: DataOwner & { readonly name?: string };
    }
  | {
      readonly kind: 'unreadable';
      readonly problem: string;
      readonly check?: DataCheckState;
      readonly checkError?: string;
    }
  /** Data may exist but cannot be inspected right now, so this node can only wait (S1). */
  | {
      readonly kind: 'unknown';
      readonly problem: string;
      /** What an operator can do about it, if that is known. */
      readonly remedy?: string;
    };

/** The result of one check of this node's disks. */
export interface HostCheck {
  readonly data: OwnData;
  /**
   * `member/` exists, but no write was ever acknowledged from it. It is moved aside before etcd
   * starts as a new member. Otherwise etcd would resume the incomplete log and stay isolated
   * forever.
   */
  readonly abandonedStart: boolean;
  /** Changes exactly when the data files change. Null if there are no files. */
  readonly stamp: string | null;
  /** Present for data that is unreadable, or that etcd has rejected. */
  readonly check?: DataCheckState;
  /** Why the check failed, if it did. */
  readonly checkError?: string;
  /** A message about another program that listens on one of etcd's addresses, if any. */
  readonly occupied?: string;
  /** A message about a configured address that this machine has permanently lost, if any. */
  readonly lostAddress?: string;
  /** The etcd version to start, and the one that last ran here. Absent if they are unchanged. */
  readonly etcd?: { readonly version: string; readonly last: string | null };
  /** See `OwnProbe.place`. It is also here because a node without data has no etcd to probe. */
  readonly place?: MachinePlacement;
}
