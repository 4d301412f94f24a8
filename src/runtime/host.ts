import type { Observable } from 'rxjs';
import type {
  FollowedChanges,
  PruneResult,
  RestoreTestStatus,
  SnapshotRestoreTest,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { CertificateReading, RotationWork } from '../../machines/certificates/facts.ts';
import type {
  DataCheck,
  DataOwner,
  HostCheck,
  LogHighWaterMark,
} from '../../machines/disk-facts.ts';
import type { NodeEffects } from '../../machines/effects.ts';
import type { EtcdExitReason } from '../../machines/exit-facts.ts';
import type {
  BootstrapPlan,
  ClusterId,
  ClusterRecord,
  EtcdLaunch,
  Identity,
  Member,
  PinnedSnapshot,
} from '../../machines/facts.ts';
import type { TrustReport } from '../../machines/membership/refuse-restart.ts';
import type { Finding } from '../../machines/preflight/finding.ts';
import type { LaunchStep } from '../../machines/preflight/versions.ts';
import type { FailedSettings } from '../../machines/rolling-restart/fallback.ts';
import type { TlsListing } from '../../machines/tls-migration/listing.ts';
import type {
  ClusterVersions,
  VersionConflict,
} from '../../machines/versions/version-conflicts.ts';
import type { LogOwner } from '../backup/change-log/continuous-backup.ts';
import type { ObjectStore } from '../backup/store/object-store.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { NodeProcesses } from '../etcd/membership/abandoned-lock.ts';
import type { ProcessCondition } from '../etcd/process/process-condition.ts';
import type { ShutdownHost } from '../shutdown/shutdown-host.ts';

export interface ChosenSnapshot {
  readonly choice: PinnedSnapshot;
  /** A message for each newer snapshot that was skipped. */
  readonly passedOver: readonly string[];
}

export interface FoundEtcd {
  readonly version: string;
  /** The version that last ran on this node's data; null when that is not known. */
  readonly last: string | null;
}

/** Signs of life of an etcd process that does not answer. */
export interface ProcessActivity {
  readonly condition: ProcessCondition;
  /**
   * True if the process answers or closes a connection at one of its listen addresses. Null if
   * those addresses are unknown.
   */
  readonly responds: boolean | null;
  /** The same for its client addresses, where it responds only once it has found a leader. */
  readonly serves: boolean | null;
}

/** A handle for a running etcd process. */
export interface EtcdProcess {
  readonly pid: number;
  /** For an adopted etcd, a message about flags that differ from those it would get now. */
  readonly outdatedFlags?: string;
  /** The fingerprint of the cluster-wide settings that it was started with, if any. */
  readonly startedWith?: string;
  /** Present if an adopted etcd was started as a fallback. */
  readonly fallback?: FailedSettings;
  /** For an adopted etcd: its data has not been compared with its peers' since it started. */
  readonly isUncompared?: true;
  /** Records that the data was compared, for the next e2d. */
  recordCompared?(): Promise<void>;
  readonly exited: Promise<{ readonly reason: EtcdExitReason }>;
  /** Asks it to exit, and kills it after `graceMs`. For `hang`, see `StopOptions`. */
  stop(options: { readonly graceMs: number; readonly hang?: string }): Promise<unknown>;
  /** Stops watching it and leaves it running (S16). */
  release(): void;
}

/** A node's access to the backup store. Every method rejects if the backup store fails. */
export interface SnapshotManager {
  /** Returns true if no new snapshot of the running cluster has been stored for too long. */
  areMissed(): boolean;
  /** The most recent scheduled snapshot time, on the monotonic clock, or null. */
  scheduledAtMs(): number | null;
  /**
   * Reads what the backup store has for a cluster with these lineages, latest first. An empty list
   * means that the cluster is unknown.
   */
  read(lineages: readonly string[], signal: AbortSignal): Promise<StoreReading>;
  /** Takes a snapshot from the endpoint, unless one with the same revision is already stored. */
  take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot>;
  /** Follows the changes since a stored snapshot. The stream never completes. */
  followChanges(snapshotId: string, endpoint: EtcdEndpoint): Observable<FollowedChanges>;
  /**
   * Uploads the pending changes to the backup store. Null if there are none. With `areLast`, it
   * first catches up with everything that etcd has.
   */
  storeChanges(
    signal: AbortSignal,
    which: { readonly areLast: boolean; readonly owner?: LogOwner | undefined },
  ): Promise<StoredChanges | null>;
  prune(lineage: string, signal: AbortSignal): Promise<PruneResult>;
  restoreTestStatus(lineage: string, signal: AbortSignal): Promise<RestoreTestStatus>;
  runRestoreTest(snapshotId: string, signal: AbortSignal): Promise<SnapshotRestoreTest>;
  /**
   * Opens the backup store for its control files, after verifying that it is the right one (S1).
   */
  openControl(signal: AbortSignal): Promise<ObjectStore>;
}

/**
 * Records that this member's data differs from another's, and that it is unknown which is right.
 */
export interface DisputeStore {
  /**
   * Returns the members that were seen with a copy of the leader's data. Null if there is no
   * dispute.
   */
  read(): Promise<readonly string[] | null>;
  write(copies: readonly string[] | null): Promise<void>;
}

/** The etcd member that runs on this node. */
export type OwnMember = NodeEffects['publishCertificates']['input']['member'];

/** This node's certificates, and the CAs that its etcd trusts. */
export interface CertificateManager {
  /** Emits a reading of the certificates whenever it changes. */
  readings$(): Observable<CertificateReading>;
  /** See the effect `publishCertificates`. Never resolves; rejects when it is aborted. */
  publish(member: OwnMember, signal: AbortSignal): Promise<never>;
  /** Renews the certificates of these roles. */
  renew(roles: readonly string[]): Promise<void>;
  /** Does this node's part of a CA rotation, unless it is already done. */
  follow(work: RotationWork): Promise<void>;
  /** Checks whether an etcd that starts now could talk to these members. */
  examineTrust(members: readonly Member[], signal: AbortSignal): Promise<TrustReport>;
}

export interface SnapshotRequest
  extends Pick<
    NodeEffects['takeSnapshot']['input'],
    'lineage' | 'requiredSize' | 'machines' | 'mayContinue' | 'startsLog' | 'replaces'
  > {
  readonly trigger: SnapshotRecord['trigger'];
  readonly endpoint: EtcdEndpoint;
}

/** An etcd at an address where gossip sees no node. */
export interface UngossipedEtcd {
  /** Null if that etcd refuses this node's requests. */
  readonly clusterId: ClusterId | null;
}

/** The etcds of other clusters, by client URL, that a node without a cluster has found (S7). */
export interface UngossipedEtcdStore {
  read(): Promise<ReadonlyMap<string, UngossipedEtcd>>;
  /** Durable when it returns. */
  write(etcds: ReadonlyMap<string, UngossipedEtcd>): Promise<void>;
}

export type SnapshotChoiceRequest = Pick<
  NodeEffects['chooseSnapshot']['input'],
  'order' | 'lineages' | 'foundFit'
>;

/** The read-only part of a host. It is all that an observing e2d has. */
export interface ReadOnlyHost
  extends Pick<
    Host,
    'inspectData' | 'checkData' | 'readOwner' | 'ungossipedEtcds' | 'dispute' | 'shutdown' | 'disk'
  > {
  readonly snapshots: Pick<
    SnapshotManager,
    'areMissed' | 'scheduledAtMs' | 'read' | 'followChanges' | 'openControl'
  > | null;
  readonly certificates: Pick<CertificateManager, 'readings$'> | null;
}

/**
 * The host that a node runs on: its disk and its etcd. The rest of a node is the same on real and
 * simulated hosts.
 */
export interface Host {
  /** Creates the data dir and the state dir, or checks them if they exist. */
  ensureDirectories(): Promise<void>;
  /** Reads this node's identity. Null before the first start. */
  readIdentity(): Promise<Identity | null>;
  /** Durable when it returns. */
  writeIdentity(identity: Identity): Promise<void>;
  /** Reads the progress of the migration to TLS from the state dir; null when there is none. */
  readTlsListing(): Promise<TlsListing | null>;
  /** Stores the progress of the migration to TLS. Null removes it. */
  writeTlsListing(listing: TlsListing | null): Promise<void>;
  readonly ungossipedEtcds: UngossipedEtcdStore;
  /** Absent on a host that never compares data. */
  readonly dispute?: DisputeStore;
  /** The latest free space on the data disk, or null if unknown. Absent for an observing e2d. */
  readonly disk?: { freeBytes(): number | null };
  /** Absent on a host that cannot prove that an earlier e2d has exited. */
  readonly processes?: NodeProcesses;
  /** Returns a new random node id: 12 hexadecimal digits. */
  newNodeId(): string;
  /**
   * Inspects the disks once. Data that cannot be accessed is reported as `unknown`, not as an
   * error.
   */
  inspectData(): Promise<HostCheck>;
  /** Reads all of the data to find out what is damaged. Absent on a host that cannot. */
  checkData?(signal: AbortSignal): Promise<DataCheck>;
  /** Reads the member and cluster ids from etcd's WAL. Null if they cannot be read. */
  readOwner(): Promise<DataOwner | null>;
  /**
   * Records the log position outside the data dir, so that a later check can recognize an older
   * copy of the data (S2).
   */
  rememberReach(reach: LogHighWaterMark): Promise<void>;
  /**
   * Records this machine's member identity outside the data dir, so that a later check can
   * recognize an outdated disk (S2). Never rejects.
   */
  rememberMember(owner: DataOwner): Promise<void>;
  /** Moves aside the leftovers of an interrupted first start. */
  clearAbandonedStart(): Promise<void>;
  /** S3: renames the data in the data dir, and returns its new path. */
  moveDataAside(cause: string): Promise<string | null>;
  /**
   * Undoes a restore: moves the restored data aside and the previous data back, and returns its
   * owner. Rejects if the previous data is gone, or if the restored data has had a leader.
   */
  takeDataBack(): Promise<DataOwner>;
  /** Completes an interrupted `takeDataBack`. Null if none was started. */
  resumeTakingBack(): Promise<DataOwner | null>;
  /** Removes expired moved-aside data, except data that may be needed again. Never rejects. */
  expireMovedAside(): Promise<void>;
  /**
   * Finds or installs etcd. Unless the operator chose another, it has the minor version that last
   * ran here, so that nothing is upgraded by accident (S23).
   */
  findEtcd(signal: AbortSignal): Promise<FoundEtcd>;
  /** Fetches the binaries of this version for a later launch. A running etcd is not affected. */
  fetchEtcd(version: string, signal: AbortSignal): Promise<void>;
  /** S27: checks that etcd would start here. Absent on a host that has no real binaries. */
  preflight?(plan: LaunchPlan, signal: AbortSignal): Promise<readonly Finding[]>;
  /**
   * Returns why this host's etcd cannot join such a cluster, or null. Unless the operator chose an
   * etcd, it first switches to one with the cluster's minor version.
   */
  fitEtcd(cluster: ClusterVersions, signal: AbortSignal): Promise<VersionConflict | null>;
  /**
   * Adopts the etcd of this node that still runs on the data dir; null when there is none (S16).
   */
  adoptEtcd(name: string): Promise<EtcdProcess | null>;
  /**
   * Returns true if the last etcd on this data is known to have exited. If not, the disk may be a
   * copy.
   */
  hasLastEtcdEnded(): Promise<boolean>;
  /** Null if no backup store is configured. */
  readonly snapshots: SnapshotManager | null;
  /** Absent if no backup store is configured, and for an observing e2d. */
  readonly shutdown?: ShutdownHost | undefined;
  /** Null without TLS. */
  readonly certificates: CertificateManager | null;
  /** Downloads and opens the snapshot to restore, and changes nothing else (S4). */
  chooseSnapshot(request: SnapshotChoiceRequest, signal: AbortSignal): Promise<ChosenSnapshot>;
  /**
   * Fetches the snapshot that a node with these lineages would choose first, and returns its id;
   * null when there is none.
   */
  fetchAhead(lineages: readonly string[], signal: AbortSignal): Promise<string | null>;
  /** Restores the plan's snapshot into the staging directory. */
  stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<void>;
  /** Returns true if the plan's snapshot is staged but not yet installed. */
  hasStaged(plan: BootstrapPlan): Promise<boolean>;
  /** S3: moves the current data aside, and the staged data into its place. */
  installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }>;
  /** Records the result of a restore, once the restored cluster runs and has this record. */
  concludeRestore(record: ClusterRecord, etcd: EtcdEndpoint): Promise<void>;
  /** Removes what earlier restores fetched and staged, except for this plan. */
  discardStaged(keep: BootstrapPlan | null): Promise<void>;
  /**
   * First checks that the etcd binary is still the one that was found, and searches again if not.
   */
  launchEtcd(launch: EtcdLaunch, name: string, signal: AbortSignal): Promise<EtcdProcess>;
  /** Checks an unresponsive etcd process for signs of life. */
  processActivity(pid: number): Promise<ProcessActivity>;
}

/** The launches of etcd that a request needs on each member, in order. */
export interface LaunchPlan {
  readonly steps: readonly LaunchStep[];
  /** True if etcd starts on a copy of the keys, and not on the member's current data. */
  readonly isCopy?: boolean;
}
