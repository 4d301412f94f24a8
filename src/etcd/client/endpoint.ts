import type { MemberId, MemberList, MemberStatus, RaftProgress } from '../../../machines/facts.ts';
import type { RoomReport } from '../../../machines/status-report.ts';
import type { WatchAnswer } from './watch-messages.ts';

/** The bounds of one call. Every call has a deadline; `signal` ends it earlier. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
}

/** An alarm that is raised in the cluster. */
export interface Alarm {
  /** The member that it is against; `0` for the whole cluster. */
  readonly memberId: MemberId;
  /** `nospace` or `corrupt`. */
  readonly kind: string;
}

/** A member's status, and the alarms it knows of: asking for them by themselves costs a write. */
export interface StatusAnswer extends MemberStatus {
  readonly alarms: readonly Alarm[];
}

/** A Prometheus histogram of durations. All figures count from the start of the process. */
export interface Histogram {
  readonly count: number;
  readonly sumMs: number;
  /** For each finite bucket, the number of operations that took longer than its bound. */
  readonly slowerThan: ReadonlyMap<number, number>;
}

export interface EtcdMetrics {
  readonly memberId: MemberId;
  readonly leaderChanges: number;
  readonly walFsync: Histogram;
  readonly backendCommit: Histogram;
}

/** Revisions and lease ids are decimal strings: they may exceed what a number holds exactly. */
export type Revision = string;
export type LeaseId = string;

export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The lease that the key ends with; absent for none. */
  readonly leaseId?: LeaseId;
}

/**
 * Holds while the key's revision, or lease, is exactly this. A revision of `0` means that the key
 * does not exist, a lease of `0` that it ends with none, or does not exist.
 */
export type Condition =
  | { readonly key: string; readonly createRevision: Revision }
  | { readonly key: string; readonly modRevision: Revision }
  | { readonly key: string; readonly leaseId: LeaseId };

export type Operation =
  | { readonly kind: 'get'; readonly key: string; readonly prefix?: boolean }
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: string | Uint8Array;
      readonly leaseId?: LeaseId;
    }
  /** With `end`: all keys from `key` up to `end`, without `end` itself. */
  | { readonly kind: 'delete'; readonly key: string; readonly end?: string };

export interface Transaction {
  /** All of them must hold for `success` to run; else `failure` does. */
  readonly conditions: readonly Condition[];
  readonly success: readonly Operation[];
  readonly failure?: readonly Operation[];
}

interface TransactionResult {
  readonly succeeded: boolean;
  /** The keys that each operation found, in the order in which they ran; empty for writes. */
  readonly found: readonly (readonly KeyValue[])[];
  readonly revision: Revision;
}

/** etcd's hash of all keys with their versions, as they were at `revision`. */
export interface KeyspaceHash {
  readonly revision: number;
  /**
   * The revision up to which history was compacted when the hash was made. The hash depends on it;
   * -1: nothing was compacted yet.
   */
  readonly compactRevision: number;
  readonly hash: number;
}

export interface KeySize {
  readonly key: Uint8Array;
  /** The size of the key and its value together. */
  readonly bytes: number;
}

/** The versions that a member tells beside that of its program, such as `3.5.0`. */
export interface ToldVersions {
  /** That by which the cluster as a whole works: as a rule the lowest of its members' versions. */
  readonly cluster: string;
  /** That of the member's own data. An etcd before 3.6 does not tell. */
  readonly storage?: string | undefined;
}

/** `version` is a minor one, such as `3.5`: the next one down from that of the cluster. */
export type DowngradeRequest =
  | { readonly action: 'Validate' | 'Enable'; readonly version: string }
  | { readonly action: 'Cancel' };

export interface SnapshotOptions {
  /**
   * Ends the stream and its connection. It is needed to end a stream that is not read to its end.
   */
  readonly signal: AbortSignal;
  /** The longest silence of etcd while its bytes are waited for; half a minute by default. */
  readonly silenceMs?: number;
}

export interface SnapshotStream {
  /** The size of all chunks together: the database, and 32 bytes of SHA-256 behind it. */
  readonly totalBytes: number;
  /**
   * The content, which can be read only once. It throws an `EtcdFault` when it is cut short, and
   * ends only when all of it has come. At most some megabytes are in flight, however slowly it is
   * read.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface WatchOptions {
  readonly from: number;
  /** Ends the watch and its connection. */
  readonly signal: AbortSignal;
}

/**
 * One etcd member's client endpoint, over one connection. Every method rejects with an `EtcdFault`
 * and retries nothing: what a caller sees is what happened.
 */
export interface EtcdEndpoint {
  readonly url: string;

  /**
   * The member list. Linearizable by default: it contains every change that was acknowledged before
   * the call, and proves that the endpoint reaches a quorum.
   */
  memberList(options?: CallOptions & { readonly linearizable?: boolean }): Promise<MemberList>;
  /** Reads the status from the member's own state, with or without a quorum. */
  status(options?: CallOptions): Promise<StatusAnswer>;
  /**
   * Reads the index that each member's log has reached. Only the leader answers; from others it
   * rejects with `not-leader`.
   */
  raftProgress(options?: CallOptions): Promise<RaftProgress>;
  /** Reads a key through the quorum. */
  linearizableRead(options?: CallOptions): Promise<void>;
  /** Reads a key from the member's own store, quorum or not, optionally at an old revision. */
  serializableRead(options?: CallOptions & { readonly revision?: number }): Promise<void>;

