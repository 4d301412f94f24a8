import type { Observable } from 'rxjs';
import type {
  FollowedChanges,
  ProofStatus,
  PruneResult,
  SnapshotProof,
  StoredChanges,
  StoreReading,
  TakenSnapshot,
} from '../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import type { CertificateReading, RotationWork } from '../../machines/certificates/facts.ts';
import type { DataCheck, DataOwner, HostSurvey, LogReach } from '../../machines/disk-facts.ts';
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
import type { ClusterVersions, Misfit } from '../../machines/versions/fit.ts';
import type { LogOwner } from '../backup/change-log/change-keeper.ts';
import type { ObjectStore } from '../backup/store/object-store.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { ProcessCondition } from '../etcd/process/vital-signs.ts';
import type { ShutdownHost } from '../shutdown/shutdown-host.ts';

export interface ChosenSnapshot {
  readonly choice: PinnedSnapshot;
  /** A sentence for every newer snapshot that was passed over. */
  readonly passedOver: readonly string[];
}

export interface FoundEtcd {
  readonly version: string;
  /** The version that last ran on this node's data; null when that is not known. */
  readonly last: string | null;
}

/** Signs of life of an etcd process that does not answer. */
export interface VitalSigns {
  readonly condition: ProcessCondition;
  /**
   * True when the process reacts to a connection at an address where it listens: answers, or hangs
   * up. Null when these addresses are not known.
   */
  readonly responds: boolean | null;
  /** The same for the addresses of its clients: it reacts there once it has found a leader. */
  readonly serves: boolean | null;
}

/** A running etcd process, as its node handles it. */
export interface EtcdProcess {
  readonly pid: number;
  /** For an adopted etcd: a sentence about flags that differ from those it would get now. */
  readonly outdatedFlags?: string;
  /** The mark of the shared settings that it was started with; absent for none. */
  readonly startedWith?: string;
  /** Present if an adopted etcd was started as a fallback. */
  readonly fallback?: FailedSettings;
  /** For an adopted etcd: its data was never compared with that of the others since its start. */
  readonly isUncompared?: true;
  /** Notes that it was, for the next e2d. */
  noteCompared?(): Promise<void>;
  readonly exited: Promise<{ readonly reason: EtcdExitReason }>;
  /** Asks it to end, and kills it after `graceMs`. For `hang` see `StopOptions`. */
  stop(options: { readonly graceMs: number; readonly hang?: string }): Promise<unknown>;
  /** Stops watching it and leaves it running (S16). */
  release(): void;
}

/** The snapshot store, as a node uses it. Every method rejects when the store fails. */
export interface SnapshotManager {
  /** Tells whether new snapshots of the running cluster have long failed to appear in the store. */
  areMissed(): boolean;
  /** When the latest time of the schedule had come, on the monotonic clock; null for none. */
  scheduledAtMs(): number | null;
  /**
   * Reads what the store holds for a cluster of these lineages, the latest first; without lineages,
   * for a cluster that is not known.
   */
  read(lineages: readonly string[], signal: AbortSignal): Promise<StoreReading>;
  /**
   * Takes a snapshot from the endpoint, unless the store already holds one of the same revision.
   */
  take(request: SnapshotRequest, signal: AbortSignal): Promise<TakenSnapshot>;
  /** Follows the changes since a snapshot in the store; it never ends by itself. */
  followChanges(snapshotId: string, endpoint: EtcdEndpoint): Observable<FollowedChanges>;
  /**
   * Brings the changes that lie ready into the store; null when there are none. The last ones are
   * all that etcd has by now, after they have been followed.
   */
  storeChanges(
    signal: AbortSignal,
    which: { readonly areLast: boolean; readonly owner?: LogOwner | undefined },
  ): Promise<StoredChanges | null>;
  prune(lineage: string, signal: AbortSignal): Promise<PruneResult>;
  proofs(lineage: string, signal: AbortSignal): Promise<ProofStatus>;
  prove(snapshotId: string, signal: AbortSignal): Promise<SnapshotProof>;
  /** Opens the store for its control files, once it has shown that it is the expected one (S1). */
  openControl(signal: AbortSignal): Promise<ObjectStore>;
}

