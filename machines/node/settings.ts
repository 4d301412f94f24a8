import type { KubernetesService } from '../k8s-endpoints/facts.ts';
import type { MembershipPolicy } from '../membership/evidence.ts';
import type { CloudPlace } from '../probe-facts.ts';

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

/** The time that gossip takes to reach every node. */
export const gossipDelayMs = 2_000;
