import type { BehaviorSubject, Observable, SchedulerLike, Subject } from 'rxjs';
import type { RestoringNodes } from '../../../machines/backup/graph/owners.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import type {
  ClusterId,
  ErrorInfo,
  Identity,
  Member,
  MemberId,
  Peer,
} from '../../../machines/facts.ts';
import {
  type ClusterAffiliation,
  isForeignNode,
} from '../../../machines/lifecycle/foreign-nodes.ts';
import type { MemberProbe } from '../../../machines/lifecycle/reset.ts';
import type { RemovalWitness } from '../../../machines/membership/witnessed-removals.ts';
import type { MachinePlacement } from '../../../machines/probe-facts.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import type { EtcdProcess } from '../../adapters/etcd/process/etcd-process.ts';
import type { Clock } from '../../base/clock/clock.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import type { Effects, Observers } from './effects.ts';
import type { GossipKeyring, NodeGossip } from './gossip.ts';

/** An etcd at an address where gossip sees no node. */
export interface UngossipedEtcd {
  /** Null if that etcd refuses this node's requests. */
  readonly clusterId: ClusterId | null;
}

/** An etcd without a running e2d, with whose cluster an operator has replaced this node's. */
export interface UnmanagedSuccessor {
  /** The name of the member that had its address. */
  readonly name: string;
  readonly url: string;
  readonly clusterId: ClusterId;
}

export type LifecycleHookActors = Pick<Effects, 'completeHook' | 'extendHook' | 'handOverMember'> &
  Pick<Observers, 'observeInstance'>;

/**
 * The resources that a node holds while it runs, and must release when it ends. `HostType` names
 * the parts of the machine that the code needs. Each subject declares its part in its `host.ts`.
 */