/** That the data of this member differs from another's, and nobody can tell which is right. */
export interface DisputeMemory {
  /** Returns the members that were seen with a copy of the leader's data; null for no dispute. */
  read(): Promise<readonly string[] | null>;
  write(copies: readonly string[] | null): Promise<void>;
}

export type OwnMember = NodeEffects['publishCertificates']['input']['member'];

/** The certificates of this node, and the authorities that its etcd trusts. */
export interface CertificateManager {
  /** Emits a reading of the certificates whenever it differs from the one before. */
  readings$(): Observable<CertificateReading>;
  /** See the effect `publishCertificates`. Never resolves; rejects when it is aborted. */
  publish(member: OwnMember, signal: AbortSignal): Promise<never>;
  /** Renews the certificates of these roles. */
  renew(roles: readonly string[]): Promise<void>;
  /** Does this node's work in a change of the cluster's authority, if it is still to be done. */
  follow(work: RotationWork): Promise<void>;
  /** Tells whether an etcd that starts now could talk to these members. */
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

/** An etcd at an address where gossip hears nobody. */
export interface UnheardEtcd {
  /** Null where it lets nobody in who could ask. */
  readonly clusterId: ClusterId | null;
}

/** The etcds of other clusters, by client URL, that a node without a cluster has found (S7). */
export interface UnheardMemory {
  read(): Promise<ReadonlyMap<string, UnheardEtcd>>;
  /** Durable when it returns. */
  write(etcds: ReadonlyMap<string, UnheardEtcd>): Promise<void>;
}

export type ChoiceRequest = Pick<
  NodeEffects['chooseSnapshot']['input'],
  'order' | 'lineages' | 'foundFit'
>;

/** What a node sees of its host without changing anything there. A shadow's host has no more. */
export interface HostSight
  extends Pick<
    Host,
    'surveyData' | 'checkData' | 'readOwner' | 'unheard' | 'dispute' | 'shutdown' | 'disk'
  > {
  readonly snapshots: Pick<
    SnapshotManager,
    'areMissed' | 'scheduledAtMs' | 'read' | 'followChanges' | 'openControl'
  > | null;
  readonly certificates: Pick<CertificateManager, 'readings$'> | null;
}

/**
 * The host that a node runs on: its disk, and its etcd. The rest of a node is the same on a real
 * host and on a simulated one.
 */
export interface Host {
  /** Makes the data dir and the state dir, or checks them. */
  ensureFolders(): Promise<void>;
  /** Reads who this node is; null before the first start. */
  readIdentity(): Promise<Identity | null>;
  /** Durable when it returns. */
  writeIdentity(identity: Identity): Promise<void>;
  /** Reads the progress of the migration to TLS from the state dir; null when there is none. */
  readListing(): Promise<TlsListing | null>;
  writeListing(listing: TlsListing | null): Promise<void>;
  readonly unheard: UnheardMemory;
  /** Absent where no data is ever compared. */
  readonly dispute?: DisputeMemory;
  /** The latest measurement of the data directory's disk; null if unknown. A shadow has none. */
  readonly disk?: { freeBytes(): number | null };
  /** Returns a new random node id: 12 hexadecimal digits. */
  newNodeId(): string;
  /**
   * Looks at the disks once. Data that cannot be seen is reported as `unknown`, not as a failure.
   */
  surveyData(): Promise<HostSurvey>;
  /** Reads all of the data to find out what is damaged. Absent on a host that cannot. */
  checkData?(signal: AbortSignal): Promise<DataCheck>;
  /**
   * Reads from etcd's own log which member and cluster the data belongs to; null when it does not
   * say.
   */
  readOwner(): Promise<DataOwner | null>;
  /**
   * Records outside of the data how far the log has come: a later look recognises an older copy of
   * the data by this (S2).
   */
  rememberReach(reach: LogReach): Promise<void>;
  /**
   * Records outside of the data which member this machine is from now on: a later look recognises a
   * disk of before (S2). Never rejects.
   */
  rememberMember(owner: DataOwner): Promise<void>;
  /** Moves aside what a first start that was cut short has left. */
  clearAbandonedStart(): Promise<void>;
  /** S3: renames what lies in the data dir, and returns its new path. */
  moveDataAside(cause: string): Promise<string | null>;
  /**
   * Moves the restored data aside, and the data of before into its place: rejects where that is
   * gone, or what was restored has had a leader. Returns whose data it is.
   */
  takeDataBack(): Promise<DataOwner>;
  /** Completes such a way back that was cut short; null where none was begun. */
  resumeTakingBack(): Promise<DataOwner | null>;
  /**
   * Removes data that was moved aside long ago, but none that may be needed back. Never rejects.
   */
  expireMovedAside(): Promise<void>;
  /**
   * Finds or installs etcd. Unless somebody named another, it is of the minor version that last ran
   * here: nobody is upgraded by accident (S23).
   */
  findEtcd(signal: AbortSignal): Promise<FoundEtcd>;
  /** Gets the programs of this version for a later launch; what runs goes on. */
  fetchEtcd(version: string, signal: AbortSignal): Promise<void>;
  /** S27: checks that etcd would start here. Absent on a host that has no real binaries. */
  preflight?(plan: LaunchPlan, signal: AbortSignal): Promise<readonly Finding[]>;
  /**
   * Returns the reason why the etcd of this host cannot join such a cluster, or null. Unless the
   * operator named an etcd, it is first changed for one of the cluster's minor version.
   */
  fitEtcd(cluster: ClusterVersions, signal: AbortSignal): Promise<Misfit | null>;
  /**
   * Adopts the etcd of this node that still runs on the data dir; null when there is none (S16).
   */
  adoptEtcd(name: string): Promise<EtcdProcess | null>;
  /**
   * Tells whether the etcd that ran last on the data is known to have ended. If not, the disk may
   * be a copy.
   */
  hasLastEtcdEnded(): Promise<boolean>;
  /** Null where no store is configured. */
  readonly snapshots: SnapshotManager | null;
  /** Absent where no store is configured, and for a shadow. */
  readonly shutdown?: ShutdownHost | undefined;
  /** Null without TLS. */
  readonly certificates: CertificateManager | null;
  /** Fetches the snapshot that is to be restored, and opens it; nothing else changes (S4). */
  chooseSnapshot(request: ChoiceRequest, signal: AbortSignal): Promise<ChosenSnapshot>;
  /**
   * Fetches the snapshot that a node with these lineages would choose first, and returns its id;
   * null when there is none.
   */
  fetchAhead(lineages: readonly string[], signal: AbortSignal): Promise<string | null>;
  /** Restores the plan's snapshot beside the data dir. */
  stageSnapshot(plan: BootstrapPlan, signal: AbortSignal): Promise<void>;
  /** Tells whether the plan's snapshot is restored, and has not taken its place yet. */
  hasStaged(plan: BootstrapPlan): Promise<boolean>;
  /** S3: moves what lies in the data dir aside, and what was staged into its place. */
  installSnapshot(plan: BootstrapPlan): Promise<{ readonly movedTo: string | null }>;
  /** Writes down the result of a restore, once the restored cluster runs and has this record. */
  concludeRestore(record: ClusterRecord, etcd: EtcdEndpoint): Promise<void>;
  /** Removes what earlier restores fetched and staged, except for this plan. */
  discardStaged(keep: BootstrapPlan | null): Promise<void>;
  /** Looks first whether the program of etcd is still the one that was found, and finds it anew. */
  launchEtcd(launch: EtcdLaunch, name: string, signal: AbortSignal): Promise<EtcdProcess>;
  vitalSigns(pid: number): Promise<VitalSigns>;
}

/** The launches of etcd that a request needs on each member, in order. */
export interface LaunchPlan {
  readonly steps: readonly LaunchStep[];
  /** True if etcd starts on a copy of the keys, and not on the member's current data. */
  readonly isCopy?: boolean;
}
