/** All facts that a node can know, as plain JSON. `atMs` is its own clock, which is monotonic. */

import type { ClusterOrders, EtcdSettings } from './cluster-orders.ts';
import type { Ancestor, LineageParent } from './lineage-facts.ts';
import type { FailedSettings } from './rolling-restart/fallback.ts';
import type { VersionCopy } from './version-copy.ts';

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

/** A member list as one endpoint gave it. */
export interface MemberList {
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
}

/** The status of a member, by its own account (`Maintenance.Status`). */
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
  /** The part of it that is in use. Absent in event logs of earlier versions. */
  readonly dbSizeInUseBytes?: number;
  readonly version: string;
  readonly learner: boolean;
}

/** A failure as data: crosses from an adapter into a chart. */
export interface Fault {
  readonly code: string;
  readonly message: string;
}

/**
 * The end of a raft log, and the store's revision there. Of two logs, the one with the higher term
 * has more; if the terms are equal, the one with the higher index.
 */
export interface LogEnd {
  readonly term: number;
  readonly index: number;
  readonly revision?: number;
}

/** A node's claim about its data. `lost`: it belongs to a cluster, but has no data (S8). */
export type DataClaim = 'none' | 'readable' | 'unreadable' | 'unknown' | 'lost';

/** The phase of a node's life, as it tells its peers. */
export type NodeStatus =
  | 'surveying'
  | 'planning'
  | 'restoring'
  | 'starting'
  | 'running'
  | 'stopping';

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
  /** The lineage that this one was restored from; absent where there is none, or it is not told. */
  readonly parentLineage?: string;
  /** The lineages before that one, each as its `kinMark`; absent for none, or where not told. */
  readonly kin?: readonly string[];
  /** An operator gave up another lineage for its own (S15). */
  readonly isHeir?: true;
  readonly plan: PlanVote | null;
  /** While a restore is agreed on: the newest snapshot that it found to be sound. */
  readonly fit?: string;
  /** The end of its log, while it knows of no quorum. */
  readonly log?: PeerLog;
  /** What is still readable of its unreadable data. Absent if nothing is, or if that is unknown. */
  readonly salvage?: Salvage;
  /** Present if a completed check found nothing readable in its damaged data. */
  readonly hasNothingReadable?: true;
  /** The members as it last knew them, each as a mark of its id and address; its own first. */
  readonly memberMarks?: readonly string[];
  /** Set while the snapshots that it has to take fail, again and again. */
  readonly snapshotsFail?: true;
  /** Its certificates run out, or are unfit, and a person is needed. */
  readonly certificatesEnd?: true;
  /** Its etcd has crashed several times in the last minutes. */
  readonly etcdCrashLoops?: true;
  /** It was started without a snapshot store, and takes no snapshots. */
  readonly hasNoStore?: true;
  /** It has no data, and the store seems to lack the newest snapshot. */
  readonly storeIsInDoubt?: true;
  /** It has no data, and its machine remembers that it was a member. */
  readonly wasMember?: true;
  /** That member; absent where there was no room to tell. */
  readonly lostMember?: MemberId;
  /** Its etcd says that its member was removed: its data brings no quorum back. */
  readonly wasRemoved?: true;
  /** Its data may be a copy of a member's that lives elsewhere, and is not started (S22). */
  readonly mayBeCopy?: true;
  /** Its cluster is to go back, and every attempt to get the snapshot ready there has failed. */
  readonly cannotGoBack?: true;
  /** Its e2d can go on with a copy of all keys, for another version of etcd. */
  readonly copiesKeys?: true;
  /** Its e2d restores the changes that are stored after a snapshot, too. */
  readonly readsChanges?: true;
  /** Its e2d claims the shutdown record before it restarts etcd (S29). */
  readonly claimsShutdown?: true;
  /** Its cluster had quorum while another of the same origin was built: it stays (S15). */
  readonly withstands?: true;
  /** While every etcd is to have other settings: the mark of those that its own has. */
  readonly settingsMark?: string;
  /** The version of etcd that is ordered, or that keys are to be copied for, once it is here. */
  readonly etcdFetched?: string;
  /** The mark of ordered settings with which its etcd does not start. */
  readonly refusedSettings?: string;
  /** Why: a fallback or a preflight blocker, in words that follow "etcd on NAME". May be cut. */
  readonly fallback?: string;
  /** The id of its machine in its cloud. */
  readonly machine?: string;
  /** Its cloud has yet to tell that id, or there was no room to pass it on. */
  readonly machineIsUnknown?: true;
  /** The zone of its machine. */
  readonly zone?: string;
  /** The free space on the disk of its data directory, rounded down. */
  readonly diskFreeBytes?: number;
  /** The URL where it looks for snapshots, while it runs no etcd; without secrets. */
  readonly storeUrl?: string;
  /** The digest of what that store lists; absent until it was read. */
  readonly storeContent?: string;
  /** It has read that store, and found nothing there; told together with the URL. */
  readonly storeIsEmpty?: true;
  /** Only a person can let it go on: its own status says what for. */
  readonly needsOperator?: true;
  /** Members whose endpoints did not answer this peer for its latest probes. */
  readonly unreachable: readonly MemberId[];
  readonly etcdVersion: string;
  /** An operator named this version, or the programs: it runs no other one to join a cluster. */
  readonly etcdIsNamed?: true;
  readonly e2dVersion: string;
}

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
 * A node's progress with a bootstrap plan (S7). `committed` is the coordinator's word that all have
 * acknowledged; `launched` is pinned before etcd is first started, and means that data may exist.
 */
