import type { AutoScalingReport } from './auto-scaling/facts.ts';
import type { SnapshotRestoreTest } from './backup/snapshot-facts.ts';
import type { DataCheck, OwnData } from './disk-facts.ts';
import type { ClusterId, MemberId, Peer, Salvage, Successor } from './facts.ts';
import type { MemberProblem } from './member-health.ts';
import type { Pause } from './pause-facts.ts';
import type { ReportedRemedy } from './remedy.ts';
import type { RuleId } from './rules.ts';
import type { WarningKind } from './status-warning.ts';
import type { TlsStepName } from './tls-migration/step.ts';
import type { FailedCheck, Unknown, Verdicts } from './verdict.ts';

/**
 * A node's status, as `e2d status --json` prints it: what it sees, what it is doing, and why.
 * `null` means "not known yet", never "no". Durations are measured up to the time of the request.
 */
export interface StatusReport {
  readonly node: NodeReport;
  /** Present for `e2d backup`. `members` then has only the member that it reads from. */
  readonly backupOnly?: { readonly endpoints: readonly string[] };
  /** What this node has observed, or why it does not know. Absent in earlier versions. */
  readonly verdicts?: Verdicts;
  /** The latest lifecycle decision. Null before the first. */
  readonly decision: ReasonReport | null;
  /** What the node is waiting for. Null while it is not waiting. */
  readonly waitingFor: WaitReport | null;
  /** True if an operator is needed, or could unblock the node. Absent in earlier versions. */
  readonly needsOperator?: boolean;
  /** Present on a spare, while every member of its cluster answers. */
  readonly isIdleSpare?: true;
  /** Present while another cluster has this one's gossip label and a member's address (S33). */
  readonly split?: {
    readonly otherClusterId: string;
    readonly otherNodes: readonly string[];
    /** False if the other cluster keeps the clients. */
    readonly staysReady: boolean;
  };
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
  /** The leader's name. Null if there is no leader, or none is known. */
  readonly leader: string | null;
  /** etcd's member list, sorted by name. Empty while it cannot be read. */
  readonly members: readonly MemberReport[];
  /**
   * The time since the members were last probed, even without an answer. Null while not probing.
   */
  readonly membersAgeMs: number | null;
  /** One entry for each member whose metrics were read. Absent in reports of earlier versions. */
  readonly memberMetrics?: readonly MemberMetricsReport[];
  /** The other nodes as gossip shows them. */
  readonly peers: readonly PeerReport[];
  /** This node's backup activity. Null if no backup store is configured. */
  readonly snapshots: SnapshotReport | null;
  /** This node's certificate files. Empty without TLS. */
  readonly certificates: readonly CertificateReport[];
  /** Present while the certificates of this node or of a member make new connections fail. */
  readonly unusableCertificates?: {
    readonly nodes: readonly string[];
    /** True if new clients cannot connect to this node. */
    readonly blocksClients: boolean;
  };
  /** Absent in earlier versions, in observe mode and for `e2d backup`. */
  readonly security?: SecurityReport;
  /** Absent without `--aws-lifecycle-hooks`. */
  readonly autoScaling?: AutoScalingReport;
  /** A sentence that says what happens next. */
  readonly next: string;
  /**
   * `next` without the warning that it quotes. Null if there is nothing to do, except to read the
   * warnings. Absent in earlier versions.
   */
  readonly nextAction?: string | null;
  readonly safeToStopOne: { readonly safe: boolean; readonly reason: string };
  readonly warnings: readonly string[];
  /** The kind of each of `warnings`, in the same order. Absent in earlier versions. */
  readonly warningKinds?: readonly WarningKind[];
}

