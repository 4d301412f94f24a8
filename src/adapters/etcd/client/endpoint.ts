import type { DataOwner } from '../../../../machines/disk-facts.ts';
import type {
  MemberId,
  MemberList,
  MemberStatus,
  RaftProgress,
} from '../../../../machines/facts.ts';
import type { QuotaUsageReport } from '../../../../machines/status-report.ts';
import type { WatchResponse } from './watch-messages.ts';

/** Every call has a deadline. `signal` cancels it earlier. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number;
  /** Sends no token, and does not log in. For an address that may belong to a stranger. */
  readonly isAnonymous?: boolean;
  /** Only for reads. Repeats the call as `repeatIfBusy` does, with twice the time for each try. */
  readonly isPatient?: boolean;
}

export interface Alarm {
  /** The member that the alarm applies to; `0` for the whole cluster. */
  readonly memberId: MemberId;
  /** `nospace` or `corrupt`. */
  readonly kind: string;
}

/** A member's status and the alarms that it knows. Listing alarms separately would cost a write. */
export interface StatusResponse extends MemberStatus {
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
  /** The lease that the key is attached to, if any. */
  readonly leaseId?: LeaseId;
}

/**
 * True if the key's revision or lease has exactly this value. Revision `0` means that the key does
 * not exist. Lease `0` means that it has no lease or does not exist.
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
  /** With `end`, deletes the range from `key` (inclusive) to `end` (exclusive). */
  | { readonly kind: 'delete'; readonly key: string; readonly end?: string };

export interface Transaction {
  /** If all conditions are true, `success` runs. Otherwise `failure` runs. */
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
   * The compact revision when the hash was computed, which affects the hash. -1 if nothing has been
   * compacted yet.
   */
  readonly compactRevision: number;
  readonly hash: number;
}

export interface KeySize {
  readonly key: Uint8Array;
  /** The size of the key and its value together. */
  readonly bytes: number;
}

/** The versions that a member reports in addition to that of its binary, such as `3.5.0`. */
export interface ReportedVersions {
  /** The cluster version, which is usually the lowest version among the members. */
  readonly cluster: string;
  /** The version of the member's data. etcd before 3.6 does not report it. */
  readonly storage?: string | undefined;
}

/** `version` is the minor version just below the cluster version, such as `3.5`. */
export type DowngradeRequest =
  | { readonly action: 'Validate' | 'Enable'; readonly version: string }
  | { readonly action: 'Cancel' };

export interface SnapshotOptions {
  /** Closes the stream and its connection. A stream that is not read to the end needs it. */
  readonly signal: AbortSignal;
  /** The longest wait for more bytes from etcd. The default is 30 s. */
  readonly idleTimeoutMs?: number;
}

export interface SnapshotStream {
  /** The total size of the chunks: the database, followed by 32 bytes of SHA-256. */
  readonly totalBytes: number;
  /**
   * The content, which can be read only once. It throws an `EtcdError` if it is truncated. At most
   * a few megabytes are buffered, however slowly it is read.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface WatchOptions {
  /** The first revision to watch, or 0 for the next one. */
  readonly from: number;
  /**
   * Watches only the keys under this prefix, which ends in a slash. Such a watch is for callers
   * that also poll: it costs nothing while idle, and ends as soon as etcd begins to shut down.
   */
  readonly prefix?: string;
  /** Ends the watch and its connection. */
  readonly signal: AbortSignal;
}

/**
 * One etcd member's client endpoint, over one connection. Every method rejects with an `EtcdError`
 * and never retries, so the caller sees exactly what happened.
 */
export interface EtcdEndpoint {
  readonly url: string;
  /** Returns who answered the last unary call, if it succeeded and this endpoint can tell. */
  lastResponder?(): DataOwner | null;

  /**
   * The member list. Linearizable by default: it contains every change that was acknowledged before
   * the call, and proves that the endpoint reaches a quorum. Client URLs that cannot work from this
   * machine are replaced, unless `asAdvertised` is set: see `withUsableClientUrls`.
   */
  memberList(options?: MemberListOptions): Promise<MemberList>;
  /** Reads the status from the member's own state, with or without a quorum. */
  status(options?: CallOptions): Promise<StatusResponse>;
  /**
   * Reads the index that each member's log has reached. Only the leader answers; from others it
   * rejects with `not-leader`.
   */
  raftProgress(options?: CallOptions): Promise<RaftProgress>;
  /** Reads a key through the quorum. */
  linearizableRead(options?: CallOptions): Promise<void>;
  /**
   * Reads a key from the member's local data, even without quorum, optionally at an old revision.
   */
  serializableRead(options?: CallOptions & { readonly revision?: number }): Promise<void>;

  /**
   * Resolves to the new member's id and the updated list. On `not-found`, try again: a member with
   * the same URLs was added and removed in the same second, and etcd derives ids from the URLs and
   * the time.
   */
  addLearner(peerUrls: readonly string[], options?: CallOptions): Promise<AddedMember>;
  addMember(peerUrls: readonly string[], options?: CallOptions): Promise<AddedMember>;
  promote(id: MemberId, options?: CallOptions): Promise<MemberList>;
  remove(id: MemberId, options?: CallOptions): Promise<MemberList>;
  setPeerUrls(id: MemberId, peerUrls: readonly string[], options?: CallOptions): Promise<void>;
  /** Must be called on the leader. */
  moveLeader(toId: MemberId, options?: CallOptions): Promise<void>;

