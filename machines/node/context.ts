import { type BackupFacts, type ChangeFacts, noBackup } from '../backup/context.ts';
import type { SnapshotOrigin, StoreFact } from '../backup/snapshot-facts.ts';
import type { CertificateReading } from '../certificates/facts.ts';
import type { ControlVerdict } from '../control-store/next-step.ts';
import type { MemberDatabase } from '../defrag/defragmentation.ts';
import type { DefragmentationOutcome, SpaceOutcome } from '../defrag/outcomes.ts';
import type { OwnData } from '../disk-facts.ts';
import type { EtcdExitReason } from '../exit-facts.ts';
import type {
  ClusterAnswer,
  ClusterId,
  EtcdLaunch,
  Fault,
  Identity,
  MemberId,
  MembersObservation,
  Peer,
  PinnedSnapshot,
  RestoreOrder,
  Unheard,
} from '../facts.ts';
import type { ClientEndpoint, KubernetesService } from '../k8s-endpoints/facts.ts';
import type { Decision, LifecyclePath } from '../lifecycle/decision.ts';
import type { PlanStep } from '../lifecycle/plan.ts';
import type { Crashes } from '../member/crashes.ts';
import type { MembershipPolicy } from '../membership/evidence.ts';
import type { Suspicion } from '../membership/suspicions.ts';
import type { CloudPlace, OwnProbe } from '../probe-facts.ts';
import type { Fallback } from '../rolling-restart/fallback.ts';
import { unmarked } from '../rolling-restart/next-settings.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { TlsListing } from '../tls-migration/listing.ts';
import type { ChangeOutcome, TurnOutcome } from './effects.ts';

/**
 * The settings of a node, with the random values drawn at start. They never change later, but for
 * the place in the cloud, which may become known late.
 */
export interface NodeSettings extends CloudPlace {
  readonly peerUrl: string;
  /** The peer URL by both schemes, while the cluster goes from plain HTTP to TLS; else absent. */
  readonly peerUrls?: readonly string[];
  readonly clientUrl: string;
  readonly requiredSize: number;
  readonly policy: MembershipPolicy;
  /** The time that a learner must stay within the allowed lag before it is promoted. */
  readonly learnerSteadyMs: number;
  /** The longest time that a learner that has caught up may take to serve; then etcd restarts. */
  readonly muteGraceMs: number;
  /** The longest gap between two observations of one unbroken suspicion. */
  readonly observationGapMs: number;
  readonly bootstrapTimeoutMs: number;
  readonly stopGraceMs: number;
  readonly keepEtcdOnExit: boolean;
  /** Its member leaves the cluster whenever e2d is stopped in order. */
  readonly leavesOnExit?: true;
  /**
   * The longest time for which a member may serve nobody so that its database is defragmented; 0,
   * or absent: that is left to people.
   */
  readonly defragMaxStallMs?: number;
  /** The operator named the version of etcd, or its programs; else it follows the cluster (S23). */
  readonly etcdIsNamed?: true;
  /** Those programs are in a folder that he named: no order for the cluster gives it others. */
  readonly etcdIsPlaced?: true;
  readonly restorePolicy: 'auto' | 'manual';
  /** Null: no store is configured. */
  readonly snapshots: SnapshotSettings | null;
  /** The service by which clients in Kubernetes find the cluster; absent where there is none. */
  readonly kubernetesService?: KubernetesService;
  /** Random for every start of e2d, 16 hexadecimal digits. */
  readonly nonce: string;
  /** Random in [0, 1), for the jitter of back-offs. */
  readonly jitter: number;
  readonly e2dVersion: string;
}