interface NodeReport {
  readonly name: string;
  readonly nodeId: string;
  /** The gossip address that this node advertises. Absent if it does not gossip. */
  readonly address?: string;
  /** The URL at which other members reach its etcd. Absent in reports of earlier versions. */
  readonly peerUrl?: string;
  /** Absent if it has none, and in reports of earlier versions. */
  readonly gossipLabel?: string;
  /** The name of the current state, e.g. `running` or `joining.catchingUp`. */
  readonly state: string;
  /** The path that led here, e.g. `restart-existing`; null before one was chosen. */
  readonly path: string | null;
  /** Set if the path is `restore-from-snapshot`, but the source is this node's own data. */
  readonly fromOwnData?: true;
  /** Present if its etcd runs, or would start, with `--max-learners=0`. */
  readonly forbidsLearners?: true;
  /** The time in this state, regardless of changes between its substates. */
  readonly sinceMs: number;
  readonly pid: number;
  readonly version: string;
  /** The total event loop delay of this process. Absent in reports of earlier versions. */
  readonly loopDelayMs?: number;
  /** The crashes of e2d since its container started. `recent` covers an hour. Absent elsewhere. */
  readonly crashes?: CrashReport;
}

/** The protections that a node runs with. */
export interface SecurityReport {
  readonly tlsStep: TlsStepName;
  /** True once this node has seen every member at that step. */
  readonly isTlsStepComplete: boolean;
  readonly checksClientCertificates: boolean;
  readonly hasGossipKey: boolean;
  /** Null without a backup store. */
  readonly encryptsBackups: boolean | null;
  /** Only `e2d status --verbose` asks etcd for this. Absent if etcd does not answer. */
  readonly isAuthenticationOn?: boolean;
}

export interface ReasonReport {
  readonly rule: RuleId | null;
  readonly reason: string;
}

export interface WaitReport {
  readonly rule: RuleId | null;
  /** The message for the operator. */
  readonly sentence: string;
  /** What an operator can do, as text. Null while the wait is expected to end automatically. */
  readonly command: string | null;
  /**
   * The same remedies in structured form, the safest first. Without a `command`, they apply if the
   * wait lasts.
   */
  readonly remedies?: readonly ReportedRemedy[];
}

interface EtcdReport {
  /**
   * e.g. `healthy`, `unhealthy`, `starting`, `restarting`, `stopped`. `unhealthy` means that etcd
   * runs, but e2d has not seen it serve. `verdicts.etcd` says why.
   */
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
  /** The cluster's active alarms, e.g. `nospace`. Null while etcd does not answer. */
  readonly alarms: readonly string[] | null;
  /** The members that the data on disk lists. Present only while etcd itself lists none. */
  readonly membersInData?: readonly Pick<MemberReport, 'id' | 'name' | 'peerUrl'>[];
  /** The database size compared with the quota. */
  readonly room: QuotaUsageReport | null;
  /** Absent in reports of earlier versions. */
  readonly crashes?: CrashReport;
  /** True if etcd rejects e2d's credentials. Absent in reports of earlier versions. */
  readonly accessDenied?: boolean | null;
  /** The user that e2d logs in as with a password. */
  readonly user?: string;
  /** Present until `--initial-auth` has enabled authentication. The node is not ready meanwhile. */
  readonly awaitsAuth?: true;
}

/** The unplanned exits of this node's etcd, or of e2d itself. */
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
export interface QuotaUsageReport {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  readonly quotaBytes: number;
}

/** The state of a member's log while there is no quorum. Unknown values are null. */
export interface LogReport {
  /**
   * The term and index of the last log entry, committed or not. While etcd runs, these are its
   * current term and the last entry that it knows to be committed.
   */
  readonly term: number;
  readonly index: number;
  readonly revision: number | null;
  /** True for an older copy, which lacks entries that its member once had. */
  readonly isOlder: boolean;
}

/** The state of quorum, according to a read through this node's own etcd. */
interface QuorumReport {
  readonly state: 'held' | 'lost' | 'unknown';
  readonly sinceMs: number | null;
  /** The names of the nodes that report quorum while this node's etcd has none. */
  readonly witnesses: readonly string[];
}

