/** Every fact that a node can know, as plain JSON. `atMs` is the node's own monotonic clock. */

import type { Conversion } from './conversion.ts';
import type { ClusterDesiredState, EtcdSettings } from './desired-state.ts';
import type { Ancestor, LineageParent } from './lineage-facts.ts';
import type { FailedSettings } from './rolling-restart/fallback.ts';

/** An etcd member or cluster id: lower-case hexadecimal without leading zeros, as etcd logs it. */
export type MemberId = string;
export type ClusterId = string;

/** An entry in etcd's member list. A member that has not started yet has an empty `name`. */
export interface Member {
  readonly id: MemberId;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
}

/** The member list that one endpoint returned. */
export interface MemberList {
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
}

/** The status that a member reports about itself (`Maintenance.Status`). */
export interface MemberStatus {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  /** Null while the member knows no leader. */
  readonly leaderId: MemberId | null;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly revision: number;
  readonly dbSizeBytes: number;
  /** The part of `dbSizeBytes` that is in use. Absent in event logs of earlier versions. */
  readonly dbSizeInUseBytes?: number;
  readonly version: string;
  readonly learner: boolean;
  /** Added by e2d: how long it was seen to lack committed entries without receiving any. */
  readonly stalledMs?: number;
  /** Added by e2d: how long it was seen to have committed writes without applying any. */
  readonly unappliedMs?: number;
  /** Added by e2d: in how many recent probes it lacked more revisions than its lag explains. */
  readonly lowerRevisionProbes?: number;
  /** Added by e2d, from the member's node. */
  readonly lacksFiles?: true;
}

/** An error as plain data, so that an adapter can pass it to a chart. */
export interface ErrorInfo {
  readonly code: string;
  readonly message: string;
  /** For a failed restore: the points that the planner offers instead, the best first. */
  readonly restorePoints?: readonly string[];
}

/**
 * The end of a raft log, and etcd's revision there. The log with the higher term is more complete.
 * If the terms are equal, the higher index decides.
 */
export interface LogEnd {
  readonly term: number;
  readonly index: number;
  readonly revision?: number;
}

/**
 * What a node reports about its data. `lost` means it belongs to a cluster but has no data (S8).
 */
export type DataClaim = 'none' | 'readable' | 'unreadable' | 'unknown' | 'lost';

/**
 * The lifecycle phase that a node announces. `surveying` means gathering facts to choose a path.
 */
export type NodeStatus =
  'surveying' | 'planning' | 'restoring' | 'starting' | 'running' | 'stopping';

