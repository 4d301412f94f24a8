import type { Observable, Unsubscribable } from 'rxjs';
import type { Peer } from '../../../machines/facts.ts';
import type { GossipKeyReading } from '../../../machines/gossip-key-facts.ts';
import type { Announcement } from '../../../machines/node/announcement.ts';

/** The state of the search for other nodes, by gossip addresses. */
export interface GossipSearch {
  /** This node's advertised address. */
  readonly own: string;
  /** The addresses of `--bootstrap-addrs` at which no live peer is known. */
  readonly silent: readonly string[];
  /** True if `--bootstrap-addrs` is known to lead only to this node. */
  readonly hasNoOtherSeeds: boolean;
}

/** What every subject may know about the other nodes. `PeerGossip` implements it. */
export interface NodeGossip {
  readonly name: string;
  readonly discoveryPolls$: Observable<void>;
  peers(): readonly Peer[];
  peers$(): Observable<readonly Peer[]>;
  seek(addresses: readonly string[]): void;
  /** Ends `listensOnly`: starts discovery, and contacts the addresses given to `seek`. */
  startSeeking(): void;
  /** Returns true once a peer is known, or every address has been tried. */
  hasLookedAround(): boolean;
  announce(announcement: Announcement): void;
  warnings(): readonly string[];
  discoveryProblems(): readonly string[];
  search(): GossipSearch;
  setLocalDelay(delayMs: number): void;
  leave(): Promise<void>;
  stop(): Promise<void>;
}

/** The keys that encrypt gossip. `GossipKeys` implements it. */
export interface GossipKeyring {
  readonly readings$: Observable<GossipKeyReading>;
  use(ids: readonly string[]): void;
  follow(): Unsubscribable;
}