export interface NodeResources<HostType = unknown> {
  readonly config: NodeConfig;
  readonly clock: Clock;
  /** The same clock, for streams. */
  readonly scheduler: SchedulerLike;
  readonly host: HostType;
  /** The gossip keys. Null or absent if gossip is not encrypted. */
  readonly gossipKeys?: GossipKeyring | null;
  /** Starts gossip under this identity. */
  readonly meetPeers: (identity: Identity) => Promise<NodeGossip>;
  /** See the effect of that name. Never resolves; rejects when it fails or is aborted. */
  readonly publishEndpoints: (
    request: NodeEffects['publishEndpoints']['input'],
    signal: AbortSignal,
  ) => Promise<never>;
  /** Resolves once the cloud reports that all of these machines are permanently gone. */
  readonly awaitMachinesGone: (machines: readonly string[], signal: AbortSignal) => Promise<null>;
  /** Asks the cloud whether this machine was terminated. */
  readonly isTerminated: (machine: string, signal: AbortSignal) => Promise<boolean>;
  /** This machine's identity in the cloud, as known so far. Absent if no cloud is queried. */
  readonly ownPlace?: () => MachinePlacement | undefined;
  /** Set before the charts start, and only with `--aws-lifecycle-hooks`. */
  hooks?: LifecycleHookActors;
  /** One connection per client URL. */
  readonly endpoints: EndpointPool;
  /** S36: logs that the members are about to be hashed. Absent where `endpoints` cannot hash. */
  readonly onHashing?: (notice: string) => void;
  /** Reads the member list from a peer port. Absent in the simulation and in observe mode. */
  readonly probePeer?: (peerUrl: string, signal: AbortSignal) => Promise<MemberProbe>;
  /** Keeps this e2d's user registered in the cluster. Only set with `--etcd-user`. */
  readonly registerLogin?:
    | ((
        resources: Pick<NodeResources, 'own' | 'clock'>,
        member: NodeEffects['publishCertificates']['input']['member'],
        signal: AbortSignal,
      ) => Promise<never>)
    | undefined;
  /** Our own etcd's client endpoint. */
  readonly own: EtcdEndpoint;
  /** The member probe interval in milliseconds. It is long while all is healthy. */
  readonly membersEveryMs$: Observable<number>;
  /** The probe interval of the local etcd, in milliseconds. */
  readonly ownEveryMs$: Observable<number>;
  /** Makes the probes of the local etcd and of the members run at once. */
  readonly probeNow$: Subject<void>;
  /** The client URLs to read the member list from: our own, unless our member is a learner. */
  readonly listFrom$: Observable<readonly string[]>;
  /** The local etcd process. Null until one is launched or adopted. */
  etcd: EtcdProcess | null;
  /**
   * Work in progress that may still produce an etcd process, such as preparing the host or a
   * launch.
   */
  underWay: Promise<unknown> | null;
  gossip: NodeGossip | null;
  /** `gossip` as a stream. A single-node cluster has no gossip until it is asked to grow. */
  readonly gossip$: BehaviorSubject<NodeGossip | null>;
  /** Says why a single node runs without gossip although it has a label. Only for status. */
  gossipWarnings?: readonly string[];
  /** Why members did not answer their latest probe. Only status uses this. */
  memberFaults?: Readonly<Record<MemberId, ErrorInfo>>;
  /** Those that answered their latest probe. Only status uses this. */
  unmanagedSuccessors?: readonly UnmanagedSuccessor[];
  /** True if this node's etcd runs, or would start, with `--max-learners=0`. */
  forbidsLearners?: boolean;
  /** True if this node's etcd runs, but its database or WAL was deleted. */
  lacksFiles?: boolean;
  /** S14: the removals that this node has seen while the database was full. */
  witness?: RemovalWitness;
  /** The names of the peers that were seen to stop in an orderly way, the latest first. */
  stoppedPeers?: readonly string[];
  /** The sum of the delays of our own event loop (S17). */
  loopDelayMs: number;
  /** The cluster that this node belongs to, as the chart knows it after its latest step. */
  belonging: ClusterAffiliation;
  /**
   * The cloud machine ids by node name. They are kept here because gossip soon forgets dead nodes.
   */
  readonly machines: Map<string, string>;
  /**
   * The etcd at each client URL that was probed because gossip sees no node there. Null for none.
   */
  readonly ungossipedEtcds: Map<string, UngossipedEtcd | null>;
  /** True if etcd started without comparing its data with its peers', because none was serving. */
  hasYetToCompare?: boolean;
  /** Whether etcd reported its `corrupt` alarm when it last answered. Absent before that. */
  hasCorruptAlarm?: boolean;
  /** The cluster size that the chart knows. Absent until the state dir has been read. */
  requiredSize?: number;
  /** The cluster's voters that the chart knows. Empty while they are unknown. */
  voters: readonly Member[];
}

/** The chart that uses these runs only if they are set. */
export function hooksOf({ hooks }: NodeResources): LifecycleHookActors {
  if (hooks === undefined) throw new Error('lifecycle hooks are off');
  return hooks;
}

/** Returns the current peers from gossip, except nodes of unrelated clusters (S22). */
export function peersOf({ gossip, belonging }: NodeResources): readonly Peer[] {
  return (gossip?.peers() ?? []).filter((peer) => !isForeignNode(peer, belonging));
}

/** S33: describes this node and its live peers, to find their cluster in the backup store. */
export function nodesHere(resources: NodeResources): RestoringNodes {
  const { gossipLabel, urls } = resources.config;
  const ownName = resources.gossip?.name ?? resources.config.name ?? '';
  const alive = peersOf(resources).filter(({ liveness }) => liveness === 'alive');
  return {
    gossipLabel,
    peerUrls: [urls.peerAdvertise, ...alive.map(({ peerUrl }) => peerUrl)],
    names: [ownName, ...alive.map(({ name }) => name)],
  };
}

/** Adds work that a stop must wait for. It can outlast the state of the chart that started it. */
export function trackPendingWork<T>(resources: NodeResources, work: Promise<T>): Promise<T> {
  resources.underWay = Promise.allSettled([resources.underWay, work]).then(() => undefined);
  return work;
}

/** The location of this machine, as a field to spread. Empty until the cloud has identified it. */
export function knownPlace({ ownPlace }: NodeResources): {
  readonly place?: MachinePlacement;
} {
  const place = ownPlace?.();
  return place?.machine === undefined ? {} : { place };
}