  /**
   * Resolves to the new member's id and the list that holds it. `not-found` means that a member
   * with the same URLs was added and removed within this second, because etcd makes ids from the
   * URLs and the time: try again.
   */
  addLearner(peerUrls: readonly string[], options?: CallOptions): Promise<AddedMember>;
  addMember(peerUrls: readonly string[], options?: CallOptions): Promise<AddedMember>;
  promote(id: MemberId, options?: CallOptions): Promise<MemberList>;
  remove(id: MemberId, options?: CallOptions): Promise<MemberList>;
  /** Sets the URLs at which the other members find this one from now on. */
  setPeerUrls(id: MemberId, peerUrls: readonly string[], options?: CallOptions): Promise<void>;
  /** Must be asked of the leader. */
  moveLeader(toId: MemberId, options?: CallOptions): Promise<void>;

  /** Reads a key through the quorum or, where told so, from the member's own store. */
  get(
    key: string,
    options?: CallOptions & { readonly linearizable?: boolean },
  ): Promise<KeyValue | null>;
  /**
   * Reads the sizes of the first `limit` keys from this one on, by the member's own store. The
   * values come with them.
   */
  keySizes(
    page: { readonly from: Uint8Array; readonly limit: number },
    options?: CallOptions,
  ): Promise<readonly KeySize[]>;
  /** Counts the keys from `from` up to `end`, without `end` itself, and reads none of them. */
  countKeys(
    range: { readonly from: Uint8Array; readonly end: Uint8Array },
    options?: CallOptions,
  ): Promise<number>;
  put(key: string, value: string, options?: CallOptions): Promise<Revision>;
  transact(transaction: Transaction, options?: CallOptions): Promise<TransactionResult>;
  grantLease(ttlSeconds: number, options?: CallOptions): Promise<LeaseId>;
  /**
   * Starts the time of a lease anew. The leader does so without a write, however slow its disk is.
   * Rejects with `not-found` when the lease has ended.
   */
  renewLease(id: LeaseId, options?: CallOptions): Promise<void>;
  /** Reads the seconds that a lease has left, as the leader counts them; null once it has ended. */
  timeToLive(id: LeaseId, options?: CallOptions): Promise<number | null>;
  /** Reads the seconds that a lease was granted; null once it has ended. */
  grantedTime(id: LeaseId, options?: CallOptions): Promise<number | null>;
  /** Ends a lease and deletes the keys that are attached to it. */
  revokeLease(id: LeaseId, options?: CallOptions): Promise<void>;

  /** Reads the size of the database, as the member itself reports it. */
  room(options?: CallOptions): Promise<RoomReport>;
  /** Reads the member's disk latencies and leader changes. The caller must check the member id. */
  metrics(options?: CallOptions): Promise<EtcdMetrics>;
  /**
   * Reads how many copies of its database the member sends or receives at the moment: a
   * defragmentation would wait for their end, and hold up everything else meanwhile.
   */
  transfers(options?: CallOptions): Promise<number>;
  /** Tells whether the member was given the leader's database for its own since it was started. */
  wasSentDatabase(options?: CallOptions): Promise<boolean>;
  /** Forgets all history before a revision, in all members; resolves when this one has. */
  compact(revision: number, options?: CallOptions): Promise<void>;
  /** Gives what compaction freed back to the disk. The member serves nobody meanwhile. */
  defragment(options?: CallOptions): Promise<void>;
  disarm(alarm: Alarm, options?: CallOptions): Promise<void>;
  /** Raises an alarm in the name of a member, as that member would do itself. */
  raise(alarm: Alarm, options?: CallOptions): Promise<void>;
  versions(options?: CallOptions): Promise<ToldVersions>;
  /** Asks for etcd's own way to an earlier minor version; resolves once etcd has agreed. */
  downgrade(request: DowngradeRequest, options?: CallOptions): Promise<void>;

  /** The names of all roles. */
  roles(options?: CallOptions): Promise<readonly string[]>;
  addRole(name: string, options?: CallOptions): Promise<void>;
  /**
   * Reads a mark that differs after every change of users, of roles, or of whether etcd asks for
   * them; null for an etcd before 3.5. It takes an entry of raft's log.
   */
  usersMark(options?: CallOptions): Promise<string | null>;
  deleteRole(name: string, options?: CallOptions): Promise<void>;

  /**
   * Hashes all keys at a revision that exists and is not compacted. It reads every key, so it may
   * take seconds.
   */
  hashKv(revision: number, options?: CallOptions): Promise<KeyspaceHash>;
  /** Streams the member's own database as it is now, over a connection of its own. */
  snapshot(options: SnapshotOptions): Promise<SnapshotStream>;

  /**
   * Watches all keys from a revision on, over a connection of its own. Rejects with `compacted`,
   * also later, where history was forgotten before it could be read.
   */
  watch(options: WatchOptions): Promise<AsyncIterable<WatchAnswer>>;

  /** Ends the connection and every call that is under way. */
  close(): void;
}

export interface AddedMember extends MemberList {
  readonly memberId: MemberId;
}
