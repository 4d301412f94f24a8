import type {
  ProofStatus,
  PruneResult,
  SnapshotProof,
  StoredChanges,
  TakenSnapshot,
} from '../backup/snapshot-facts.ts';
import type { RotationWork } from '../certificates/facts.ts';
import type { EtcdSettings } from '../cluster-orders.ts';
import type { ControlEffects } from '../control-store/next-step.ts';
import type { MemberDatabase } from '../defrag/defragmentation.ts';
import type { DefragmentationOutcome, SpaceOutcome } from '../defrag/outcomes.ts';
import type { KnownVoter } from '../disk-facts.ts';
import type {
  BootstrapPlan,
  ClusterId,
  ClusterRecord,
  EtcdLaunch,
  Fault,
  FormerMember,
  Identity,
  Member,
  MemberId,
  PinnedSnapshot,
  RestoreOrder,
} from '../facts.ts';
import type { ClientEndpoint, KubernetesService } from '../k8s-endpoints/facts.ts';
import type { Decision } from '../lifecycle/decision.ts';
import type { MembershipChange, MembershipPolicy } from '../membership/evidence.ts';
import type { Place } from '../membership/zones.ts';
import type { LaunchStep } from '../preflight/versions.ts';
import type { Refusal, RuleId } from '../rules.ts';
import type { ShutdownEffects, TakeoverRequest } from '../shutdown/facts.ts';
import type { TlsListing } from '../tls-migration/listing.ts';
import type { Prepared } from './prepared.ts';

/** The reason for an effect; it goes into the event log with it. */
export interface Reason {
  readonly rule: RuleId;
  readonly sentence: string;
}

/** The outcome of a membership change. Only `done` changed anything for certain. */
export type ChangeOutcome =
  | {
      readonly kind: 'done';
      readonly clusterId: ClusterId;
      readonly members: readonly Member[];
      /** The member that was added, promoted or removed. */
      readonly memberId: MemberId;
    }
  | ({
      readonly kind: 'refused';
      readonly refusal: Refusal;
      /** Set where a pause of the cluster is the reason: it is over sooner or later. */
      readonly isPaused?: true;
    } & HeldBack)
  | { readonly kind: 'busy'; readonly holder: string }
  | ({ readonly kind: 'failed'; readonly fault: Fault } & HeldBack);

interface HeldBack {
  /** The member that was to be removed; absent for other changes, and in earlier event logs. */
  readonly memberId?: MemberId;
}

/** The answer to a node that asks to restart its etcd now, as the only one of its cluster (S14). */
export type TurnOutcome =
  | {
      readonly kind: 'granted';
      /** The lease of the lock that is held for the turn: it expires by itself. */
      readonly leaseId: string;
      /** The end of the turn, by our monotonic clock: etcd is stopped before it, or not at all. */
      readonly untilMs: number;
    }
  /** S27: the preflight found that etcd would not start with the settings that have this mark. */
  | { readonly kind: 'blocked'; readonly mark: string; readonly cause: string }
  | Extract<ChangeOutcome, { readonly kind: 'refused' | 'busy' | 'failed' }>;

/** Where members other than our own are asked. */
interface Through {
  /** Client URLs, in the order in which they are tried. */
  readonly endpoints: readonly string[];
  /** S22: the cluster that must answer there; null while none is known. */
  readonly clusterId: ClusterId | null;
}

/** What is changed is not the member that it is changed through. */
interface ChangeRequest extends Through {
  readonly requiredSize: number;
  readonly policy: MembershipPolicy;
  /** This node's own, for a removal: gossip tells only of the others. Absent without a zone. */
  readonly place?: Place;
  readonly reason: Reason;
}

/**
 * The effects that the chart can ask for: each is an actor that `src/node` provides. It ends with
 * the output, or fails with a `Fault`. It is stopped, and must stop, when the chart leaves the
 * state that asked for it.
 */
