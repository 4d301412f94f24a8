import type { SnapshotProof } from './backup/snapshot-facts.ts';
import type { DataCheck, OwnData } from './disk-facts.ts';
import type { ClusterId, MemberId, Peer, Salvage, Successor } from './facts.ts';
import type { Pause } from './pause-facts.ts';
import type { Remedy } from './remedy.ts';
import type { RuleId } from './rules.ts';

/**
 * A node's account of itself, as `e2d status --json` prints it: what it sees, what it does and why.
 * `null` means "not known (yet)", never "no". Durations are counted up to the moment of asking.
 */
export interface StatusReport {
  readonly node: NodeReport;
  /** The latest decision about the node's life; null before the first. */
  readonly decision: ReasonReport | null;
  /** The thing that the node needs to go on, and waits for; null while it goes on. */
  readonly waitingFor: WaitReport | null;
  /** True when a person is needed, or may let the node go on. Absent in earlier versions. */
  readonly needsOperator?: boolean;
  readonly etcd: EtcdReport;
  /** The disk of the data directory. Null if it cannot be measured; absent in earlier versions. */
  readonly diskSpace?: DiskSpaceReport | null;
  readonly quorum: QuorumReport;
  readonly cluster: ClusterReport;
  /**
   * Null while the cluster is not paused. Absent while this node cannot tell, and in reports of
   * earlier versions.
   */
  readonly pause?: PauseReport | null;
  /** The leader's name; null while there is none, or none is known. */
  readonly leader: string | null;
  /** etcd's member list, in the order of names; empty while it cannot be read. */
  readonly members: readonly MemberReport[];
  /** The time since the members were last asked, answered or not; null while nobody asks. */
  readonly membersAgeMs: number | null;
  /** One entry for each member whose metrics were read. Absent in reports of earlier versions. */
  readonly memberMetrics?: readonly MemberMetricsReport[];
  /** The other nodes as gossip shows them. */
  readonly peers: readonly PeerReport[];
  /** This node's work on the cluster's snapshots; null where no store is configured. */
  readonly snapshots: SnapshotReport | null;
  /** The certificate files of this node; empty where it runs without TLS. */
  readonly certificates: readonly CertificateReport[];
  /** The next thing that would happen, as a sentence. */
  readonly next: string;
  readonly safeToStopOne: { readonly safe: boolean; readonly reason: string };
  /** Sentences that an operator should read. */
  readonly warnings: readonly string[];
}

interface NodeReport {
  readonly name: string;
  readonly nodeId: string;
  /** The address of gossip at which the others look for it; absent where it does not gossip. */
  readonly address?: string;
  /** The state of the chart in its own words, e.g. `running` or `joining.catchingUp`. */
  readonly state: string;
  /** The path that led here, e.g. `restart-existing`; null before one was chosen. */
  readonly path: string | null;
  /** Set if the path is `restore-from-snapshot`, but the source is this node's own data. */
  readonly fromOwnData?: true;
  /** The time that it has been in this state, whatever went on inside of it. */
  readonly sinceMs: number;
  readonly pid: number;
  readonly version: string;
  /** The sum of the delays of this process's event loop. Absent in reports of earlier versions. */
  readonly loopDelayMs?: number;
}

export interface ReasonReport {
  readonly rule: RuleId | null;
  readonly reason: string;
}

export interface WaitReport {
  readonly rule: RuleId | null;
  readonly sentence: string;
  /** What an operator can do, as text. Null while the wait is expected to end automatically. */
  readonly command: string | null;
  /** The same as data, the safest first. Without a `command`, they apply if the wait lasts. */
  readonly remedies?: readonly Remedy[];
}

interface EtcdReport {
  /** e.g. `healthy`, `unhealthy`, `starting`, `restarting`, `stopped`. */
  readonly state: string;
  readonly version: string | null;
  readonly pid: number | null;
  readonly memberId: MemberId | null;
  /** The URL at which clients reach it. */
  readonly clientUrl: string;
  /** Absent in reports of earlier versions. */
  readonly data?: OwnData['kind'];
  /** Present once unreadable data has been checked. */
  readonly check?: DataCheck;
  readonly log: LogReport | null;
  /** Alarms that are raised in the cluster, e.g. `nospace`; null while it does not answer. */
  readonly alarms: readonly string[] | null;
  /** The members that the data on disk lists. Present only while etcd itself lists none. */
  readonly membersInData?: readonly Pick<MemberReport, 'id' | 'name' | 'peerUrl'>[];
  readonly room: RoomReport | null;
  /** Absent in reports of earlier versions. */
  readonly crashes?: CrashReport;
  /** True if etcd rejects e2d's credentials. Absent in reports of earlier versions. */
  readonly accessDenied?: boolean | null;
}

