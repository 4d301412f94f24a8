import type { SnapshotOrigin, StoreFact } from '../backup/snapshot-facts.ts';
import type { OwnData } from '../disk-facts.ts';
import type {
  ClusterAnswer,
  ClusterId,
  EtcdLaunch,
  Fault,
  Identity,
  Peer,
  RestoreOrder,
  Unheard,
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
  readonly shutdownCheck: ShutdownCheck | undefined;
  /** The commands that lay in the store at the last look for a lost cluster; null: none. */
  readonly commandsSeen: readonly string[] | null;
  readonly etcdVersion: string;
  /** The version of the etcd that last ran on the data here; null where it is not known. */
  readonly lastEtcdVersion: string | null;
  readonly pid: number | null;
  readonly adoptedPid: number | null;
  readonly removedByCluster: boolean;
  /** The other nodes in gossip, without the strangers. */
  readonly peers: readonly Peer[];
  /** The nodes of unrelated clusters in gossip, which have no say here (S22). */
  readonly strangers: readonly Peer[];
  readonly unheard: Unheard;
  /** As in the event `gossip.changed`. */
  readonly undiscovered: readonly string[];
  readonly answer: ClusterAnswer;
  /** The cluster that took the place of ours, which has thereby ended (S15). */
  readonly successor: ClusterId | null;
  readonly decision: Decision | null;
  readonly path: LifecyclePath | null;
  /** The operator's order to this node about a restore. */
  readonly order: RestoreOrder | null;
  /** The number of plans that this node has proposed since it started; keeps their nonces apart. */
  readonly proposals: number;
  readonly launch: EtcdLaunch | null;
  /** The last plan step and the last membership change that any chart has reported. */
  readonly planStep: PlanStep | null;
  readonly lastChange: ChangeOutcome | null;
  /** The last error that any chart has reported, for status. */
  readonly fault: Fault | null;
}

/** The data of an etcd that runs or is about to start: etcd itself will say whose data it is. */
export const anyData = { kind: 'readable', member: null } as const;