export type PlanStage = 'acknowledged' | 'committed' | 'launched';

/** One node's say on a bootstrap plan (S7); only the coordinator's vote has the `proposal`. */
export interface PlanVote {
  readonly id: string;
  readonly stage: PlanStage;
  readonly proposal?: PlanProposal;
}

/**
 * The nodes that a coordinator proposes to form the cluster, by node id, and the nonce of the
 * proposal. With a snapshot, all of them restore exactly that one (S4).
 */
export interface PlanProposal {
  readonly nonce: string;
  readonly nodeIds: readonly string[];
  readonly snapshot?: PinnedSnapshot;
}

/** A bootstrap plan in full, as it is pinned; `id` is also the cluster token and the lineage. */
export interface BootstrapPlan {
  readonly id: string;
  readonly coordinator: string;
  readonly members: readonly PlannedMember[];
  /** Present in a plan that restores: its members start from this snapshot, and from no other. */
  readonly snapshot?: PinnedSnapshot;
}

/** The one snapshot that a restore is bound to (S4). */
export interface PinnedSnapshot {
  readonly id: string;
  /** The SHA-256 of what etcd gave when it was taken, in hexadecimal. */
  readonly sha256: string;
  readonly revision: number;
  /** The lineage that an operator gives up for it: it goes back, or is rebuilt from one node. */
  readonly replaces?: string;
  /** The lineage that had taken the place of that one already: it is given up, too. */
  readonly successor?: string;
  readonly isRebuild?: true;
  /** The end of this node's log before its cluster was rebuilt: nobody gives up what came later. */
  readonly logEnd?: LogEnd;
  /** An operator asked for it: even nodes that doubt their own reading of the store follow. */
  readonly isOrdered?: true;
  /** A person restored it on one node after the other: nobody else was asked. */
  readonly isByHand?: true;
  /** The mark of the newest snapshot of its lineage when it was chosen, where that is another. */
  readonly leftBehind?: string;
  /** How many times every node raises the revision; absent: once. 0 where etcd cannot do it. */
  readonly jumps?: number;
  readonly copy?: VersionCopy;
}

/**
 * An operator's order about a restore:
 * - `approve`: restore a lost cluster, where the policy is to ask
 * - `goBack`: take a running cluster back to a snapshot, or its keys to another version of etcd
 * - `rebuild`: rebuild a cluster that lost its quorum for good, from one node (S15)
 * - `callOff`: drop the node's own order to go back, or a plan whose coordinator is gone
 */
export interface RestoreOrder
  extends Pick<PinnedSnapshot, 'successor'>,
    Partial<Pick<VersionCopy, 'etcdVersion'>> {
  readonly kind: 'approve' | 'goBack' | 'rebuild' | 'callOff';
  /**
   * A snapshot's id, or the name of a moment after it (see `nameOfMoment`). Null: the newest that
   * verifies or, for a rebuild, this node's own data.
   */
  readonly snapshotId: string | null;
  /** The lineage whose later writes the operator gives up; null where none is known. */
  readonly lineage: string | null;
  /**
   * For a rebuild from a snapshot: the last revision of the node's own data, 0 for none, as the
   * operator was shown it. Absent where that was not known, and the operator chose all the same.
   */
  readonly ownRevision?: number;
}

export interface PlannedMember {
  readonly nodeId: string;
  readonly name: string;
  readonly peerUrl: string;
}

/** The settings for a start of etcd in which the lifecycle paths differ. */
export interface EtcdLaunch {
  readonly clusterState: 'new' | 'existing';
  /** `name=peerURL` pairs joined by commas. */
  readonly initialCluster: string;
  readonly clusterToken: string;
  /** etcd does not compare its data at its start: all have the same, or it is compared later. */
  readonly isRestored?: true;
  /** The settings that all members share, and their mark; absent where there are none. */
  readonly settings?: Omit<EtcdSettings, 'restarts' | 'via'> & { readonly mark: string };
  /** The version in `settings` is new on this member, so no other binary may stand in for it. */
  readonly isVersionChange?: true;
  /** Present if `settings` are the previous ones because the requested ones failed (S27). */
  readonly fallback?: FailedSettings;
}

/**
 * The identity of a node, as its e2d keeps it in the state dir. The cluster's record speaks for the
 * orders of a member; before, there is only the size that the node was started for.
 */