  /** Reads a key through the quorum, or from the member's local data if `linearizable` is false. */
  get(
    key: string,
    options?: CallOptions & { readonly linearizable?: boolean },
  ): Promise<KeyValue | null>;
  /**
   * Reads the sizes of up to `limit` keys starting at `from`, from the member's local data. This
   * also transfers the values.
   */
  keySizes(
    page: { readonly from: Uint8Array; readonly limit: number },
    options?: CallOptions,
  ): Promise<readonly KeySize[]>;
  /** Counts the keys from `from` (inclusive) to `end` (exclusive) without reading them. */
  countKeys(
    range: { readonly from: Uint8Array; readonly end: Uint8Array },
    options?: CallOptions,
  ): Promise<number>;
  put(key: string, value: string, options?: CallOptions): Promise<Revision>;
  transact(transaction: Transaction, options?: CallOptions): Promise<TransactionResult>;
  grantLease(ttlSeconds: number, options?: CallOptions): Promise<LeaseId>;
  /**
   * Renews a lease. The leader does this without a write, so a slow disk does not delay it. Rejects
   * with `not-found` if the lease has expired.
   */
  renewLease(id: LeaseId, options?: CallOptions): Promise<void>;
  /** Reads a lease's remaining seconds according to the leader. Null if it has expired. */
  timeToLive(id: LeaseId, options?: CallOptions): Promise<number | null>;
  /** Reads the TTL in seconds that a lease was granted with. Null if it has expired. */
  grantedTime(id: LeaseId, options?: CallOptions): Promise<number | null>;
  /** Revokes a lease and deletes the keys that are attached to it. */
  revokeLease(id: LeaseId, options?: CallOptions): Promise<void>;

  /** Reads the size of the database, as the member itself reports it. */
  quotaUsage(options?: CallOptions): Promise<QuotaUsageReport>;
  /** Reads the member's disk latencies and leader changes. The caller must check the member id. */
  metrics(options?: CallOptions): Promise<EtcdMetrics>;
  /**
   * Reads how many snapshots the member is sending or receiving. A defragmentation would wait for
   * them to finish and block everything else in the meantime.
   */
  transfers(options?: CallOptions): Promise<number>;
  /** Returns true if the member has installed a snapshot from the leader since it started. */
  wasSentDatabase(options?: CallOptions): Promise<boolean>;
  /** Returns the members to which it has sent its database, as their leader, since it started. */
  databaseRecipients(options?: CallOptions): Promise<readonly MemberId[]>;
  /** Also true while a defragmentation waits for a snapshot stream to end. */
  isDefragmenting(options?: CallOptions): Promise<boolean>;
  /** Compacts the history before a revision on all members. Resolves when this member is done. */
  compact(revision: number, options?: CallOptions): Promise<void>;
  /**
   * Releases the disk space that compaction freed. The member serves no requests in the meantime.
   */
  defragment(options?: CallOptions): Promise<void>;
  disarm(alarm: Alarm, options?: CallOptions): Promise<void>;
  /** Raises an alarm on behalf of a member. */
  raise(alarm: Alarm, options?: CallOptions): Promise<void>;
  versions(options?: CallOptions): Promise<ReportedVersions>;
  /** Reads the member's binary and arguments. They may hold secrets (S20). */
  commandLine(options?: CallOptions): Promise<readonly string[]>;
  /** Calls etcd's API for downgrades to an earlier minor version. Resolves once etcd accepts it. */
  downgrade(request: DowngradeRequest, options?: CallOptions): Promise<void>;

  /** The names of all roles. */
  roles(options?: CallOptions): Promise<readonly string[]>;
  addRole(name: string, options?: CallOptions): Promise<void>;
  /**
   * Reads a fingerprint that changes whenever users or roles change, or auth is enabled or
   * disabled. Null for etcd before 3.5. The call adds an entry to the raft log.
   */
  usersMark(options?: CallOptions): Promise<string | null>;
  deleteRole(name: string, options?: CallOptions): Promise<void>;

  /**
   * Hashes all keys at a revision that exists and is not compacted. It reads every key, so it may
   * take seconds.
   */
  hashKv(revision: number, options?: CallOptions): Promise<KeyspaceHash>;
  /** Streams the member's current database over a separate connection. */
  snapshot(options: SnapshotOptions): Promise<SnapshotStream>;

  /**
   * Watches keys from a revision, over a separate connection. Fails with `compacted`, at the
   * start or later, if history was compacted before it could be read.
   */
  watch(options: WatchOptions): Promise<AsyncIterable<WatchResponse>>;

  /** Closes the connection and cancels all calls in progress. */
  close(): void;
}

export interface AddedMember extends MemberList {
  readonly memberId: MemberId;
}

export interface MemberListOptions extends CallOptions {
  readonly linearizable?: boolean;
  readonly asAdvertised?: boolean;
}
