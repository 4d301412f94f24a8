import { BehaviorSubject, Subject } from 'rxjs';
import type { DataOwner } from '../../machines/disk-facts.ts';
import type { Member } from '../../machines/facts.ts';
import { affiliationOf } from '../../machines/lifecycle/foreign-nodes.ts';
import { splitOf } from '../../machines/lifecycle/split.ts';
import { withStoppedPeers } from '../../machines/membership/restarted-peers.ts';
import { removalMarksOf } from '../../machines/membership/witnessed-removals.ts';
import { type Announcement, announcementOf } from '../../machines/node/announcement.ts';
import type { NodeSettings } from '../../machines/node/settings.ts';
import { isSameData } from '../../machines/plain-data.ts';
import { votersOf } from '../../machines/quorum.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import { alternativeClientUrls } from '../adapters/etcd/client/client-urls.ts';
import type { EndpointPool } from '../adapters/etcd/client/endpoint-pool.ts';
import { withOwnEtcd } from '../adapters/etcd/client/own-endpoint.ts';
import {
  type AdvertisingNode,
  withAlternatives,
} from '../adapters/etcd/client/with-alternatives.ts';
import { configuredFlags } from '../adapters/etcd/flags/configured-flags.ts';
import { forbidsLearners } from '../adapters/etcd/flags/forbids-learners.ts';
import type { EtcdProcess } from '../adapters/etcd/process/etcd-process.ts';
import { hostPort } from '../base/config/address.ts';
import { hostOf } from '../base/config/host-of.ts';
import { FormerMembers } from '../cluster/peers/former-members.ts';
import type { NodeGossip } from '../cluster/shared/gossip.ts';
import {
  memberListUrls,
  membersProbeEveryMs,
  ownProbeEveryMs,
  probeIntervalFor,
} from '../cluster/shared/probe-intervals.ts';
import type { NodeResources } from '../cluster/shared/resources.ts';
import { Driver, type DriverOptions } from './driver/driver.ts';
import type { Host, ReadOnlyHost } from './host.ts';

/** The dependencies of a node. The host and the network may be real or simulated. */
export interface NodeDeps<HostType extends ReadOnlyHost = Host>
  extends Pick<
    NodeResources<HostType>,
    | 'config'
    | 'clock'
    | 'scheduler'
    | 'host'
    | 'meetPeers'
    | 'gossipKeys'
    | 'publishEndpoints'
    | 'awaitMachinesGone'
    | 'isTerminated'
    | 'ownPlace'
    | 'probePeer'
    | 'onHashing'
    | 'registerLogin'
  > {
  readonly settings: NodeSettings;
  readonly endpoints: EndpointPool;
  /**
   * Creates the chart's effects and observers. This decides whether the node acts or only observes.
   */
  readonly actors: (
    resources: NodeResources<HostType>,
  ) => Pick<DriverOptions, 'effects' | 'observers'>;
  readonly toErrorInfo: DriverOptions['toErrorInfo'];
  readonly record: DriverOptions['record'];
}

export interface ComposedNode<HostType extends ReadOnlyHost = Host> {
  readonly driver: Driver;
  readonly resources: NodeResources<HostType>;
  /** Releases all of the node's resources. etcd keeps running, unless the chart has stopped it. */
  release(): Promise<void>;
}

/** Assembles a node: the chart, its input streams, and the resources that its effects use. */
export function composeNode<HostType extends ReadOnlyHost>(
  deps: NodeDeps<HostType>,
): ComposedNode<HostType> {
  const { config, settings, clock, toErrorInfo, record, host } = deps;
  let peers: readonly AdvertisingNode[] = [];
  const pool = withAlternatives(deps.endpoints, () => peers, config.urls.clientAdvertise);
  const endpoints = withOwnEtcd(pool, {
    clientUrl: config.urls.clientAdvertise,
    owner: () => ownerOf(resources.etcd),
  });
  const ownerOf = ownerReader(host);
  const ownEveryMs$ = new BehaviorSubject(0);
  const membersEveryMs$ = new BehaviorSubject(0);
  const listFrom$ = new BehaviorSubject<readonly string[]>([config.urls.clientAdvertise]);
  const resources: NodeResources<HostType> = {
    ...deps,
    endpoints,
    own: endpoints.at(config.urls.clientAdvertise),
    ownEveryMs$,
    membersEveryMs$,
    probeNow$: new Subject(),
    listFrom$,
    etcd: null,
    underWay: null,
    gossip$: new BehaviorSubject<NodeGossip | null>(null),
    get gossip() {
      return this.gossip$.value;
    },
    set gossip(gossip) {
      this.gossip$.next(gossip);
    },
    belonging: { clusterId: null, lineage: null },
    machines: new Map(),
    ungossipedEtcds: new Map(),
    loopDelayMs: 0,
    voters: [],
  };
  const announce = announcer(resources);
  const members = memberTracker(resources);
  const driver = new Driver({
    settings,
    ...deps.actors(resources),
    clock,
    toErrorInfo,
    record,
    settled: (snapshot) => {
      resources.belonging = affiliationOf(snapshot.context);
      const { requiredSize } = snapshot.context.identity;
      if (requiredSize > 0) resources.requiredSize = requiredSize;
      if (peers !== snapshot.context.peers) {
        const { stoppedPeers = [] } = resources;
        resources.stoppedPeers = withStoppedPeers(stoppedPeers, snapshot.context.peers);
        rememberMachines(resources.machines, snapshot);
      }
      peers = snapshot.context.peers;
      resources.voters = votersOf(snapshot.context.observation?.members ?? []);
      ownEveryMs$.next(probeIntervalFor(config, ownProbeEveryMs(snapshot)));
      listFrom$.next(memberListUrls(snapshot));
      const membersEveryMs = membersProbeEveryMs(snapshot, config.healthCheckIntervalMs);
      membersEveryMs$.next(probeIntervalFor(config, membersEveryMs));
      members.follow(snapshot);
      announce(snapshot);
    },
  });
  const release = async () => {
    members.stop();
    await resources.underWay?.catch(() => null);
    await resources.gossip?.stop();
    resources.etcd?.release();
    endpoints.close();
  };
  return { driver, resources, release };
}