export interface NodeEffects extends ControlEffects, ShutdownEffects<Reason> {
  prepare: { input: { readonly reason: Reason }; output: Prepared };
  /** Writes the identity file, durably, before it returns. */
  writeIdentity: {
    input: { readonly identity: Identity; readonly reason: Reason };
    output: Identity;
  };
  addLearner: {
    input: ChangeRequest & { readonly peerUrl: string };
    output: ChangeOutcome;
  };
  /** Removes our own dead member and adds us as a learner, under one lock (S12). */
  replaceMember: {
    input: ChangeRequest & { readonly peerUrl: string; readonly memberId: MemberId };
    output: ChangeOutcome;
  };
  changeMembership: {
    input: ChangeRequest & { readonly change: MembershipChange };
    output: ChangeOutcome;
  };
  moveDataAside: {
    input: {
      readonly cause: NonNullable<Extract<Decision, { kind: 'act' }>['moveAside']>;
      readonly reason: Reason;
    };
    output: { readonly movedTo: string | null };
  };
  /** Removes what was moved aside once it is old, for as long as it is asked to. */
  expireMovedAside: { input: { readonly reason: Reason }; output: null };
  /** Finds the snapshot to restore, and checks that it is sound; nothing is restored yet (S4). */
  chooseSnapshot: {
    input: {
      readonly order: RestoreOrder | null;
      /** The lineage that this node remembers, and that one's parent; empty when it knows none. */
      readonly lineages: readonly string[];
      /** The newest sound snapshot of each other node; null where there are no other nodes. */
      readonly foundFit: readonly string[] | null;
      readonly reason: Reason;
    };
    output: { readonly choice: PinnedSnapshot; readonly passedOver: readonly string[] };
  };
  /** Fetches what another node is likely to choose, so that it lies ready. It decides nothing. */
  fetchAhead: {
    /** As for `chooseSnapshot`. */
    input: { readonly lineages: readonly string[]; readonly reason: Reason };
    /** The newest snapshot that is sound, as far as this node can see. */
    output: { readonly fit: string | null };
  };
  /** Restores the plan's snapshot beside the data dir, where it takes no part in anything yet. */
  stageSnapshot: {
    input: { readonly plan: BootstrapPlan; readonly reason: Reason };
    output: { readonly planId: string };
  };
  /** Removes what lies beside the data dir for a restore that does not come. */
  discardStaged: { input: { readonly reason: Reason }; output: null };
  /**
   * Checks an order to go back with the running cluster itself: the coordinator writes the plan's
   * id into it, and the other nodes find it there, or refuse.
   */
  vouchForOrder: {
    input: { readonly plan: BootstrapPlan; readonly isOwn: boolean; readonly reason: Reason };
    output: { readonly planId: string };
  };
  /**
   * S15: fails when our etcd reaches a quorum after all, and when it does not tell: then nothing is
   * to be rebuilt. S2: of a cluster without any data it fails when a former member answers.
   */
  confirmLoss: {
    input: {
      /** The process of our etcd; null while none runs. */
      readonly pid: number | null;
      /** True once it has answered since its start. */
      readonly hasServed: boolean;
      /** The members of the cluster that is restored from a snapshot; absent for a rebuild. */
      readonly formerMembers?: readonly FormerMember[];
      /** The shutdown record to claim once they are found absent (S29). */
      readonly takeover?: TakeoverRequest;
      readonly reason: Reason;
    };
    output: null;
  };
  /**
   * Moves what lies in the data dir aside, and what was staged into its place. Fails with
   * `E2D_DATA_AT_STAKE` when a cluster that is to be rebuilt has written on.
   */
  installSnapshot: {
    input: { readonly plan: BootstrapPlan; readonly reason: Reason };
    output: { readonly movedTo: string | null };
  };
  /** Ends once the cloud says of each of these machines that it is gone for good; else never. */
  awaitMachinesGone: {
    input: { readonly machines: readonly string[]; readonly reason: Reason };
    output: null;
  };
  /**
   * Takes the data of before a restore again, or has none again, where what was restored has never
   * served.
   */
  takeDataBack: { input: { readonly reason: Reason }; output: Identity };
  takeSnapshot: {
    input: Through & {
      readonly trigger: 'interval' | 'before-change' | 'after-restore';
      /** The ids of machines in their cloud, by the peer URLs there. */
      readonly machines?: Readonly<Record<string, string>>;
      readonly lineage: string;
      readonly requiredSize: number;
      /** The revision after which nothing may have been written; absent for no such demand. */
      readonly endsAt?: number;
      /** True where the changes since the newest one may be stored instead of another one. */
      readonly mayContinue?: true;
      /** True if this node will write the change log of the snapshot. */
      readonly startsLog?: true;
      /** A snapshot that needs a successor even if the cluster has not changed since. */
      readonly replaces?: string;
      readonly reason: Reason;
    };
    output: TakenSnapshot;
  };
  /** Brings the changes that lie ready into the store; null when there are none. */
  storeChanges: {
    input: {
      readonly snapshotId: string;
      /** True where they are not followed any more: then etcd is asked for the rest, too. */
      readonly areLast?: true;
      /** Given if this node was not writing the change log, and has to look it up. */
      readonly lineage?: string;
      readonly reason: Reason;
    };
    output: StoredChanges | null;
  };
  /** Removes the lineage's snapshots that the rules of retention let go (S6). */
  thinStore: { input: { readonly lineage: string; readonly reason: Reason }; output: PruneResult };
  readProofs: {
    input: { readonly lineage: string; readonly reason: Reason };
    output: ProofStatus;
  };
  proveSnapshot: {
    input: { readonly snapshotId: string; readonly reason: Reason };
    output: SnapshotProof;
  };
  launchEtcd: {
    input: {
      readonly launch: EtcdLaunch;
      readonly name: string;
      /**
       * The state of the disk that the decision rests on: if it has changed, the effect fails, and
       * etcd is not started.
       */
      readonly premise: 'data' | 'no-data';
      /** Where etcd joins while the members get another version; absent otherwise. */
      readonly joins?: Through;
      readonly reason: Reason;
    };
    output: { readonly pid: number };
  };
  /** Creates the cluster's record in etcd if it is missing, and returns the one that stands. */
  recordCluster: {
    input: {
      readonly record: ClusterRecord;
      /** The restored snapshot, if any: e2d's old keys are cleared, and the marker is set (S5). */
      readonly restored: PinnedSnapshot | null;
      readonly reason: Reason;
    };
    output: ClusterRecord;
  };
  /** Watches that record. Ends once it was missing, or another cluster's, and was rewritten. */
  keepRecord: {
    input: { readonly record: ClusterRecord; readonly reason: Reason };
    output: ClusterRecord;
  };
  /** Writes into that record that the cluster has the number of members that was ordered. */
  concludeSize: { input: { readonly size: number; readonly reason: Reason }; output: null };
  /** Writes into that record that every member's etcd runs with these shared settings. */
  concludeSettings: {
    input: { readonly settings: EtcdSettings; readonly reason: Reason };
    output: null;
  };
  /** Starts gossip, which a cluster of one does without. */
  meetPeers: { input: { readonly identity: Identity; readonly reason: Reason }; output: null };
  /** Remembers how far our member has come, outside of its data, for as long as it is asked to. */
  rememberReach: {
    input: {
      /** As in the cluster's record. */
      readonly requiredSize: number;
      /** See `LogReach.without`. */
      readonly servedWithout?: readonly KnownVoter[];
      readonly reason: Reason;
    };
    output: null;
  };
  /** Keeps the state of the migration to TLS for the next start; null: there is none. */
  rememberListing: {
    input: { readonly tlsListing: TlsListing | null; readonly reason: Reason };
    output: { readonly tlsListing: TlsListing | null };
  };
  /**
   * Tells the cluster, for as long as it is asked to, the name of the user by which this e2d logs
   * in to etcd, and how far its files are with a change of authorities.
   */
  publishCertificates: {
    input: {
      readonly member: { readonly id: MemberId; readonly name: string };
      readonly reason: Reason;
    };
    output: null;
  };
  /**
   * Keeps the Kubernetes service by which clients find the cluster as it is given here, for as long
   * as it is asked to.
   */
  publishEndpoints: {
    input: {
      readonly service: KubernetesService;
      readonly lineage: string;
      /** The lineages that ours took the place of: what they said is ours to replace. */
      readonly ancestors: readonly string[];
      readonly endpoints: readonly ClientEndpoint[];
      readonly reason: Reason;
    };
    output: null;
  };
  /** Has the same keys certified anew, by the authority whose key is here. */
  renewCertificates: {
    input: { readonly roles: readonly string[]; readonly reason: Reason };
    output: null;
  };
  /** Changes this node's files of authorities and certificates, and tells the cluster so. */
  followRotation: {
    input: { readonly work: RotationWork; readonly reason: Reason };
    output: null;
  };
  /** Takes the lock on membership for a restart, if all members are well and would stay so. */
  takeTurn: {
    input: ChangeRequest & {
      /** The requested settings, which must pass the preflight first. Absent for other restarts. */
      readonly settings?: LaunchStep & { readonly mark: string };
    };
    output: TurnOutcome;
  };
  /** Gets another version of etcd, and leaves the one that runs alone. */
  fetchEtcd: {
    input: {
      readonly version: string;
      /** The cluster-wide flags that this version must accept. */
      readonly flags?: LaunchStep['flags'];
      /** The order that the cluster is to hold, as for `vouchForOrder`; absent for other orders. */
      readonly order?: Omit<NodeEffects['vouchForOrder']['input'], 'reason'>;
      readonly reason: Reason;
    };
    output: string;
  };
  /** Has etcd take its data to an earlier version, which a member has by now if `isBegun`. */
  lowerStorage: {
    input: { readonly minor: string; readonly isBegun: boolean; readonly reason: Reason };
    output: null;
  };
  yieldTurn: { input: { readonly leaseId: string; readonly reason: Reason }; output: null };
  /** Forgets history, has one member after the other give its space back, disarms the alarm. */
  freeSpace: {
    /** `absentIds`: the members that have been silent for too long to be waited for. */
    input: ChangeRequest & { readonly absentIds: readonly MemberId[] };
    output: SpaceOutcome;
  };
  /** Ends the time for which clients were shut out. */
  readmitClients: { input: { readonly reason: Reason }; output: null };
  /** Asks for the databases that are to be defragmented, and what that would cost. */
  weighDefragmentation: {
    input: { readonly reason: Reason };
    output: readonly MemberDatabase[];
  };
  /** Has these members, one after the other, give free space back to their disks. */
  defragment: {
    input: ChangeRequest & {
      readonly memberIds: readonly MemberId[];
      /** One that is expected to serve nobody for longer is left as it is. */
      readonly maxStallMs: number;
    };
    output: DefragmentationOutcome;
  };
  handOverLeadership: {
    /** `passedBy`: members that are not to lead; absent for none. */
    input: { readonly passedBy?: readonly MemberId[]; readonly reason: Reason };
    output: { readonly moved: boolean };
  };
  /** With `untilMs` it fails, and stops nothing, once that time has come. */
  stopEtcd: {
    input: { readonly graceMs: number; readonly untilMs?: number; readonly reason: Reason };
    output: null;
  };
  /**
   * Ends an etcd that hangs, as if it had crashed. One that may not hang is spared, and `spared`
   * says why.
   */
  endHungEtcd: {
    /** Other members are asked for a turn. */
    input: Through & {
      /** True once etcd has answered since its start: until then it may be reading its data. */
      readonly hasServed: boolean;
      readonly reason: Reason;
    };
    output: { readonly spared: string | null };
  };
  /** Has gossip accept the keys with these ids, and send with the first. It cannot fail. */
  useGossipKeys: {
    input: { readonly ids: readonly string[]; readonly reason: Reason };
    output: null;
  };
  /** Tells the cluster that our member leaves, and comes back once it has been removed. */
  leaveCluster: { input: { readonly name: string; readonly reason: Reason }; output: null };
  leaveGossip: { input: { readonly reason: Reason }; output: null };
}