/** Another node as gossip shows it: liveness from the protocol, the rest from its metadata. */
export interface Peer {
  readonly nodeId: string;
  readonly name: string;
  readonly liveness: 'alive' | 'suspect' | 'failed' | 'left';
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly requiredSize: number;
  readonly status: NodeStatus;
  readonly data: DataClaim;
  readonly clusterId: ClusterId | null;
  readonly lineage: string | null;
  /**
   * The lineage that this one was restored from. Absent if there is none or it is not announced.
   */
  readonly parentLineage?: string;
  /**
   * The `ancestorHash` of each lineage before the parent. Absent if none is announced.
   */
  readonly kin?: readonly string[];
  /** An operator discarded another lineage in favour of this peer's lineage (S15). */
  readonly isHeir?: true;
  readonly plan: PlanVote | null;
  /** While the nodes agree on a restore: the newest snapshot that this peer has verified. */
  readonly fit?: string;
  /** The end of its raft log. Announced only while it sees no quorum. */
  readonly log?: PeerLog;
  /** What is still readable of its unreadable data. Absent if nothing is, or if that is unknown. */
  readonly salvage?: Salvage;
  /** Present if a completed check found nothing readable in its damaged data. */
  readonly hasNothingReadable?: true;
  /** A short hash of the id and address of each member that it last knew, its own first. */
  readonly memberMarks?: readonly string[];
  /** S14: the same hash of each voter that it saw leave a full database in the last hour. */
  readonly removalMarks?: readonly string[];
  /** Present while the snapshots that it is responsible for keep failing. */
  readonly snapshotsFail?: true;
  /** Present while it makes progress with a long snapshot. */
  readonly uploadsSnapshot?: true;
  /** It leaves the backup to a node that announces `writesBackup`, even while its member leads. */
  readonly keepsWriter?: true;
  /** It writes the backup, and keeps up with etcd. */
  readonly writesBackup?: true;
  /** It writes the backup, but has fallen behind. */
  readonly backupLags?: true;
  /** Its certificates are about to expire or are unusable, and an operator must act. */
  readonly certificatesEnd?: true;
  /** Its certificates make new TLS connections fail. */
  readonly certificatesFail?: true;
  /** Its etcd runs, but rejects the credentials of its e2d. */
  readonly isLockedOut?: true;
  /** It has `--initial-auth`, and has not yet registered in its new cluster. */
  readonly awaitsAuth?: true;
  /** Its etcd runs, or would start, with `--max-learners=0`. A new learner would crash it. */
  readonly forbidsLearners?: true;
  /** Its etcd runs, but the database or the WAL was deleted. */
  readonly lacksFiles?: true;
  /** S38: the backup has found its member's data damaged. */
  readonly isDamaged?: true;
  /** Its etcd has crashed several times in the last minutes. */
  readonly etcdCrashLoops?: true;
  /** It was started without a backup store, and takes no snapshots. */
  readonly hasNoStore?: true;
  /** It has no data, and the backup store seems to lack the newest snapshot. */
  readonly storeIsInDoubt?: true;
  /** It has no data, and its machine remembers that it was a member. */
  readonly wasMember?: true;
  /** The id of that former member. Absent if it did not fit into the gossip metadata. */
  readonly lostMember?: MemberId;
  /** Its etcd reports that the member was removed, so its data cannot bring quorum back. */
  readonly wasRemoved?: true;
  /** Its data may be a copy of a member that runs elsewhere, so etcd is not started on it (S22). */
  readonly mayBeCopy?: true;
  /**
   * A rollback was requested, and every attempt to prepare the snapshot on this peer has failed.
   */
  readonly cannotGoBack?: true;
  /** Its e2d can continue from a copy of all keys that was made for another etcd version. */
  readonly copiesKeys?: true;
  /** Its e2d can also restore the change log that follows a snapshot. */
  readonly readsChanges?: true;
  /** Its e2d claims the shutdown record before it restarts etcd (S29). */
  readonly claimsShutdown?: true;
  /**
   * Its cluster had quorum while a rival of the same origin was built, so it keeps serving (S15).
   */
  readonly withstands?: true;
  /** Another cluster with the same gossip label runs at an address in its member list (S33). */
  readonly listsOtherCluster?: true;
  /** It reports not ready, because the other cluster of a split keeps the clients (S33). */
  readonly yields?: true;
  /**
   * While the etcd settings are being changed: the hash of the settings that its etcd runs with.
   */
  readonly settingsMark?: string;
  /** A hash of the CAs that its running etcd has loaded. Absent if they are unknown. */
  readonly caMark?: string;
  /** The etcd version that was requested, or that keys will be copied for, once it is available. */
  readonly etcdFetched?: string;
  /** The hash of requested settings with which its etcd fails to start. */
  readonly refusedSettings?: string;
  /**
   * Why the requested settings are not in use: a fallback or a preflight blocker, worded to follow
   * "etcd on NAME". May be truncated.
   */
  readonly fallback?: string;
  /** The cloud instance id of its machine. */
  readonly machine?: string;
  /** Its cloud has not returned that id yet, or the id did not fit into the gossip metadata. */
  readonly machineIsUnknown?: true;
  /** A hash of the name of its pod's Kubernetes node. */
  readonly hostMark?: string;
  /** The zone of its machine. */
  readonly zone?: string;
  /** The free space on the disk of its data directory, rounded down. */
  readonly diskFreeBytes?: number;
  /** The URL of its backup store, without secrets. Announced only while it runs no etcd. */
  readonly storeUrl?: string;
  /** A digest of that backup store's listing. Absent until the store has been read. */
  readonly storeContent?: string;
  /** It has read that backup store and found it empty. Announced together with the URL. */
  readonly storeIsEmpty?: true;
  /** A hash of its `--restore-from` and `--restore-point`, while it has no data and no plan. */
  readonly sourceMark?: string;
  /** S35: the ID of its etcd process, then those of its peers' that it had quorum with. */
  readonly runs?: readonly string[];
  /** It cannot continue without an operator. Its own status says why. */
  readonly needsOperator?: true;
  /** Members whose endpoints did not answer this peer for its latest probes. */
  readonly unreachable: readonly MemberId[];
  readonly etcdVersion: string;
  /** An operator chose this version or these binaries, so it will not switch in order to join. */
  readonly etcdIsNamed?: true;
  readonly e2dVersion: string;
}

