import { distinctUntilChanged, filter, map, type Observable, Subject, skip, startWith } from 'rxjs';
import type { Peer } from '../../machines/facts.ts';
import type { Announcement } from '../../machines/node/announcement.ts';
import { hostPort } from '../config/address.ts';
import type { NodeConfig } from '../config/node-config.ts';
import {
  type DiscoveryParts,
  type DiscoveryWatch,
  followDiscovery,
} from '../discovery/follow-discovery.ts';
import type { Gossip } from '../gossip/gossip-api.ts';
import type { GossipConfig } from '../gossip/gossip-config.ts';
import type { GossipView, Member } from '../gossip/view.ts';
import type { Log } from '../log/create-log.ts';
import { decodeAnnouncement, encodeAnnouncement } from './announcement-codec.ts';

const leaveTimeoutMs = 1_500;
/** The most gossip warnings in a status: anybody can send us messages that cannot be read. */
const mostWarnings = 5;

const untold =
  'The other nodes cannot be told what this one does: its name and addresses are too long.';
const shorter = 'Use IP addresses or shorter host names.';

/** Returns the configuration of a node's gossip, over real sockets and simulated ones. */
export function poolConfig(config: NodeConfig, name: string): GossipConfig {
  const { gossip, bootstrapAddresses, gossipLabel } = config;
  return {
    name,
    bind: { addr: gossip.host, port: gossip.port },
    advertise: { addr: gossip.advertise.host, port: gossip.advertise.port },
    bootstrap: bootstrapAddresses.map(({ host, port }) => hostPort(host, port)),
    ...(gossipLabel === null ? {} : { label: gossipLabel }),
    // A dead node's name is free at once: a machine that was replaced may keep its name.
    settings: { deadNodeReclaimTimeMs: 1, givesNameUp, plaintext: plaintextAt(config) },
  };
}

/**
 * S22: a clone of a machine may have taken a member's name while that one's e2d was away. Once it
 * says that it may be a copy, the member gets the name back. An empty machine does not: the copy
 * may be all that is left of the data, and must go on to be heard (S2).
 */
function givesNameUp(holder: Uint8Array, claimant: Uint8Array): boolean {
  const [copy, claim] = [holder, claimant].map(decodeAnnouncement);
  if (!copy?.mayBeCopy || !claim || claim.mayBeCopy) return false;
  return claim.data === 'readable' && claim.clusterId === copy.clusterId;
}

/**
 * Returns the use of unencrypted gossip. Keys come with TLS, and during the migration nodes with
 * keys and nodes without must hear each other.
 */
function plaintextAt({ tls }: NodeConfig): 'refused' | 'accepted' | 'sent' {
  switch (tls?.migration ?? null) {
    case 'prepare':
      return 'sent';
    case 'switch':
      return 'accepted';
    case null:
      return 'refused';
  }
}

/** The state of the search for other nodes, by gossip addresses. */
export interface GossipSearch {
  /** The address at which the others find this node. */
  readonly own: string;
  /** The addresses of `--bootstrap-addrs` at which no living peer is heard. */
  readonly silent: readonly string[];
  /** True when `--bootstrap-addrs` is known to lead to this very node alone. */
  readonly seeksNobody: boolean;
}

interface PeerGossipOptions {
  /** The addresses, as `host:port`, at which this node last met the others. */
  readonly known?: readonly string[];
  readonly log?: Pick<Log, 'error'> | null;
}

/** The gossip pool as this project sees it: other nodes, each with what it announces of itself. */
export class PeerGossip {
  readonly name: string;
  readonly #gossip: Gossip;
  readonly #known: readonly string[];
  readonly #log: PeerGossipOptions['log'];
  /** Addresses at which nodes were met since the start. */
  #met: readonly string[] = [];
  /** Addresses by the member list, and by discovery. */
  #listed: readonly string[] = [];
  #discovered: readonly string[] = [];
  #discovery: DiscoveryWatch | null = null;
  readonly #looks = new Subject<void>();
  /** Emits whenever a source of `--peer-discovery` has answered, or has failed to. */
  readonly looks$: Observable<void> = this.#looks.asObservable();
  /** A sentence for the status while the others cannot be told how this node is. */
  #untold: string | null = null;
  #hasLeft = false;

  private constructor(name: string, gossip: Gossip, { known = [], log = null }: PeerGossipOptions) {
    this.name = name;
    this.#gossip = gossip;
    this.#known = known;
    this.#log = log;
  }

  /** Starts gossip. */
  static async start(
    name: string,
    gossip: Gossip,
    options: PeerGossipOptions = {},
  ): Promise<PeerGossip> {
    gossip.seek(options.known ?? []);
    const peers = new PeerGossip(name, gossip, options);
    // Ends with gossip.
    peers.addresses$().subscribe((addresses) => {
      peers.#met = addresses;
      peers.#seekAll();
    });
    await gossip.start();
    return peers;
  }