export interface SnapshotSettings {
  /** The URL of the store, without secrets; absent in event logs of earlier versions. */
  readonly url?: string;
  readonly intervalMs: number;
  /** The time in which changes are to come into the store; absent where only snapshots are. */
  readonly backupDelayMs?: number;
  /** The time between two full snapshots while changes are stored. */
  readonly fullIntervalMs?: number;
  /** Snapshots are taken by a schedule, of which `intervalMs` is the longest pause. */
  readonly isScheduled?: true;
  /** The age at which the latest proof must be followed by a new one; null: no automatic proofs. */
  readonly verifyIntervalMs: number | null;
  /** The time after which missing members of a lost cluster are presumed lost too; null: never. */
  readonly presumeLostAfterMs: number | null;
  /** Other tools order the cluster about through files in the store. */
  readonly controlStore?: true;
}

/** The state of this node's certificates, and of the etcd restart that they may need. */
export interface CertificateFacts {
  readonly reading: CertificateReading | null;
  /** This node's turn to restart etcd, while it has one. */
  readonly turn: {
    /** Null where nobody had to grant it. */
    readonly leaseId: string | null;
    readonly untilMs: number | null;
    /** True once etcd was stopped for it. */
    readonly isUsed: boolean;
  } | null;
  /** The cluster's answer to the latest request for a turn. */
  readonly lastTurn: TurnOutcome | null;
  /** The number of requests for a turn, in a row, that were not granted. */
  readonly vainTurns: number;
  /** The latest failure, until something succeeds. */
  readonly fault: CertificateFault | null;
}

export interface CertificateFault extends Fault {
  /** Set where a change of the authority, or an order to every etcd, could not be followed. */
  readonly work?: 'rotation' | 'order';
}

/** The databases that were to be defragmented, and what came of it. */
export interface DefragmentationFacts {
  readonly databases: readonly MemberDatabase[];
  /** The fragmented databases that have a blocker. Absent if there are none. */
  readonly skipped?: readonly MemberDatabase[];
  /** Absent where it has not begun. */
  readonly outcome?: DefragmentationOutcome;
}

/** A node's claim that our cluster is to go back, which the cluster did not confirm (S2). */
export interface RefusedClaim {
  readonly planId: string;
  readonly name: string;
  readonly problem: string;
}