/** The end of a peer's raft log, as it is announced in gossip. */
export interface PeerLog extends LogEnd {
  /** True for an older copy, which lacks entries that its member once had. */
  readonly isOlder: boolean;
}

/** What a cluster can be rebuilt from, out of data that etcd cannot start on. */
export interface Salvage extends Required<LogEnd> {
  /** True if no damaged file explains why etcd rejects the data, so its keys may be wrong. */
  readonly isSuspect: boolean;
}

/**
 * A node's progress with a bootstrap plan (S7). `committed` means that the coordinator has seen all
 * acknowledgements. `launched` is persisted before etcd first starts, and means that data may
 * exist.
 */
export type PlanStage = 'acknowledged' | 'committed' | 'launched';

/** One node's vote on a bootstrap plan (S7). Only the coordinator's vote has a `proposal`. */
export interface PlanVote {
  readonly id: string;
  readonly stage: PlanStage;
  readonly proposal?: PlanProposal;
}

/**
 * The ids of the nodes that a coordinator proposes as the cluster, and the proposal's nonce. If
 * `snapshot` is set, all of them restore exactly that snapshot (S4).
 */
export interface PlanProposal {
  readonly nonce: string;
  readonly nodeIds: readonly string[];
  readonly snapshot?: PinnedSnapshot;
}

/**
 * A complete bootstrap plan, as it is persisted. `id` is also the cluster token and the lineage.
 */
export interface BootstrapPlan {
  readonly id: string;
  readonly coordinator: string;
  readonly members: readonly PlannedMember[];
  /** Present in a restore plan. Its members start from exactly this snapshot. */
  readonly snapshot?: PinnedSnapshot;
}

/** The one snapshot that a restore is bound to (S4). */
export interface PinnedSnapshot {
  readonly id: string;
  /** The hexadecimal SHA-256 of the snapshot as etcd produced it. */
  readonly sha256: string;
  readonly revision: number;
  /** The lineage that an operator discards for it, in a rollback or a rebuild from one node. */
  readonly replaces?: string;
  /** A lineage that had already replaced `replaces`. It is discarded too. */
  readonly successor?: string;
  /** The cluster is rebuilt from one node after permanent quorum loss (S15). */
  readonly isRebuild?: true;
  /** The end of this node's log before the rebuild. The operator did not discard later entries. */
  readonly logEnd?: LogEnd;
  /**
   * An operator requested it, so even nodes that distrust their listing of the backup store follow.
   */
  readonly isOrdered?: true;
  /** An operator restored it manually on each node, without agreement from other nodes. */
  readonly isByHand?: true;
  /** The id suffix of the newest snapshot when this one was chosen. See `discardedByRestore`. */
  readonly leftBehind?: string;
  /** How many revision jumps every node applies. Absent means 1, and 0 means etcd cannot do it. */
  readonly jumps?: number;
  /** Present if it is a copy of all keys that was made for another etcd version. */
  readonly copy?: Conversion;
}

/**
 * An operator's restore request:
 * - `approve`: restore a lost cluster whose restore policy is manual
 * - `goBack`: roll a running cluster back to a snapshot, or copy its keys to another etcd version
 * - `rebuild`: rebuild a cluster from one node after permanent quorum loss (S15)
 * - `callOff`: cancel this node's own rollback request, or a plan whose coordinator is gone
 */