interface ClusterReport {
  readonly id: ClusterId | null;
  readonly lineage: string | null;
  /** The number of voters that the cluster was created with, or has reached since. */
  readonly requiredSize: number;
  /** The size that an operator requested. Absent once it is reached. */
  readonly wantedSize?: number;
  /** The progress of a rolling restart that an operator requested. Absent if there is none. */
  readonly restarts?: RestartReport;
  /** The cluster that has replaced the one that the local data belongs to, or null. */
  readonly successor: Successor | null;
}

export interface RestartReport {
  /** The number of the latest request that this node knows of. */
  readonly edition: number;
  /** The members that run with the requested settings (`done`), and the remaining ones (`left`). */
  readonly done: readonly string[];
  readonly left: readonly string[];
  /** The members whose etcd fails to start with the requested settings. */
  readonly refusedBy: readonly string[];
  /** One message for each of those members, with the cause. Absent if there are none. */
  readonly fallbacks?: readonly string[];
  /** How to retry or withdraw the request. Present together with `fallbacks`. */
  readonly advice?: string;
  /** What blocks this node from continuing. Absent if nothing does. */
  readonly obstacle?: string;
}

/** An operator's request that e2d make no changes to the cluster for now. */
export interface PauseReport extends Pause {
  /** The time until the pause expires, or null if that is unknown. */
  readonly leftMs: number | null;
  /** The pause never expires. */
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
  /** `unhealthy` means it does not answer. `leaderless` means it answers but knows no leader. */
  readonly health: 'healthy' | 'degraded' | 'leaderless' | 'unhealthy' | 'unknown';
  /** Why it is `degraded`. A member that has been `behind` only briefly is still `healthy`. */
  readonly problem?: MemberProblem;
  /** S38: it has a lower revision than another member at the same applied index. */
  readonly lacksWrites?: true;
  /** Why its latest check failed. Absent if it answered, and in reports of earlier versions. */
  readonly failedCheck?: FailedCheck;
  /** How long it has been unreachable from this node. Null while it answers. */
  readonly silentMs: number | null;
  /** Raft entries behind the leader. */
  readonly lagEntries: number | null;
  readonly revision: number | null;
  readonly dbSizeBytes: number | null;
  /** The part of `dbSizeBytes` that is in use. Absent in reports of earlier versions. */
  readonly dbInUseBytes?: number | null;
  /** Absent if unknown. */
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
  /** Absent in reports of earlier versions. */
  readonly e2dVersion?: string;
  /** The free space on its disk, rounded down. Absent if it reports none. */
  readonly diskFreeBytes?: number;
  /** What is still readable of unreadable data. Absent if nothing is, or if that is unknown. */
  readonly salvage?: Salvage;
  /** Present if a completed check found nothing readable in its damaged data. */
  readonly hasNothingReadable?: true;
  /** S38: present if it announces that its member's data is damaged. */
  readonly isDamaged?: true;
  /** Present if its etcd runs, but rejects the credentials of its e2d. */
  readonly isLockedOut?: true;
  /** Present if its etcd runs, or would start, with `--max-learners=0`. */
  readonly forbidsLearners?: true;
  /** The members whose client URLs it cannot reach. Absent if there are none. */
  readonly unreachable?: readonly MemberId[];
  /** Present if the peer is alive and waits for an operator. */
  readonly needsOperator?: true;
}

export interface CertificateReport {
  /** `ca`, `server`, `peer`, `client`, or `peer-ca` if the members have a separate CA. */
  readonly role: string;
  readonly path: string;
  readonly subject: string;
  /** When the first certificate in the file expires, in UTC. */
  readonly notAfter: string;
  /** The time left, by this node's wall clock. Negative once it has expired. */
  readonly leftMs: number;
}

/**
 * The state of the cluster's snapshots. One node takes them, so what the other nodes
 * report may be out of date.
 */