/** All that the chart remembers: plain JSON, so that it can be recorded, hashed and compared. */
export interface NodeContext {
  readonly settings: NodeSettings;
  readonly identity: Identity;
  readonly data: OwnData;
  /** True when the data was looked at since this node last acted on it. Decisions wait for that. */
  readonly dataIsSeen: boolean;
  /** A sentence that names the program at an address our etcd is to listen at; null: none (S22). */
  readonly occupied: string | null;
  readonly lostAddress: string | null;
  /** Data that etcd itself refused as damaged; `stamp` is null until it was looked at again. */
  readonly condemned: { readonly problem: string; readonly stamp: string | null } | null;
  readonly store: StoreFact;
  /** The result of the store's last reading, as a sentence. */
  readonly storeSentence: string | null;
  readonly storeOrigin: SnapshotOrigin | null;
  /** The digest of what the store lists; null while that is not known. */
  readonly storeContent: string | null;
  /** As in `LifecycleFacts`. */
  readonly storesDiffer: boolean;
  /** The missing members that a restore waits for, by name. If they change, it waits anew. */
  readonly membersMissed: string | null;
  /** The raft index of the newest snapshot when that wait began; null where it is not known. */
  readonly indexWhenMissed: number | null;
  /**
   * The missing members that were waited for long enough. Only these are presumed lost, and only
   * until there is a sign of life of them.
   */
  readonly membersPresumedLost: string | null;
  /** As in `LifecycleFacts`. */
  readonly shutdownCheck?: ShutdownCheck;
  readonly etcdVersion: string;
  /** The version of the etcd that last ran on the data here; null where it is not known. */
  readonly lastEtcdVersion: string | null;
  readonly adoptedPid: number | null;
  /** A sentence on the outdated flags of the adopted etcd; null: they are current, or unknown. */
  readonly outdatedFlags: string | null;
  /** The state of the migration to TLS, as kept in the state dir for the next start. */
  readonly tlsListing: TlsListing | null;
  readonly removedByCluster: boolean;
  /** The other nodes in gossip, without the strangers. */
  readonly peers: readonly Peer[];
  /** The nodes of unrelated clusters in gossip, which have no say here (S22). */
  readonly strangers: readonly Peer[];
  readonly unheard: Unheard;
  /** As in the event `gossip.changed`. */
  readonly undiscovered: readonly string[];
  readonly answer: ClusterAnswer;
  readonly decision: Decision | null;
  readonly path: LifecyclePath | null;
  readonly planStep: PlanStep | null;
  /** The number of plans that this node has proposed since it started; keeps their nonces apart. */
  readonly proposals: number;
  readonly launch: EtcdLaunch | null;
  /** The operator's order to this node about a restore. */
  readonly order: RestoreOrder | null;
  /** The snapshot that this node, as a coordinator, has chosen and found to be sound (S4). */
  readonly choice: PinnedSnapshot | null;
  /** True once this node has tried to fetch what the coordinator is likely to choose. */
  readonly hasFetched: boolean;
  /** The newest snapshot that this node then found to be sound; the coordinator asks for it. */
  readonly fit: string | null;
  /** The plan to go back whose order the running cluster itself confirmed (S2). */
  readonly vouchedPlan: string | null;
  /** The cluster that took the place of ours, which has thereby ended (S15). */
  readonly successor: ClusterId | null;
  /** The latest claims in gossip that our cluster did not confirm, oldest first. */
  readonly refusedClaims: readonly RefusedClaim[];
  /** The plan whose snapshot is restored beside the data dir, ready to take its place. */
  readonly stagedPlan: string | null;
  /**
   * The plan that nothing speaks against just before its commit (S2): the cluster that goes back
   * has a last snapshot, or the lost one is still lost.
   */
  readonly securedPlan: string | null;
  /** True once the data of before a restore could not be put back. */
  readonly wayBackIsGone: boolean;
  /** The number of failed steps of a restore, in a row. */
  readonly failedRestores: number;
  readonly backup: BackupFacts;
  /** Absent where changes are not stored. */
  readonly changes?: ChangeFacts;
  readonly certificates: CertificateFacts;
  readonly pid: number | null;
  /** The mark of the shared settings that our etcd was last started with. */
  readonly startedWith: string;
  /** The ordered version of etcd whose programs are here; null for none. */
  readonly fetchedEtcd: string | null;
  /** The mark of ordered settings before which a snapshot was taken; null for none. */
  readonly securedSettings: string | null;
  /** The mark of the settings for whose earlier version the data here was taken down. */
  readonly loweredSettings?: string;
  /** The mark of shared settings that etcd did not start with here; null for none. */
  readonly refusedSettings: string | null;
  /** The preflight blocker that made this node refuse settings. Null or absent if none did. */
  readonly settingsBlocker?: { readonly mark: string; readonly cause: string } | null;
  /** Why requested settings failed here, and how the fallback went. Null or absent if none did. */
  readonly fallback?: Fallback | null;
  /** True once the etcd that was last started has answered. */
  readonly hasServed: boolean;
  /** The reason why an etcd that does not answer was not ended. */
  readonly hangExcuse: string | null;
  /** The number of failed starts of etcd, in a row. */
  readonly failedStarts: number;
  readonly lastExit: EtcdExitReason | null;
  /** Absent until the first crash. */
  readonly crashes?: Crashes;
  readonly probe: OwnProbe | null;
  readonly observation: MembersObservation | null;
  /** The time when the members were last asked, whether they answered or not. */
  readonly observedAtMs: number | null;
  /** The time since which each member, by its id, has answered no question of this node. */
  readonly silentSinceMs: Readonly<Record<MemberId, number>>;
  /** The time since which this learner has been within the allowed lag, without a break. */
  readonly steadySinceMs: number | null;
  /** The time since which our learner's log has caught up while its etcd does not serve. */
  readonly muteSinceMs: number | null;
  /** The time since which our cluster serves without the coordinator of the plan that binds us. */
  readonly forsakenSinceMs: number | null;
  /** True once etcd was restarted for that: at most once for each admission. */
  readonly wasRoused: boolean;
  readonly suspicions: readonly Suspicion[];
  readonly lastChange: ChangeOutcome | null;
  /** The number of changes of the member list, in a row, that came to nothing. */
  readonly failedChanges: number;
  /** The number of failed attempts, in a row, to record this node's identity. */
  readonly failedSettles: number;
  /** The outcome of the latest attempt to free space in the database; null before the first. */
  readonly space: SpaceOutcome | null;
  /** The number of attempts to free space, in a row, after which etcd still refused writes. */
  readonly vainSpaceAttempts: number;
  /** The latest defragmentation by this node; absent before the first. */
  readonly defragmentation?: DefragmentationFacts;
  /** Where Kubernetes is told that clients find the cluster; null: not by this node. */
  readonly endpoints: readonly ClientEndpoint[] | null;
  /** What the control files ask for; absent where nobody reads them. */
  readonly control?: ControlVerdict;
  /** The commands that lay in the store at the last look for a lost cluster; null, absent: none. */
  readonly commandsSeen?: readonly string[] | null;
  readonly fault: Fault | null;
}

