import type { BehaviorSubject, Observable, SchedulerLike } from 'rxjs';
import type { NodeEffects } from '../../machines/effects.ts';
import type { Identity, Member, Peer } from '../../machines/facts.ts';
import { type Belonging, isStranger } from '../../machines/lifecycle/strangers.ts';
import type { CloudPlace } from '../../machines/probe-facts.ts';
import type { Clock } from '../clock/clock.ts';
import type { NodeConfig } from '../config/node-config.ts';
import type { EtcdEndpoint } from '../etcd/client/endpoint.ts';
import type { EndpointPool } from '../etcd/client/endpoint-pool.ts';
import type { GossipKeys } from '../peers/gossip-keys.ts';
import type { PeerGossip } from '../peers/peer-gossip.ts';
import type { EtcdProcess, Host, HostSight, UnheardEtcd } from './host.ts';

/** The resources that a node holds while it runs, and must release when it ends. */
export interface NodeResources<Reached extends HostSight = Host> {
  readonly config: NodeConfig;
  readonly clock: Clock;
  /** The same time, for streams. */
  readonly scheduler: SchedulerLike;
  readonly host: Reached;
  /** The keys of gossip; null or absent where it is not encrypted. */
  readonly gossipKeys?: Pick<GossipKeys, 'readings$' | 'use' | 'follow'> | null;
  /** Starts gossip under this identity. */
  readonly meetPeers: (identity: Identity) => Promise<PeerGossip>;
  /** See the effect of that name. Never resolves; rejects when it fails or is aborted. */
  readonly publishEndpoints: (
    request: NodeEffects['publishEndpoints']['input'],
    signal: AbortSignal,
  ) => Promise<never>;
  /** Resolves once the cloud says that all of these machines are gone for good. */
  readonly awaitMachinesGone: (machines: readonly string[], signal: AbortSignal) => Promise<null>;
  /** Asks the cloud whether this machine was terminated. */
  readonly isTerminated: (machine: string, signal: AbortSignal) => Promise<boolean>;
  /** What the cloud has said of this machine until now; absent where none is asked. */
  readonly ownPlace?: () => CloudPlace | undefined;
  /** One connection for each client URL that is asked. */
  readonly endpoints: EndpointPool;
  /** Our own etcd's client endpoint. */
  readonly own: EtcdEndpoint;
  /** The interval between probes of the members, in milliseconds: long while all is quiet. */
  readonly membersEveryMs$: Observable<number>;
  readonly ownEveryMs$: Observable<number>;
  /** The client URLs to read the member list from: our own, unless our member is a learner. */
  readonly listFrom$: Observable<readonly string[]>;
  /** These are set once the host was read. */
  etcd: EtcdProcess | null;
  /**
   * The latest work that may still bring us an etcd, such as the look at this host, or a launch.
   */
  underWay: Promise<unknown> | null;
  gossip: PeerGossip | null;
  /** The same: a cluster of one has none until it is to grow. */
  readonly gossip$: BehaviorSubject<PeerGossip | null>;
  /** The sum of the delays of our own event loop (S17). */
  loopDelayMs: number;
  /** The cluster that this node belongs to, as the chart knows it after its latest step. */
  belonging: Belonging;
  /** The machines of the nodes in their cloud, by name: gossip soon forgets those of the dead. */
  readonly machines: Map<string, string>;
  /**
   * The etcd at each client URL that was asked because gossip hears nobody there; null for none.
   */
  readonly unheard: Map<string, UnheardEtcd | null>;
  /** Its etcd was started without a look at the data of the others: nobody served. */
  hasYetToCompare?: boolean;
  /** Its size, as the chart knows it; absent before the state dir was read. */
  requiredSize?: number;
  /** The voters of that cluster, as the chart knows them; empty while it does not. */
  voters: readonly Member[];
}

/** The same for whoever only looks. */
export type NodeSight = NodeResources<HostSight>;

/** The other nodes as gossip shows them now, without the strangers among them (S22). */
export function peersOf({ gossip, belonging }: NodeSight): readonly Peer[] {
  return (gossip?.peers() ?? []).filter((peer) => !isStranger(peer, belonging));
}

/** Adds work that a stop must wait for. It can outlast the state of the chart that started it. */
export function trackUnderWay<T>(resources: NodeSight, work: Promise<T>): Promise<T> {
  resources.underWay = Promise.allSettled([resources.underWay, work]).then(() => undefined);
  return work;
}

/** The location of this machine, as a field to spread. Empty until the cloud has identified it. */
export function knownPlace({ ownPlace }: NodeSight): { readonly place?: CloudPlace } {
  const place = ownPlace?.();
  return place?.machine === undefined ? {} : { place };
}
