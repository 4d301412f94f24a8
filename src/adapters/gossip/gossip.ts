import { Subject } from 'rxjs';
import { type SocketAddress, sameBytes } from './address.ts';
import type { GossipDeps } from './core-deps.ts';
import { checkedMeta, type GossipConfig } from './gossip-config.ts';
import { GossipError } from './gossip-error.ts';
import { createDeps, type NodeDeps } from './node-deps.ts';
import { socketAddressOf } from './packet-port.ts';
import type { GossipProblem, GossipProblemCode } from './problems.ts';
import type { GossipEvent, GossipView } from './view.ts';

/** A node of a gossip pool. Create, subscribe, then `start`; it can be started once. */
export type Gossip = Pick<GossipNode, keyof GossipNode>;

/** The problems that `activeProblems` reports. */
const STATUS_PROBLEMS: ReadonlySet<GossipProblemCode> = new Set([
  'wrongKey',
  'otherPool',
  'nameConflict',
  'misaddressedPing',
  'flooded',
]);

/** @throws GossipError for an invalid configuration. */
export function createGossip(config: GossipConfig, deps: GossipDeps = {}): Gossip {
  return new GossipNode(config, deps);
}

/** Implements one node: starts its components, delegates to them and stops them. */
class GossipNode {
  readonly #events = new Subject<GossipEvent>();
  readonly #problems = new Subject<GossipProblem>();
  readonly #config: GossipConfig;
  readonly #components: NodeDeps;
  #phase: 'new' | 'running' | 'leaving' | 'stopped' = 'new';

  /** Every membership change, in order, each with the full view. Completes on `stop`. */
  readonly events$ = this.#events.asObservable();
  /** The problems that an operator should know of, each once. */
  readonly problems$ = this.#problems.asObservable();

  constructor(config: GossipConfig, deps: GossipDeps) {
    this.#config = config;
    this.#components = createDeps(config, deps, {
      onEvent: (event) => this.#handleEvent(event),
      onProblem: (problem) => this.#problems.next(problem),
    });
  }

  /** Starts listening and contacts the bootstrap addresses. Resolves to the advertised address. */
  async start(): Promise<SocketAddress> {
    if (this.#phase !== 'new') throw notRunning('a gossip node can be started only once');
    this.#phase = 'running';
    const { transport, inbox, server, problems, table } = this.#components;
    const started = transport.start({
      onPacket: (bytes, from) => inbox.packet(bytes, from),
      onStream: (stream, from) => server.accept(stream, from),
      onProblem: (message) => problems.report('transport', message, message),
    });
    const bound = await started.catch((error) => {
      this.#phase = 'stopped';
      throw error;
    });
    const advertised = this.#config.advertise ?? this.#config.bind;
    table.putOwnPort(advertised.port === 0 ? bound.port : advertised.port);
    this.#startLoops();
    return socketAddressOf(table.self) ?? bound;
  }

  /**
   * Also looks for the pool at these `host:port` addresses, because bootstrap addresses go stale.
   * They replace the addresses of the previous call.
   */
  seek(addresses: readonly string[]): void {
    this.#components.bootstrapper.seek(addresses);
  }

  view(): GossipView {
    return this.#components.table.view();
  }

  /**
   * Announces this node's metadata if it changed. Does nothing once the node is leaving or stopped.
   * @throws GossipError above 512 bytes, or before `start`.
   */
  setMetadata(meta: Uint8Array): void {
    const { membership, table } = this.#components;
    if (this.#phase === 'new') throw notRunning('this gossip node has not been started');
    if (this.#phase !== 'running') return;
    const checked = checkedMeta(meta);
    if (!sameBytes(checked, table.self.meta)) membership.announce({ meta: checked });
  }

  /**
   * Sets the current delay of our event loop. While it is high, this node suspects no other node.
   */
  setLocalDelay(delayMs: number): void {
    this.#components.awareness.setLocalDelay(delayMs);
  }

  /** Returns problems of the last few minutes, such as wrong keys and floods, oldest first. */
  activeProblems(): readonly GossipProblem[] {
    return this.#components.problems.standing(STATUS_PROBLEMS);
  }

  /** Returns the bootstrap addresses, as they were given, at which no live peer is known. */
  unresponsiveAddresses(): readonly string[] {
    return this.#components.bootstrapper.silent();
  }

  /** Returns true if all bootstrap and `seek` addresses are known to lead only to this node. */
  hasNoOtherSeeds(): boolean {
    return this.#components.bootstrapper.hasNoOtherSeeds();
  }

  /** Returns true once every bootstrap and `seek` address has been tried. */
  hasTriedAllSeeds(): boolean {
    return this.#components.bootstrapper.hasTriedAll();
  }

  /**
   * Announces that this node leaves. Resolves to true if that finished in time. Call `stop` next.
   */
  leave(timeoutMs: number): Promise<boolean> {
    if (this.#phase !== 'running') return Promise.resolve(false);
    this.#phase = 'leaving';
    const { clock, membership, table, bootstrapper, detector, exchange } = this.#components;
    bootstrapper.stop();
    detector.stop();
    exchange.stop();
    const isAlone = table.othersAlive().length === 0;
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => resolve(false), timeoutMs);
      const onAnnounced = () => {
        clock.clearTimeout(timer);
        resolve(this.#phase === 'leaving');
      };
      membership.leave(onAnnounced);
      if (isAlone) onAnnounced();
    });
  }

  /** Stops immediately without an announcement, which looks like a crash to the other nodes. */
  async stop(): Promise<void> {
    if (this.#phase === 'stopped') return;
    this.#phase = 'stopped';
    const components = this.#components;
    components.bootstrapper.stop();
    components.detector.stop();
    components.exchange.stop();
    components.membership.stop();
    components.responder.stop();
    components.dissemination.stop();
    components.streams.stop();
    components.server.stop();
    await components.transport.stop();
    this.#events.complete();
    this.#problems.complete();
  }

  #startLoops(): void {
    if (this.#phase !== 'running') return;
    const { detector, exchange, bootstrapper } = this.#components;
    detector.start();
    exchange.start();
    bootstrapper.start();
  }

  #handleEvent(event: GossipEvent): void {
    const { detector, bootstrapper, guard } = this.#components;
    guard.markKnown(event.member);
    if (event.type === 'joined' && event.previous === null) detector.added(event.member.name);
    if (event.type === 'failed' || event.type === 'left') {
      if (!event.member.isSelf) bootstrapper.memberLost();
    }
    this.#events.next(event);
  }
}

function notRunning(message: string): GossipError {
  return new GossipError(message, {
    code: 'GOSSIP_NOT_RUNNING',
    remedy: 'start a new gossip node before using it',
  });
}
