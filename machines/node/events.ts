import type { FollowedChanges, StoreReading } from '../backup/snapshot-facts.ts';
import type { CertificateReading } from '../certificates/facts.ts';
import type { ControlReading } from '../control-store/control-files.ts';
import type { HostSurvey } from '../disk-facts.ts';
import type { EtcdExitReason } from '../exit-facts.ts';
import type {
  ClusterAnswer,
  Fault,
  Member,
  MembersObservation,
  Peer,
  RestoreOrder,
  Unheard,
} from '../facts.ts';
import type { GossipKeyReading } from '../gossip-key-facts.ts';
import type { OwnProbe } from '../probe-facts.ts';
import type { ShutdownCheck } from '../shutdown/facts.ts';

/** Everything that a node's chart can learn, as facts in the past tense. `atMs` is monotonic. */
export type NodeEvent =
  /** Gossip shows a change among the other nodes. Carries all of them, without this node. */
  | {
      readonly type: 'gossip.changed';
      readonly atMs: number;
      readonly peers: readonly Peer[];
      /** Absent: none, and in event logs of earlier versions. */
      readonly unheard?: Unheard;
      /**
       * Why sources of `--peer-discovery` cannot tell where the others are, or have yet to, so that
       * nobody may be heard who is there. Absent: all have told, and in event logs of earlier
       * versions.
       */
      readonly undiscovered?: readonly string[];
    }
  /** The endpoints of other nodes were asked for a linearizable member list. */
  | { readonly type: 'cluster.surveyed'; readonly atMs: number; readonly answer: ClusterAnswer }
  /** This node's own disks were looked at, and have changed since the last look. */
  | { readonly type: 'host.surveyed'; readonly atMs: number; readonly survey: HostSurvey }
  /** The snapshot store was listed, or could not be. */
  | { readonly type: 'store.read'; readonly atMs: number; readonly reading: StoreReading }
  /** Changes since the latest full snapshot lie ready for the store, or cannot be followed on. */
  | { readonly type: 'changes.followed'; readonly atMs: number; readonly changes: FollowedChanges }
  /** This member tried to claim the shutdown record of its cluster (S29). */
  | { readonly type: 'shutdown.checked'; readonly atMs: number; readonly check: ShutdownCheck }
  /** Our own etcd was probed. */
  | { readonly type: 'etcd.probed'; readonly atMs: number; readonly probe: OwnProbe }
  /** All members were asked, starting from a linearizable member list. */
  | {
      readonly type: 'members.observed';
      readonly atMs: number;
      readonly observation: MembersObservation;
    }
  /**
   * All members that etcd knows of were asked, but it could not read their list through quorum.
   * Without that list there is no evidence against anybody (S1).
   */
  | {
      readonly type: 'members.unlisted';
      readonly atMs: number;
      readonly fault: Fault;
      /** Absent in event logs of earlier versions: then they are those of the last list. */
      readonly members?: readonly Member[];
      readonly statuses: MembersObservation['statuses'];
    }
  /** The certificates of this node were read, and something has changed. */
  | {
      readonly type: 'certificates.read';
      readonly atMs: number;
      readonly reading: CertificateReading;
    }
  /** The control files of the store were read, and something has changed. */
  | { readonly type: 'control.read'; readonly atMs: number; readonly reading: ControlReading }
  /** The gossip key file was read, and something has changed. */
  | {
      readonly type: 'gossipKeys.read';
      readonly atMs: number;
      readonly reading: GossipKeyReading;
    }
  /** The etcd process ended. */
  | { readonly type: 'etcd.exited'; readonly atMs: number; readonly reason: EtcdExitReason }
  /** Our own event loop stood still (S17). */
  | { readonly type: 'loop.delayed'; readonly atMs: number; readonly delayMs: number }
  /** An operator asked for a restore, and nothing that was known at that moment forbade it. */
  | { readonly type: 'operator.restore.requested'; readonly order: RestoreOrder }
  /** The latest order was given so long ago that it counts no more. */
  | { readonly type: 'operator.restore.lapsed' }
  /** SIGTERM or SIGINT. */
  | { readonly type: 'operator.stop.requested' }
  /** A second signal. */
  | { readonly type: 'operator.hurry.requested' };