export interface SnapshotReport {
  /** The backup store's URL without secrets, or null if it is unknown. */
  readonly storeUrl: string | null;
  /**
   * `idle`: this node does not take the snapshots. `resting`: it waits for the next one. `taken`:
   * it checks whether retention is due. `thinning`: it prunes old snapshots.
   */
  readonly state: 'idle' | 'resting' | 'taking' | 'taken' | 'thinning' | 'failing';
  /** The other node that writes the backup. Absent if no node announces that role. */
  readonly writer?: string;
  readonly last: LastSnapshotReport | null;
  /** The number of consecutive failed attempts. `fault` is the latest error message. */
  readonly failures: number;
  /** The last error, or null. */
  readonly fault: string | null;
  readonly retention: RetentionReport | null;
  /** The result of the latest restore test. */
  readonly proof: RestoreTestReport | null;
  /** Why the last restore test could not be completed. This says nothing about the snapshot. */
  readonly proofFault: string | null;
  /** Present if that test was skipped, because it exceeds the backup chart's scratch space. */
  readonly proofSkipped?: boolean;
  /**
   * The time between snapshots, which is longer with continuous backup. Absent in reports of
   * earlier versions.
   */
  readonly intervalMs?: number;
  /** The age at which a restore test must be repeated. Null if automatic tests are off. */
  readonly verifyIntervalMs: number | null;
  /** True if no restore test has finished for twice that interval, even if none ever has. */
  readonly proofOverdue: boolean;
  /**
   * The age of the cluster's newest snapshot in the backup store, whichever node took it. It and
   * `provenAgeMs` are null if there is no such snapshot. Both are absent until this node has read
   * the backup store, and in reports of earlier versions.
   */
  readonly newestAgeMs?: number | null;
  /** The age of the newest snapshot that has passed a restore test. */
  readonly provenAgeMs?: number | null;
  /** The age of the last restore test when the store was read, or else of the first snapshot. */
  readonly untestedMs?: number;
  /** The time since this node last read the backup store. */
  readonly storeReadMs?: number;
  /** The last revision in the change log at that time. Absent if no changes are stored. */
  readonly storedRevision?: number;
  /** The lineages of other running clusters in this backup store (S33). Absent if none. */
  readonly sharedWith?: readonly string[];
  /** Absent if this node does not write the change log. */
  readonly changes?: ChangesReport;
  /** Reported by every node. Absent in reports of earlier versions. */
  readonly health?: BackupHealthReport;
  /** Absent if this node does not write the backup, or does not know the change log's length. */
  readonly restoreTime?: RestoreTimeReport;
}

export interface RestoreTimeReport {
  /** The time to restore the latest revision on one node, from the download until etcd serves. */
  readonly estimateMs: number;
  /** The restore time right after a new snapshot, with no changes to replay. */
  readonly minimumMs: number;
  readonly targetMs: number | null;
  /** False if the estimate uses default speeds, because no restore test has measured them. */
  readonly isCalibrated: boolean;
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
  /**
   * S35: the backup is verified at least up to this revision. Null if it is unverified, as those of
   * earlier releases are. Absent while this node cannot tell.
   */
  readonly verifiedRevision?: number | null;
  /** The writer has yet to confirm that etcd continues the history in the backup store. */
  readonly isUncompared?: true;
  /** The age of `behindMs` itself, on a node that only polls the backup store. */
  readonly checkedAgoMs: number;
  /** Present while this node cannot tell. `behindMs` is then null, or a worst case. */
  readonly unknown?: Unknown;
  /** It has been unknown for longer than `limitMs`, which counts as unhealthy. */
  readonly isUnknownTooLong?: true;
  /** No node has the encryption key, so the backup is unhealthy even without new writes (S34). */
  readonly lacksKey?: true;
  /** S38: the names of the members whose data differs from the backup. Absent if none. */
  readonly damagedMembers?: readonly string[];
  /** S38: too few other members match the backup to advise replacing them. */
  readonly isDamageProvisional?: true;
  /** S38: the backup has two histories, and either may be the damaged one. */
  readonly isDisputed?: true;
  /** S34: this node encrypts with `keyId`, and lacks keys that no operator has retired. */
  readonly keyChange?: { readonly keyId: string; readonly missingKeyIds: readonly string[] };
  /** S40: `e2d backup` has found an empty or newly installed etcd in the place of its cluster. */
  readonly dataLoss?: DataLossReport;
}