/** The exits of this node's etcd that e2d did not plan. */
export interface CrashReport {
  /** Counted since e2d started. */
  readonly total: number;
  /** Counted over the last 10 minutes. */
  readonly recent: number;
  readonly last: { readonly ageMs: number; readonly reason: string } | null;
}

/** What the metrics of a member's etcd say about the recent past. */
export interface MemberMetricsReport {
  readonly memberId: MemberId;
  readonly name: string;
  readonly slowDisk: boolean;
  /** The length of the period that `walFsync` and `backendCommit` cover, up to 2 minutes. */
  readonly periodMs: number;
  readonly walFsync: SyncReport;
  readonly backendCommit: SyncReport;
  /** Counted over the last 10 minutes, or since that etcd started. */
  readonly leaderChanges: number;
}

export interface SyncReport {
  readonly count: number;
  readonly slow: number;
  /** Null if there was no sync. */
  readonly meanMs: number | null;
  /** A lower bound on the slowest sync, from the buckets of etcd's histogram. */
  readonly slowestAboveMs: number;
}

/** The size of etcd's database, the part in use, and the quota at which etcd refuses writes. */
export interface RoomReport {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  readonly quotaBytes: number;
}

/** The state of a member's data while there is no quorum; null where it is not known. */
export interface LogReport {
  /**
   * Term and index of the last entry of its log, committed or not. While its etcd runs: its current
   * term, and the last entry that it knows to be committed.
   */
  readonly term: number;
  readonly index: number;
  readonly revision: number | null;
  /** True for an older copy, which lacks entries that its member once had. */
  readonly isOlder: boolean;
}

/** The state of quorum, as a read through this node's own etcd shows it. */
interface QuorumReport {
  readonly state: 'held' | 'lost' | 'unknown';
  readonly sinceMs: number | null;
  /** The nodes that say that the cluster has quorum, by name, while our own etcd has none. */
  readonly witnesses: readonly string[];
}

interface ClusterReport {
  readonly id: ClusterId | null;
  readonly lineage: string | null;
  /** The number of voters that it was made for, or has reached since. */
  readonly requiredSize: number;
  /** The number that an operator wants; absent once it is reached. */
  readonly wantedSize?: number;
  /** The members by name while they restart by an operator's order; absent else. */
  readonly restarts?: RestartReport;
  /** The cluster that took the place of this one, where the data here is older; else null. */
  readonly successor: Successor | null;
}

export interface RestartReport {
  /** The number of the latest order that this node has heard of. */
  readonly edition: number;
  /** Those that run as ordered, and those that are left. */
  readonly done: readonly string[];
  readonly left: readonly string[];
  /** Those whose etcd does not start with the settings ordered. */
  readonly refusedBy: readonly string[];
  /** One message for each of those members, with the cause. Absent if there are none. */
  readonly fallbacks?: readonly string[];
  /** How to retry or withdraw the request. Present together with `fallbacks`. */
  readonly advice?: string;
  /** A sentence on what keeps this node from going on; absent where nothing does. */
  readonly obstacle?: string;
}

/** A person's word that e2d changes nothing in the cluster for now. */
export interface PauseReport extends Pause {
  /** The time until it ends by itself; null where that is not known. */
  readonly leftMs: number | null;
  /** It never ends by itself. */
  readonly isEndless?: true;
}

export interface MemberReport {
  readonly id: MemberId;
  /** Empty while the member has not started for the first time. */
  readonly name: string;
  readonly peerUrl: string;
  readonly clientUrl: string | null;
  readonly learner: boolean;
  readonly leader: boolean;
  /** `unhealthy` does not answer; `leaderless` answers, and knows no leader. */
  readonly health: 'healthy' | 'leaderless' | 'unhealthy' | 'unknown';
  /** The time since it answered no question of this node; null while it answers. */
  readonly silentMs: number | null;
  /** Raft entries behind the leader. */
  readonly lagEntries: number | null;
  readonly revision: number | null;
  readonly dbSizeBytes: number | null;
  /** The part of it that is in use. Absent in reports of earlier versions. */
  readonly dbInUseBytes?: number | null;
  /** Absent where it is not known. */
  readonly zone?: string;
}

export interface DiskSpaceReport {
  readonly freeBytes: number;
  /** With less free space than this, status warns. */
  readonly neededBytes: number;
}

export interface PeerReport {
  readonly name: string;
  readonly nodeId: string;
  readonly liveness: Peer['liveness'];
  readonly status: Peer['status'];
  readonly data: OwnData['kind'];
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly clusterId: ClusterId | null;
  readonly log: LogReport | null;
  /** The free space on its disk, rounded down. Absent if it reports none. */
  readonly diskFreeBytes?: number;
  /** What is still readable of unreadable data. Absent if nothing is, or if that is unknown. */
  readonly salvage?: Salvage;
  /** Present if a completed check found nothing readable in its damaged data. */
  readonly hasNothingReadable?: true;
  /** Present if the peer is alive and waits for an operator. */
  readonly needsOperator?: true;
}

