import type { ClusterId, LogEnd, Member, MemberId } from './facts.ts';
import type { CloudPlace } from './probe-facts.ts';

/** The member that data belongs to, as etcd's own write-ahead log says. */
export interface DataOwner {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
}

export interface LostMember extends DataOwner {
  /** See `LogReach`; absent where it was not remembered. */
  readonly index?: number;
  readonly voters?: readonly KnownVoter[];
  /** The size of its cluster; absent where it was not remembered. */
  readonly requiredSize?: number;
  /** The file that says so. */
  readonly rememberedIn?: string;
}

/** A member as others remember it; it has no name before it has served. */
export type KnownVoter = Pick<Member, 'id' | 'name' | 'peerUrls'>;

/** The raft index that a member's log had reached. */
export interface LogReach extends DataOwner {
  readonly index: number;
  /** The lineage of its cluster then; absent where it was not known. */
  readonly lineage?: string;
  /** The size of its cluster then, by the cluster's own record. */
  readonly requiredSize?: number;
  /** The voters of its cluster then. */
  readonly voters?: readonly KnownVoter[];
  /** The members that were away while the cluster wrote on, and have not been back. */
  readonly without?: readonly KnownVoter[];
}

/** The result of reading all of a member's database and WAL. */
export type DataCheck =
  /** `reached` is the last revision in the files, if the damage still lets it be read. */
  | { readonly damaged: 'database'; readonly problem: string; readonly reached?: number }
  /** `end` covers the database and the intact WAL entries after it. Its term is 0 if unknown. */
  | { readonly damaged: 'wal'; readonly problem: string; readonly end: Required<LogEnd> }
  | { readonly damaged: null; readonly end: Required<LogEnd> };

type CheckProgress = DataCheck | 'pending' | 'failed';

/** The state of the data dir as read before etcd starts. */
export type OwnData =
  | {
      readonly kind: 'none';
      /** The member whose data was here, as the machine remembers it outside of the disk. */
      readonly lost?: LostMember;
      /** The store with snapshots of its cluster, as the machine remembers it in this file. */
      readonly backup?: { readonly storeUrl: string; readonly rememberedIn: string };
    }
  | {
      readonly kind: 'readable';
      /** Null where the log does not say. */
      readonly member: DataOwner | null;
      /** Its cluster's members, as the data has them; absent where not known. */
      readonly members?: readonly KnownVoter[];
      /** That of this very member: where its cluster looks for it. */
      readonly listedAt?: string;
      /** The URL at which another etcd answers as this very member: one of the two is a copy. */
      readonly runsAt?: string;
      readonly logEnd?: LogEnd;
      /** An etcd has served from this data since it was looked at: its log ends later by now. */
      readonly hasGrown?: true;
      /** The index that the log had once reached; present where the data here is an older copy. */
      readonly reached?: number;
      /** The number of voters of its cluster then; absent where it was not remembered. */
      readonly votersThen?: number;
      /** See `LogReach.without`: a cluster that was rebuilt from one of them lacks those writes. */
      readonly servedWithout?: readonly KnownVoter[];
      /** The member that this machine was last, where the data here is another one's. */
      readonly ranLast?: DataOwner & { readonly name?: string };
    }
  | {
      readonly kind: 'unreadable';
      readonly problem: string;
      readonly check?: CheckProgress;
      readonly checkError?: string;
    }
  /** There may be data, but it cannot be looked at now: this node can only wait (S1). */
  | {
      readonly kind: 'unknown';
      readonly problem: string;
      /** The remedy that a person can apply, where one is known. */
      readonly remedy?: string;
    };

/** The result of one look at this node's disks. */
export interface HostSurvey {
  readonly data: OwnData;
  /**
   * `member/` is there although nothing was ever acknowledged from it. It is moved aside before
   * etcd begins a new life, or etcd would resume the half-made log, alone and for ever.
   */
  readonly abandonedStart: boolean;
  /** Changes with the files of the data, and with nothing else; null where there are none. */
  readonly stamp: string | null;
  /** Present for data that is unreadable, or that etcd has rejected. */
  readonly check?: CheckProgress;
  /** Why the check failed, if it did. */
  readonly checkError?: string;
  /** A sentence that names another program at an address that etcd is to listen at, if any. */
  readonly occupied?: string;
  /** A sentence that names an address of this node which the machine has lost for good, if any. */
  readonly lostAddress?: string;
  /** The versions of the etcd to start, and of the last one here; absent: as before. */
  readonly etcd?: { readonly version: string; readonly last: string | null };
  /** See `OwnProbe.place`: whoever has no data yet probes no etcd. */
  readonly place?: CloudPlace;
}
