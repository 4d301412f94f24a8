import type { Platform } from '../advice/platform.ts';
import type { StartsWith } from '../auto-scaling/facts.ts';
import type { KubernetesService } from '../k8s-endpoints/facts.ts';
import type { MembershipPolicy } from '../membership/evidence.ts';
import type { MachinePlacement } from '../probe-facts.ts';

/**
 * The settings of a node, including random values drawn at startup. They never change, except for
 * the cloud location, which may become known later. Event logs record them in this format, so a
 * new field is optional.
 */
export interface NodeSettings extends MachinePlacement {
  readonly peerUrl: string;
  /** The peer URL with both schemes. Only set during a migration from HTTP to TLS. */
  readonly peerUrls?: readonly string[];
  readonly clientUrl: string;
  readonly requiredSize: number;
  /** Every node in gossip then has this label, and claims to be of the same cluster (S33). */
  readonly hasGossipLabel?: true;
  /** The operator has declared that the cluster exists, so no empty one is created (S7). */
  readonly clusterExists?: true;
  /** The nodes of a new cluster enable authentication. */
  readonly initialAuth?: true;
  readonly policy: MembershipPolicy;
  /** The time that a learner must stay within the allowed lag before it is promoted. */
  readonly learnerSteadyMs: number;
  /** How long a caught-up learner may take to serve before its etcd is restarted. */
  readonly muteGraceMs: number;
  /** A longer gap between two observations interrupts the evidence against a member. */
  readonly observationGapMs: number;
  readonly bootstrapTimeoutMs: number;
  readonly stopGraceMs: number;
  readonly keepEtcdOnExit: boolean;
  /** The member leaves the cluster whenever e2d stops cleanly. */
  readonly leavesOnExit?: true;
  /**
   * How long defragmentation may make a member unavailable. If 0 or absent, e2d does not defragment
   * automatically.
   */
  readonly defragMaxStallMs?: number;
  /**
   * The operator configured etcd's version or binaries. Otherwise they follow the cluster (S23).
   */
  readonly etcdIsNamed?: true;
  /** The binaries are in a configured directory, so no cluster-wide request replaces them. */
  readonly etcdIsPlaced?: true;
  /** The cluster changes to the etcd version that all members have installed. */
  readonly followsInstalled?: true;
  readonly restorePolicy: 'auto' | 'manual';
  /** Null if no backup store is configured. */
  readonly snapshots: SnapshotSettings | null;
  /** What a new cluster starts from, instead of being empty. */
  readonly restoreFrom?: RestoreFrom;
  /** The client URLs of the cluster that `e2d backup` backs up. Absent for a node. */
  readonly sourceEndpoints?: readonly string[];
  /** The service through which Kubernetes clients find the cluster, if any. */
  readonly kubernetesService?: KubernetesService;
  /** Present if the node answers the lifecycle hooks of its Auto Scaling group. */
  readonly lifecycleHooks?: StartsWith;
  /** 16 hexadecimal digits, drawn at random at every start of e2d. */
  readonly nonce: string;
  /** Random in [0, 1), for the jitter of back-offs. */
  readonly jitter: number;
  readonly e2dVersion: string;
  /** A hash of the name of this pod's Kubernetes node. It decides nothing. */
  readonly hostMark?: string;
  /** Only words messages, and decides nothing. Absent outside e2d's image. */
  readonly platform?: Platform;
}

export interface RestoreFrom {
  /** The URL of a backup store or snapshot file, without secrets. */
  readonly url: string;
  /** The value of `--restore-point`. */
  readonly point: string;
}

export interface SnapshotSettings {
  /** The URL of the backup store, without secrets. Absent in older event logs. */
  readonly url?: string;
  readonly intervalMs: number;
  /** The time within which changes should be uploaded. Absent if continuous backup is off. */
  readonly backupDelayMs?: number;
  /** A change log that is starting needs no snapshot. Absent in older event logs. */
  readonly awaitsChangeLog?: true;
  /** The backup does not follow the leader. Absent in older event logs. */
  readonly keepsWriter?: true;
  /** The change log can cover a membership change. Absent in older event logs. */
  readonly coversMemberChanges?: true;
  /** A replay starts no etcd, which the restore time reflects. Absent in older event logs. */
  readonly buildsDatabase?: true;
  /** The interval between full snapshots during continuous backup. */
  readonly fullIntervalMs?: number;
  /** A snapshot is taken early if a restore would take longer. Absent if there is no target. */
  readonly restoreTimeTargetMs?: number;
  /** Snapshots follow a schedule, and `intervalMs` is its longest gap. */
  readonly isScheduled?: true;
  /** The interval between restore tests, or null if they do not run automatically. */
  readonly verifyIntervalMs: number | null;
  /** When missing members of a lost cluster are presumed lost too. Null means never. */
  readonly presumeLostAfterMs: number | null;
  /** Other tools control the cluster through files in the backup store. */
  readonly controlStore?: true;
}

/** The time that gossip takes to reach every node. */
export const gossipDelayMs = 2_000;