function rememberMachines(machines: Map<string, string>, { context }: NodeSnapshot): void {
  for (const { name, machine, liveness } of context.peers) {
    if (machine !== undefined) machines.set(name, machine);
    else if (liveness === 'alive') machines.delete(name);
  }
}

/**
 * Returns a function that reads which member and cluster the data of a running etcd belongs to. It
 * keeps the answer, which cannot change while the process lives.
 */
function ownerReader(host: ReadOnlyHost): (etcd: EtcdProcess | null) => Promise<DataOwner | null> {
  let cached: { readonly etcd: EtcdProcess; readonly owner: DataOwner } | null = null;
  return async (etcd) => {
    if (etcd === null) return null;
    if (cached?.etcd === etcd) return cached.owner;
    const owner = await host.readOwner();
    cached = owner && { etcd, owner };
    return owner;
  };
}

/**
 * Returns a function that gossips this node's state whenever it changes. It adds what etcd's flags
 * forbid, known damage, unrecorded removals and the IDs of etcd processes, which the charts do not
 * know. It also stores to which cluster the node has announced that it yields (S33).
 */
function announcer(resources: NodeResources<ReadOnlyHost>): (snapshot: NodeSnapshot) => void {
  let lastAnnounced: Announcement | null = null;
  let last: NodeSnapshot | null = null;
  let isForbiddenByConfig = false;
  return (snapshot) => {
    const { gossip, config, host } = resources;
    if (gossip === null || snapshot.status !== 'active') return;
    if (snapshot.context === last?.context && snapshot.value === last.value) return;
    const { identity } = snapshot.context;
    if (identity !== last?.context.identity) {
      isForbiddenByConfig = forbidsLearners(configuredFlags(config.etcd, identity.settings?.flags));
    }
    last = snapshot;
    // An adopted etcd may have other flags than the next launch will have.
    resources.forbidsLearners = forbidsLearners(host.runningFlags?.()) || isForbiddenByConfig;
    const state = announcementOf(snapshot);
    const runs = host.runs?.exchange(state, snapshot.context);
    const damaged = host.snapshots?.damagedAmong(resources.voters, resources.belonging);
    const announcement = {
      ...state,
      ...(resources.forbidsLearners && { forbidsLearners: true as const }),
      ...(resources.lacksFiles && { lacksFiles: true as const }),
      ...(damaged?.some(({ id }) => id === identity.memberId) && { isDamaged: true as const }),
      ...(runs && { runs }),
      ...removalMarksOf(resources.witness, resources.clock.nowMs()),
    };
    if (isSameData(announcement, lastAnnounced)) return;
    lastAnnounced = announcement;
    gossip.announce(announcement);
    if (state.clusterId === null || state.status === 'stopping') return;
    const ready = state.yields && splitOf(snapshot.context)?.other;
    host.splitChoice?.keep(state.clusterId, ready?.clusterId ?? null);
  };
}

/**
 * Returns a function that tracks the member list. It closes connections to members that have left,
 * and makes gossip also look for peers on the listed hosts, which are newer than
 * `--bootstrap-addrs` and the remembered peers. It also looks for members of the cluster that this
 * one was restored from, in case they return. It assumes that all nodes use this node's gossip
 * port, which is nearly always true.
 */
function memberTracker(resources: NodeResources<ReadOnlyHost>): {
  readonly follow: (snapshot: NodeSnapshot) => void;
  readonly stop: () => void;
} {
  const { endpoints, config } = resources;
  const { port } = config.gossip.advertise;
  let members: readonly Member[] | null = null;
  const seek = () => {
    const listed = (members ?? []).flatMap(({ peerUrls }) => peerUrls).map(hostOf);
    const hosts = new Set([...listed, ...former.hosts]);
    // Gossip does not exist until the host has been read.
    resources.gossip?.seek([...hosts].map((host) => hostPort(host, port)));
  };
  const former = new FormerMembers(resources, seek);
  const follow = ({ context }: NodeSnapshot) => {
    if (resources.gossip !== null) former.follow(context.identity.formerMembers ?? []);
    const observed = context.observation?.members ?? null;
    if (observed === null || observed === members) return;
    members = observed;
    endpoints.keepOnly([
      config.urls.clientAdvertise,
      ...observed.flatMap(({ clientUrls }) => clientUrls),
      ...observed.flatMap(alternativeClientUrls),
      ...context.peers.map(({ clientUrl }) => clientUrl),
    ]);
    seek();
  };
  return { follow, stop: () => former.stop() };
}