export interface CertificateReport {
  /** `ca`, `server`, `peer`, `client`, and `peer-ca` where that is a different authority. */
  readonly role: string;
  readonly path: string;
  readonly subject: string;
  /** UTC: when the first of the file's certificates runs out. */
  readonly notAfter: string;
  /** The time left, by this node's wall clock; negative once it has run out. */
  readonly leftMs: number;
}

/**
 * The state of the cluster's snapshots. They are the work of the node beside the leader: what the
 * other nodes report of them is old.
 */
export interface SnapshotReport {
  /** The URL of the store, without secrets; null where it is not known. */
  readonly storeUrl: string | null;
  readonly state: 'idle' | 'resting' | 'taking' | 'taken' | 'thinning' | 'failing';
  readonly last: LastSnapshotReport | null;
  /** Attempts that failed, one after the other, and the latest of their sentences. */
  readonly failures: number;
  readonly fault: string | null;
  readonly retention: RetentionReport | null;
  readonly proof: ProofReport | null;
  /** A sentence on why the latest attempt at a proof failed; it says nothing about the snapshot. */
  readonly proofFault: string | null;
  /**
   * The time between two snapshots, a longer one while changes are stored; absent in reports of
   * earlier versions.
   */
  readonly intervalMs?: number;
  /** The age at which the latest proof must be followed by a new one; null: no automatic proofs. */
  readonly verifyIntervalMs: number | null;
  /** True when the latest proof is older than twice that. */
  readonly proofOverdue: boolean;
  /**
   * The time since the cluster's newest snapshot in the store was taken, whoever took it; the next
   * field is the same for the newest one that is proven. Null where there is none; absent until
   * this node has read the store, and in reports of earlier versions.
   */
  readonly newestAgeMs?: number | null;
  readonly provenAgeMs?: number | null;
  /** The time since this node last read the store. */
  readonly storeReadMs?: number;
  /** The last revision whose changes it then had; absent where no changes are stored. */
  readonly storedRevision?: number;
  /** Absent where this node does not store changes. */
  readonly changes?: ChangesReport;
  /** Reported by every node. Absent in reports of earlier versions. */
  readonly health?: BackupHealthReport;
}

export interface BackupHealthReport {
  /**
   * The age of the oldest acknowledged write that cannot be restored from the backup store. It is 0
   * if all can be, and null if this node does not know yet.
   */
  readonly behindMs: number | null;
  /** The backup is unhealthy above this age. It follows the configured delay or schedule. */
  readonly limitMs: number;
  /** The newest revision that can be restored; null if none is known. */
  readonly restorableRevision: number | null;
  /** The age of the figure itself, on a node that only reads the backup store now and then. */
  readonly checkedAgoMs: number;
}

/** The changes since the newest snapshot, as the node that stores them knows them. */
export interface ChangesReport {
  /** The last revision in the store; null before the first. */
  readonly revision: number | null;
  /** The same as `health.behindMs`, or 0 while that is unknown. */
  readonly behindMs: number;
  readonly failures: number;
  readonly fault: string | null;
  /** A clause on why changes cannot be stored until the next snapshot; null while they can. */
  readonly ended: string | null;
  /** The time of the oldest moment that changes lead to; null while it is not known. */
  readonly reachableFrom: string | null;
  /** What this node would send to the store in a month, at the rate of the last hour. */
  readonly monthly: { readonly requests: number; readonly bytes: number };
}

/** The ages of the cluster's snapshots, by the store itself; empty until it was read. */
export type StoreAges = Pick<
  SnapshotReport,
  'newestAgeMs' | 'provenAgeMs' | 'storeReadMs' | 'storedRevision'
>;

export interface LastSnapshotReport {
  readonly id: string;
  readonly revision: number;
  readonly storedBytes: number;
  /** The time since it was taken, or was last found to hold all that there is. */
  readonly ageMs: number;
}

export interface RetentionReport {
  readonly kept: number;
  readonly removed: number;
  /** A sentence on why nothing was removed although something was due; else null. */
  readonly refusal: string | null;
  readonly ageMs: number;
}

export interface ProofReport {
  readonly snapshotId: string;
  readonly outcome: SnapshotProof['outcome'];
  readonly sentence: string;
  /** UTC, by the clock of the node that made it. */
  readonly provenAt: string;
  /** By the wall clock of this node. */
  readonly ageMs: number;
  /** The time from the beginning of the download to an etcd that serves. */
  readonly rtoSeconds: number | null;
}