export interface Identity extends ClusterOrders {
  readonly nodeId: string;
  readonly name: string;
  readonly peerUrl: string;
  /**
   * The old address of this member, at which its cluster still lists it. Before etcd starts at the
   * new one, the cluster is asked whether the member lives elsewhere. Absent for a member at its
   * listed address.
   */
  readonly movedFrom?: string;
  /** The member lives elsewhere, or may do so: etcd is not started on the data here (S22). */
  readonly mayBeCopy?: true;
  /**
   * The lineages of clusters that somebody had built in the place of ours, while ours had quorum:
   * this member gives way neither to them nor to what is restored from them (S15).
   */
  readonly withstood?: readonly string[];
  readonly memberId: MemberId | null;
  readonly clusterId: ClusterId | null;
  readonly lineage: string | null;
  /** The lineage that ours was restored from. Its snapshots count until ours has one of its own. */
  readonly parentLineage?: string;
  /** The parent in the cluster's record: the record may be lost, and is then written anew. */
  readonly parent?: LineageParent;
  /**
   * The ancestors in the cluster's record. While a restore is carried out: those of the lineage
   * that it replaces.
   */
  readonly ancestors?: readonly Ancestor[];
  /**
   * The voters of the cluster that ours was, or is to be, restored from. They are looked for:
   * nothing is restored once one of them is back (S2), and later they must hear of ours before they
   * serve for long (S15).
   */
  readonly formerMembers?: readonly FormerMember[];
  /** The shutdown record that must be claimed before the acknowledged plan is committed (S29). */
  readonly takesOver?: { readonly lineage: string; readonly number: number };
  /** The cluster that this node waits beside, without being of it: it may come back (S2). */
  readonly standsBy?: KnownCluster;
  /**
   * The cluster that is in use in the place of the one that the data here is of, by its own record:
   * the data is not run any more, unless an operator says so (S15).
   */
  readonly supersededBy?: Successor;
  /** The plan to go back that an operator called off here: it is not acknowledged again. */
  readonly calledOff?: string;
  /** The bootstrap plan this node acknowledged, kept until the cluster is known to exist. */
  readonly plan: PinnedPlan | null;
}

export interface FormerMember {
  readonly id: MemberId;
  readonly peerUrl: string;
}

export interface PinnedPlan {
  readonly stage: PlanStage;
  readonly plan: BootstrapPlan;
}

/** The record of a cluster, kept in etcd at `/_e2d/cluster`. */
export interface ClusterRecord extends ClusterOrders {
  readonly lineage: string;
  /** The lineage and snapshot that it was restored from; absent for one that was bootstrapped. */
  readonly parent?: LineageParent;
  /** The lineages before the parent, latest first: a machine may be away for several restores. */
  readonly ancestors?: readonly Ancestor[];
}

/** A cluster, and the names of nodes that are of it. */
export interface KnownCluster {
  readonly clusterId: ClusterId;
  readonly names: readonly string[];
}

/** A later cluster; its lineage is null where nobody here tells it. */
export interface Successor {
  readonly clusterId: ClusterId;
  readonly lineage: string | null;
}

/** A cluster as a person knows it. */
export interface ClusterSketch extends KnownCluster {
  /** Null where its record does not say. */
  readonly requiredSize: number | null;
}

/** The answer of the other nodes' endpoints to a node that has no etcd of its own. */
export type ClusterAnswer =
  | {
      readonly kind: 'silent';
      /** Client URLs where TLS failed for a certificate, of theirs or ours; absent: none. */
      readonly distrusted?: readonly string[];
      /** Client URLs where etcd has users, and this node's e2d is none of them; absent: none. */
      readonly refused?: readonly string[];
      /** A cluster without quorum for which an operator gave up ours, as its own etcd says. */
      readonly heir?: Heir;
      /** One answers; another, which may be this node's, does not: that settles nothing (S22). */
      readonly candidate?: ClusterId;
    }
  /** Several clusters answer, and nothing tells which of them is this node's (S22). */
  | { readonly kind: 'several'; readonly clusters: readonly ClusterSketch[] }
  | {
      readonly kind: 'answers';
      readonly clusterId: ClusterId;
      /** From a linearizable read. */
      readonly members: readonly Member[];
      /** Members whose own endpoint answered with their own member id. */
      readonly answering: readonly MemberId[];
      readonly record: ClusterRecord | null;
    };

/** A cluster that was built in the place of another, as one of its members remembers it. */
export interface Heir extends MemberList {
  readonly record: ClusterRecord | null;
}

/**
 * The client URLs at which an etcd answers although gossip hears nobody there; `unasked` until all
 * such addresses were asked.
 */
export type Unheard = 'unasked' | readonly string[];

/** One sweep over all members, made by a node through its own etcd and every member's endpoints. */
export interface MembersObservation {
  readonly members: readonly Member[];
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  /** The leader's account of all logs, while there is a learner or a silent member; else null. */
  readonly progress: RaftProgress | null;
}

/** The raft index that each member's log has reached, as far as the leader knows. */
export interface RaftProgress {
  readonly commit: number;
  readonly match: Readonly<Record<MemberId, number>>;
}