/** What a cluster had when it was backed up. */
interface BackedUpCluster {
  readonly lineage: string;
  /** Null if e2d could not count them. */
  readonly keys: number | null;
  /** UTC, ISO 8601. */
  readonly at: string;
}

/** Describes the new cluster. `e2d snapshot verify --accept` takes its lineage. */
export interface DataLossReport extends BackedUpCluster {
  /** The oldest comes first. */
  readonly lost: readonly (BackedUpCluster & { readonly restorePoint: string })[];
}

/** The change log since the newest snapshot, as seen by the node that writes it. */
export interface ChangesReport {
  /** The last revision in the backup store. Null before the first upload. */
  readonly revision: number | null;
  /** The same as `health.behindMs`. While that is null, the time for which it has been unknown. */
  readonly behindMs: number;
  readonly failures: number;
  /** The last error, or null. */
  readonly fault: string | null;
  /** Why the change log cannot continue until the next snapshot, as a clause. Null while it can. */
  readonly ended: string | null;
  /** Every revision since this time can be restored. Older backups may exist. */
  readonly reachableFrom: string | null;
  /** True if the recorded times are out of order just before `reachableFrom`. */
  readonly followsWrongClock?: boolean;
  /** The revisions that the restore planner cannot reach. Absent until it has seen this log. */
  readonly gaps?: {
    readonly count: number;
    readonly latest: { readonly from: number; readonly to: number } | null;
    readonly checkedAgoMs: number;
  };
  /** The latest gap before the current lineage. Only `e2d backup` reports it. */
  readonly lineageGap?: LineageGapReport;
  /** What this node would send to the backup store in a month, at the rate of the last hour. */
  readonly monthly: { readonly requests: number; readonly bytes: number };
}

/** A time between two lineages that cannot be restored. */
export interface LineageGapReport {
  readonly from: string;
  readonly to: string;
  /** The last stored revision before the gap. */
  readonly lastRevision: number;
  /** The first one after it. It can be lower if the cluster was restored. */
  readonly nextRevision: number;
}

/** The ages of the cluster's snapshots according to the backup store. Empty until it is read. */
export type StoreAges = Pick<
  SnapshotReport,
  'newestAgeMs' | 'provenAgeMs' | 'untestedMs' | 'storeReadMs' | 'storedRevision' | 'sharedWith'
>;

export interface LastSnapshotReport {
  readonly id: string;
  readonly revision: number;
  readonly storedBytes: number;
  /** The time since it was taken, or was last found to be up to date. */
  readonly ageMs: number;
}

export interface RetentionReport {
  readonly kept: number;
  readonly removed: number;
  /** Why nothing was pruned although pruning was due, or null. */
  readonly refusal: string | null;
  readonly ageMs: number;
}

export interface RestoreTestReport {
  readonly snapshotId: string;
  readonly outcome: SnapshotRestoreTest['outcome'];
  /** The message for the operator. */
  readonly sentence: string;
  /** In UTC, by the clock of the node that ran the restore test. */
  readonly provenAt: string;
  /** By the wall clock of this node. */
  readonly ageMs: number;
  /** The time from the start of the download until etcd served. */
  readonly rtoSeconds: number | null;
  /** S35: where the keys matched etcd's digest. Null or absent if they are unverified. */
  readonly verifiedRevision?: number | null;
}