  /** Returns the other nodes now, without those whose announcement we cannot read. */
  peers(): readonly Peer[] {
    return peersIn(this.#gossip.view());
  }

  /** Emits the other nodes, now and whenever anything about one of them changes. */
  peers$(): Observable<readonly Peer[]> {
    return this.#gossip.events$.pipe(
      map(({ view }) => peersIn(view)),
      startWith(this.peers()),
      distinctUntilChanged((before, after) => JSON.stringify(before) === JSON.stringify(after)),
    );
  }

  /**
   * Emits the gossip addresses of the other nodes, dead ones included, whenever there is a new one
   * among them. That nodes are missing is no news: both halves of a network that was cut forget one
   * another, and need these addresses to become one again.
   */
  addresses$(): Observable<readonly string[]> {
    return this.#gossip.events$.pipe(
      map(({ view }) => [...view.members.values()].filter((member) => peerOf(member).length > 0)),
      filter((others) => others.some(({ state }) => state === 'alive')),
      map((others) => others.map(({ addr: host, port }) => hostPort(host, port)).sort()),
      startWith(this.#known),
      distinctUntilChanged((before, after) => after.every((one) => before.includes(one))),
      skip(1),
    );
  }

  /**
   * Also looks for the others at these addresses (`host:port`), in place of those of the last call.
   */
  seek(addresses: readonly string[]): void {
    this.#listed = addresses;
    this.#seekAll();
  }

  #seekAll(): void {
    this.#gossip.seek([...this.#known, ...this.#met, ...this.#listed, ...this.#discovered]);
  }

  /** Looks for the others also where they are discovered, until gossip ends. */
  discover(parts: Omit<DiscoveryParts, 'isComplete' | 'onFound'>, requiredSize: number): void {
    this.#discovery = followDiscovery({
      ...parts,
      isComplete: () =>
        this.peers().filter(({ liveness }) => liveness === 'alive').length >= requiredSize - 1,
      onFound: (addresses) => {
        this.#discovered = addresses;
        this.#seekAll();
        this.#looks.next();
      },
    });
  }

  /**
   * Announces the present state of this node to all others. What is too long for gossip is not
   * told, and that is an error for people: the others go by what they heard last.
   */
  announce(announcement: Announcement): void {
    if (this.#hasLeft) return;
    const metadata = encodeAnnouncement(announcement);
    if (metadata !== null) {
      this.#untold = null;
      this.#gossip.setMetadata(metadata);
      return;
    }
    if (this.#untold === null) {
      this.#log?.error({ code: 'E2D_ANNOUNCEMENT_TOO_LONG', remedy: shorter }, untold);
    }
    this.#untold = `${untold} ${shorter}`;
  }

  /**
   * Returns sentences for the status, about nodes with another key, a flood of messages, and what
   * the others cannot be told.
   */
  warnings(): readonly string[] {
    const problems = this.#gossip.standingProblems().map(({ message }) => message);
    const more = problems.length - mostWarnings;
    const told = problems.slice(0, mostWarnings).map((message) => `gossip: ${message}`);
    const others = more > 0 ? [`gossip: the same goes for ${more} other addresses`] : [];
    const own = this.#untold === null ? [] : [this.#untold];
    return [...own, ...(this.#discovery?.warnings() ?? []), ...told, ...others];
  }

  /** Returns a sentence for each source of `--peer-discovery` that fails, or has yet to answer. */
  discoveryProblems(): readonly string[] {
    return this.#discovery?.unanswered() ?? [];
  }

  /** Returns the addresses that explain why this node and the others do not find one another. */
  search(): GossipSearch {
    const { addr: host, port } = this.#gossip.view().self;
    return {
      own: hostPort(host, port),
      silent: this.#gossip.silentAddresses(),
      seeksNobody: this.#gossip.seeksNobody(),
    };
  }

  setLocalDelay(delayMs: number): void {
    this.#gossip.setLocalDelay(delayMs);
  }

  /** Tells the others that this node leaves, within a time-out, and ends gossip. */
  async leave(): Promise<void> {
    this.#hasLeft = true;
    this.#discovery?.stop();
    await this.#gossip.leave(leaveTimeoutMs);
    await this.#gossip.stop();
  }

  /** Ends gossip without telling the others. */
  async stop(): Promise<void> {
    this.#hasLeft = true;
    this.#discovery?.stop();
    await this.#gossip.stop();
  }
}

function peersIn(view: GossipView): readonly Peer[] {
  return [...view.members.values()].flatMap(peerOf).sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1));
}

/** By its bytes, which are the same ones until the member says something else. */
const announcements = new WeakMap<Uint8Array, Announcement | null>();

function announcementOf({ meta }: Member): Announcement | null {
  const known = announcements.get(meta);
  if (known !== undefined) return known;
  const announced = decodeAnnouncement(meta);
  announcements.set(meta, announced);
  return announced;
}

function peerOf(member: Member): readonly Peer[] {
  const announced = member.isSelf ? null : announcementOf(member);
  return announced === null ? [] : [{ ...announced, liveness: member.state }];
}
