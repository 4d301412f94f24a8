import { Subject } from 'rxjs';
import { type SocketAddress, sameBytes } from './address.ts';
import type { Gossip } from './gossip-api.ts';
import { checkedMeta, type GossipConfig } from './gossip-config.ts';
import { GossipError } from './gossip-error.ts';
import { createParts, type GossipDeps, type NodeParts } from './node-parts.ts';
import { socketAddressOf } from './packet-port.ts';
import type { GossipProblem, GossipProblemCode } from './problems.ts';
import type { GossipEvent, GossipView } from './view.ts';

export type { Gossip } from './gossip-api.ts';

const STANDING: ReadonlySet<GossipProblemCode> = new Set([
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

/** Implements one node: starts its parts, delegates to them and stops them. */
class GossipNode implements Gossip {
  readonly #events = new Subject<GossipEvent>();
  readonly #problems = new Subject<GossipProblem>();
  readonly #config: GossipConfig;
  readonly #parts: NodeParts;
  #phase: 'new' | 'running' | 'leaving' | 'stopped' = 'new';

  readonly events$ = this.#events.asObservable();
  readonly problems$ = this.#problems.asObservable();

  constructor(config: GossipConfig, deps: GossipDeps) {
    this.#config = config;
    this.#parts = createParts(config, deps, {
      onEvent: (event) => this.#changed(event),
      onProblem: (problem) => this.#problems.next(problem),
    });
  }

  async start(): Promise<SocketAddress> {
    if (this.#phase !== 'new') throw notRunning('a gossip node can be started only once');
    this.#phase = 'running';
    const { transport, inbox, server, problems, table } = this.#parts;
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

  seek(addresses: readonly string[]): void {
    this.#parts.bootstrapper.seek(addresses);
  }

  view(): GossipView {
    return this.#parts.table.view();
  }

  setMetadata(meta: Uint8Array): void {
    const { membership, table } = this.#parts;
    if (this.#phase === 'new') throw notRunning('this gossip node has not been started');
    if (this.#phase !== 'running') return;
    const checked = checkedMeta(meta);
    if (!sameBytes(checked, table.self.meta)) membership.announce({ meta: checked });
  }

  setLocalDelay(delayMs: number): void {
    this.#parts.awareness.setLocalDelay(delayMs);
  }

  standingProblems(): readonly GossipProblem[] {
    return this.#parts.problems.standing(STANDING);
  }

  silentAddresses(): readonly string[] {
    return this.#parts.bootstrapper.silent();
  }

  seeksNobody(): boolean {
    return this.#parts.bootstrapper.seeksNobody();
  }

  leave(timeoutMs: number): Promise<boolean> {
    if (this.#phase !== 'running') return Promise.resolve(false);
    this.#phase = 'leaving';
    const { clock, membership, table, bootstrapper, detector, exchange } = this.#parts;
    bootstrapper.stop();
    detector.stop();
    exchange.stop();
    const nobodyToTell = table.othersAlive().length === 0;
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => resolve(false), timeoutMs);
      const told = () => {
        clock.clearTimeout(timer);
        resolve(this.#phase === 'leaving');
      };
      membership.leave(told);
      if (nobodyToTell) told();
    });
  }

  async stop(): Promise<void> {
    if (this.#phase === 'stopped') return;
    this.#phase = 'stopped';
    const parts = this.#parts;
    parts.bootstrapper.stop();
    parts.detector.stop();
    parts.exchange.stop();
    parts.membership.stop();
    parts.responder.stop();
    parts.dissemination.stop();
    parts.streams.stop();
    parts.server.stop();
    await parts.transport.stop();
    this.#events.complete();
    this.#problems.complete();
  }

  #startLoops(): void {
    if (this.#phase !== 'running') return;
    const { detector, exchange, bootstrapper } = this.#parts;
    detector.start();
    exchange.start();
    bootstrapper.start();
  }

  #changed(event: GossipEvent): void {
    const { detector, bootstrapper, guard } = this.#parts;
    guard.know(event.member);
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
