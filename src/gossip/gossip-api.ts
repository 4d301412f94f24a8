import type { Observable } from 'rxjs';
import type { SocketAddress } from './address.ts';
import type { GossipProblem } from './problems.ts';
import type { GossipEvent, GossipView } from './view.ts';

/** A node of a gossip pool. Create, subscribe, then `start`; it can be started once. */
export interface Gossip {
  /** Every membership change, in order, each with the full view. Completes on `stop`. */
  readonly events$: Observable<GossipEvent>;
  /** The problems that an operator should know of, each once. */
  readonly problems$: Observable<GossipProblem>;
  /** Starts listening and contacts the bootstrap addresses. Resolves to the advertised address. */
  start(): Promise<SocketAddress>;
  /**
   * Also looks for the pool at these `host:port` addresses, because bootstrap addresses go stale.
   * They replace the addresses of the previous call.
   */
  seek(addresses: readonly string[]): void;
  view(): GossipView;
  /**
   * Announces this node's metadata if it changed. Does nothing once the node is leaving or stopped.
   * @throws GossipError above 512 bytes, or before `start`.
   */
  setMetadata(meta: Uint8Array): void;
  /**
   * Sets the current delay of our event loop. While it is high, this node suspects no other node.
   */
  setLocalDelay(delayMs: number): void;
  /** Returns problems of the last few minutes, such as wrong keys and floods, oldest first. */
  standingProblems(): readonly GossipProblem[];
  /** Returns the bootstrap addresses, as they were given, at which no live peer is known. */
  silentAddresses(): readonly string[];
  /** Returns true if all bootstrap and `seek` addresses are known to lead only to this node. */
  seeksNobody(): boolean;
  /**
   * Announces that this node leaves. Resolves to true if that finished in time. Call `stop` next.
   */
  leave(timeoutMs: number): Promise<boolean>;
  /** Stops immediately without an announcement, which looks like a crash to the other nodes. */
  stop(): Promise<void>;
}