/** A change of the context. Updates are total functions that return one. */
export type Update = Partial<NodeContext>;

const blankIdentity: Identity = {
  nodeId: '',
  name: '',
  peerUrl: '',
  requiredSize: 0,
  memberId: null,
  clusterId: null,
  lineage: null,
  plan: null,
};

/** The data of an etcd that runs or is about to start: etcd itself will say whose data it is. */
export const anyData = { kind: 'readable', member: null } as const;

/** Nothing was ordered of the etcd here, and nothing was done for it. */
const noOrders = {
  startedWith: unmarked,
  fetchedEtcd: null,
  securedSettings: null,
  refusedSettings: null,
} as const;

export function initialContext(settings: NodeSettings): NodeContext {
  return {
    settings,
    identity: blankIdentity,
    data: { kind: 'none' },
    dataIsSeen: false,
    occupied: null,
    lostAddress: null,
    condemned: null,
    store: 'unread',
    storeSentence: null,
    storeOrigin: null,
    storeContent: null,
    storesDiffer: false,
    membersMissed: null,
    indexWhenMissed: null,
    membersPresumedLost: null,
    etcdVersion: '',
    lastEtcdVersion: null,
    adoptedPid: null,
    outdatedFlags: null,
    tlsListing: null,
    removedByCluster: false,
    peers: [],
    strangers: [],
    unheard: [],
    undiscovered: [],
    answer: { kind: 'silent' },
    decision: null,
    path: null,
    planStep: null,
    proposals: 0,
    launch: null,
    order: null,
    choice: null,
    hasFetched: false,
    fit: null,
    vouchedPlan: null,
    successor: null,
    refusedClaims: [],
    stagedPlan: null,
    securedPlan: null,
    wayBackIsGone: false,
    failedRestores: 0,
    backup: noBackup,
    certificates: { reading: null, turn: null, lastTurn: null, vainTurns: 0, fault: null },
    pid: null,
    ...noOrders,
    hasServed: false,
    hangExcuse: null,
    failedStarts: 0,
    lastExit: null,
    probe: null,
    observation: null,
    observedAtMs: null,
    silentSinceMs: {},
    steadySinceMs: null,
    muteSinceMs: null,
    forsakenSinceMs: null,
    wasRoused: false,
    suspicions: [],
    lastChange: null,
    failedChanges: 0,
    failedSettles: 0,
    space: null,
    vainSpaceAttempts: 0,
    endpoints: null,
    fault: null,
  };
}
