import type {
  OfferedPoint,
  RestoreSourceReading,
  SnapshotOrigin,
  StoreFact,
} from '../backup/snapshot-facts.ts';
import type { OwnData } from '../disk-facts.ts';
import type {
  ClusterAnswer,
  ClusterId,
  ErrorInfo,
  EtcdLaunch,
  EtcdWithoutGossip,
  Identity,
  OperatorRestoreRequest,
  Peer,
} from '../facts.ts';
import type { Decision, LifecyclePath } from '../lifecycle/decision.ts';
import type { PlanStep } from '../lifecycle/plan.ts';
import type { ChangeOutcome } from '../membership/effects.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';
import type { NodeSettings } from './settings.ts';

/** What the supervisor knows: who this node is, what it has seen, and what it has decided. */
export interface SupervisorFacts {
  readonly settings: NodeSettings;
  readonly identity: Identity;
  readonly data: OwnData;
  /** True if the data was checked after this node last acted on it. Decisions wait for that. */
  readonly dataIsSeen: boolean;
  /** A message that names the process occupying one of etcd's addresses, or null (S22). */
  readonly occupied: string | null;
  /** A message about a configured address that this machine has permanently lost, or null. */
  readonly lostAddress: string | null;
  /** Data that etcd rejected as damaged. `stamp` is null until the data is checked again. */
  readonly condemned: { readonly problem: string; readonly stamp: string | null } | null;
  readonly store: StoreFact;
  /** A message that describes the last reading of the backup store. */
  readonly storeSentence: string | null;
  /** See `StoreReading.point`. */
  readonly storePoint: OfferedPoint | null;
  /** See `StoreReading.unencrypted`. */
  readonly unencryptedPoint: string | undefined;
  /** The cluster whose snapshot would be restored, or null if it is unknown. */
  readonly storeOrigin: SnapshotOrigin | null;
  /** A digest of the backup store's listing, or null if it is unknown. */
  readonly storeContent: string | null;
  /** Undefined until the source of `--restore-from` has been read. */
  readonly restoreSource: RestoreSourceReading | undefined;
  /** As in `LifecycleFacts`. */
  readonly storesDiffer: boolean;
  /** The names of the missing members that a restore waits for. A change restarts the wait. */
  readonly membersMissed: string | null;
  /** The raft index of the newest snapshot when that wait began, or null if it is unknown. */
  readonly indexWhenMissed: number | null;
  /**
   * The missing members whose wait has expired. Only these are presumed lost, and only until they
   * show a sign of life.
   */
  readonly membersPresumedLost: string | null;
  /** As in `LifecycleFacts`. */
  readonly shutdownCheck: ShutdownCheck | undefined;
  /** The commands in the backup store at the last check for a lost cluster, or null. */
  readonly commandsSeen: readonly string[] | null;
  readonly etcdVersion: string;
  /** The etcd version that last ran on this node's data, or null if it is unknown. */
  readonly lastEtcdVersion: string | null;
  readonly pid: number | null;
  /** The process id of an etcd that was already running, and that this node adopts (S16). */
  readonly adoptedPid: number | null;
  readonly removedByCluster: boolean;
  /** The other nodes in gossip, except for `strangers`. */
  readonly peers: readonly Peer[];
  /** Nodes of unrelated clusters in gossip. Decisions ignore them (S22). */
  readonly strangers: readonly Peer[];
  /** Those clusters, if they have had quorum since gossip showed them. Only kept with a label. */
  readonly servingStrangers: readonly ClusterId[] | undefined;
  /** The etcds at addresses where gossip sees no node. */
  readonly unheard: EtcdWithoutGossip;
  /** As in the event `gossip.changed`. */
  readonly undiscovered: readonly string[];
  /** What the etcd endpoints of the other nodes reported. */
  readonly answer: ClusterAnswer;
  /** The cluster that has replaced this node's cluster (S15). */
  readonly successor: ClusterId | null;
  readonly decision: Decision | null;
  readonly path: LifecyclePath | null;
  /** The restore request that an operator made on this node. */
  readonly order: OperatorRestoreRequest | null;
  /** The number of plans that this node has proposed since it started. It makes nonces unique. */
  readonly proposals: number;
  readonly launch: EtcdLaunch | null;
  /** The last plan step and the last membership change that any chart has reported. */
  readonly planStep: PlanStep | null;
  readonly lastChange: ChangeOutcome | null;
  /** The last error that any chart has reported, for status. */
  readonly fault: ErrorInfo | null;
}

/** The data of an etcd that is running or about to start. etcd itself reports whose data it is. */
export const anyData = { kind: 'readable', member: null } as const;