export interface OperatorRestoreRequest
  extends Pick<PinnedSnapshot, 'successor'>,
    Partial<Pick<Conversion, 'etcdVersion'>> {
  readonly kind: 'approve' | 'goBack' | 'rebuild' | 'callOff';
  /**
   * A snapshot id, or the name of a point in time after it (see `restorePointName`). Null means the
   * newest snapshot that passes verification or, for a rebuild, this node's own data.
   */
  readonly snapshotId: string | null;
  /** The lineage whose later writes the operator discards. Null if it is unknown. */
  readonly lineage: string | null;
  /**
   * For a rebuild from a snapshot: the last revision of the node's own data as it was shown to the
   * operator, or 0 for no data. Absent if it was unknown and the operator proceeded anyway.
   */
  readonly ownRevision?: number;
  /** S34: it comes from a control file, which can be written without the encryption key. */
  readonly requiresEncryption?: true;
}

export interface PlannedMember {
  readonly nodeId: string;
  readonly name: string;
  readonly peerUrl: string;
}

/** The etcd start settings that differ between the lifecycle paths. */
export interface EtcdLaunch {
  readonly clusterState: 'new' | 'existing';
  /** `name=peerURL` pairs joined by commas. */
  readonly initialCluster: string;
  readonly clusterToken: string;
  /**
   * Skips etcd's data comparison at startup. All members have the same data, or compare it later.
   */
  readonly isRestored?: true;
  /** That comparison has just failed, so it is skipped even if an operator's flag turns it on. */
  readonly isDisputed?: true;
  /** The cluster-wide etcd settings and their hash (`mark`). Absent if there are none. */
  readonly settings?: Omit<EtcdSettings, 'restarts' | 'via'> & { readonly mark: string };
  /** The version in `settings` is new on this member, so no other binary may stand in for it. */
  readonly isVersionChange?: true;
  /** Present if `settings` are the previous ones because the requested ones failed (S27). */
  readonly fallback?: FailedSettings;
}

/**
 * A node's identity, as e2d stores it in the state dir. For a member, the desired state comes from
 * the cluster record. Before the node joins, it has only the size that it was started with.
 */
export interface Identity extends ClusterDesiredState {
  readonly nodeId: string;
  readonly name: string;
  readonly peerUrl: string;
  /**
   * This member's old address, which its cluster still lists. Before etcd starts at the new
   * address, e2d asks the cluster whether the member runs elsewhere. Absent if the member is at its
   * listed address.
   */
  readonly movedFrom?: string;
  /** The member may be running elsewhere, so etcd is not started on this data (S22). */
  readonly mayBeCopy?: true;
  /**
   * The lineages of clusters that were built to replace ours while ours had quorum. This member
   * does not step down for them, or for any cluster restored from them (S15).
   */
  readonly withstood?: readonly string[];
  readonly memberId: MemberId | null;
  readonly clusterId: ClusterId | null;
  readonly lineage: string | null;
  /** The lineage that ours was restored from. Its snapshots count until ours has one of its own. */
  readonly parentLineage?: string;
  /** The parent from the cluster record, kept so that a lost record can be rewritten. */
  readonly parent?: LineageParent;
  /**
   * The ancestors from the cluster record. During a restore, those of the lineage being replaced.
   */
  readonly ancestors?: readonly Ancestor[];
  /**
   * The voters of the cluster that ours was, or will be, restored from. e2d keeps probing them.
   * Nothing is restored once one of them is back (S2). After the restore, they must learn of our
   * cluster before they serve for long (S15).
   */
  readonly formerMembers?: readonly FormerMember[];
  /** The shutdown record that must be claimed before the acknowledged plan is committed (S29). */
  readonly takesOver?: { readonly lineage: string; readonly number: number };
  /** The cluster for which this node is a standby, and not a member. It may come back (S2). */
  readonly standsBy?: KnownCluster;
  /**
   * The cluster that, according to its own record, has replaced the one that this data belongs to.
   * etcd is not started on this data again unless an operator requests it (S15).
   */
  readonly supersededBy?: Successor;
  /** The rollback plan that an operator cancelled on this node. It is never acknowledged again. */
  readonly calledOff?: string;
  /**
   * `--initial-auth` may be unfinished: this founder restarted before it had registered, or this
   * node joined before any founder had. Cleared once it has read the cluster record (S18).
   */
  readonly awaitsAuth?: true;
  /** The bootstrap plan this node acknowledged, kept until the cluster is known to exist. */
  readonly plan: PinnedPlan | null;
}

/** A voter of the cluster that ours was, or will be, restored from. */
export interface FormerMember {
  readonly id: MemberId;
  readonly peerUrl: string;
}

/** A plan that this node has acknowledged and saved to disk, and its progress with it. */
export interface PinnedPlan {
  readonly stage: PlanStage;
  readonly plan: BootstrapPlan;
}

/** The record of a cluster, kept in etcd at `/_e2d/cluster`. */
export interface ClusterRecord extends ClusterDesiredState {
  readonly lineage: string;
  /** The lineage and snapshot that it was restored from. Absent for a bootstrapped cluster. */
  readonly parent?: LineageParent;
  /** The lineages before the parent, latest first, because a machine may miss several restores. */
  readonly ancestors?: readonly Ancestor[];
}

/** A cluster and the names of some of its nodes. */
export interface KnownCluster {
  readonly clusterId: ClusterId;
  readonly names: readonly string[];
}

/** A cluster that replaced another. Its lineage is null if no node here reports it. */
export interface Successor {
  readonly clusterId: ClusterId;
  readonly lineage: string | null;
}

/** A summary of a cluster, for messages to an operator. */
export interface ClusterSummary extends KnownCluster {
  /** Null if the cluster record does not provide it. */
  readonly requiredSize: number | null;
}

/**
 * What a node without a running etcd learns from the etcd endpoints of other nodes. `silent` means
 * that no cluster gave a usable answer.
 */
export type ClusterAnswer =
  | {
      readonly kind: 'silent';
      /** Client URLs at which TLS rejected their certificate or ours. Absent if there are none. */
      readonly distrusted?: readonly string[];
      /**
       * Client URLs at which etcd has authentication on and no user for this e2d. Absent if none.
       */
      readonly refused?: readonly string[];
      /** At least one of those rejected this e2d's password. */
      readonly wrongPassword?: true;
      /** A cluster without quorum whose etcd reports that an operator discarded ours for it. */
      readonly heir?: ReplacementCluster;
      /**
       * This cluster answered, but another that may be ours did not, so nothing is decided (S22).
       */
      readonly candidate?: ClusterId;
    }
  /** Several clusters answered, and nothing shows which one this node belongs to (S22). */
  | { readonly kind: 'several'; readonly clusters: readonly ClusterSummary[] }
  | {
      readonly kind: 'answers';
      readonly clusterId: ClusterId;
      /** From a linearizable read. */
      readonly members: readonly Member[];
      /** Members whose own endpoint answered with their own member id. */
      readonly answering: readonly MemberId[];
      /** The largest member's database, rounded down. Absent if it is small. */
      readonly databaseBytes?: number;
      readonly record: ClusterRecord | null;
    };

/** A cluster that was built to replace another, as reported by one of its members. */
export interface ReplacementCluster extends MemberList {
  readonly record: ClusterRecord | null;
}

/**
 * The client URLs at which an etcd answers although gossip sees no peer there. `unasked` until all
 * such addresses have been probed.
 */
export type EtcdWithoutGossip = 'unasked' | readonly string[];

/** One probe of all members, made through this node's etcd and each member's endpoints. */
export interface MembersObservation {
  readonly members: readonly Member[];
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  /** The leader's view of all logs. Null unless there is a learner or an unreachable member. */
  readonly progress: RaftProgress | null;
}

/** The raft index that each member's log has reached, as far as the leader knows. */
export interface RaftProgress {
  readonly commit: number;
  readonly match: Readonly<Record<MemberId, number>>;
}
