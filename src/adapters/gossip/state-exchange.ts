import { formatAddress, type SocketAddress } from './address.ts';
import type { CoreDeps } from './core-deps.ts';
import { pushPullDelayMs } from './gossip-scaling.ts';
import type { Membership } from './membership.ts';
import type { PushPull, PushPullNode } from './messages.ts';
import { socketAddressOf } from './packet-port.ts';
import type { StreamClient } from './stream-client.ts';

export interface StateExchangeDeps extends CoreDeps {
  readonly membership: Membership;
  readonly streams: StreamClient;
}

/** The user state of a push/pull. Other memberlist applications send one, but e2d does not. */
const NO_STATE = new Uint8Array(0);

/** The nodes that the responder considers alive, including itself. Null if the exchange failed. */
export type RemoteAliveNodes = readonly PushPullNode[] | null;

/**
 * Push/pull: two nodes send each other all they know. Used to join a pool, and to repair lost
 * gossip.
 */
export class StateExchange {
  readonly #deps: StateExchangeDeps;
  #timer: unknown;

  constructor(deps: StateExchangeDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { random, settings } = this.#deps;
    this.#schedule(random.next() * settings.pushPullIntervalMs);
  }

  stop(): void {
    if (this.#timer !== undefined) this.#deps.clock.clearTimeout(this.#timer);
  }

  /** Asks a node for its state and gives it ours. */
  exchangeWith(
    to: SocketAddress,
    join: boolean,
    onDone: (aliveNodes: RemoteAliveNodes) => void = () => {},
  ): void {
    const { streams, settings, problems } = this.#deps;
    streams.request({
      to,
      message: this.#ownState(join),
      timeoutMs: settings.tcpTimeoutMs,
      onAnswer: (answer) => onDone(answer.type === 'pushPull' ? this.#merge(answer, to) : null),
      onFailure: (reason, isRefused) => {
        if (isRefused) {
          const where = formatAddress(to);
          problems.report('refusedByPeer', where, `${where} rejected this node: ${reason}`);
        }
        onDone(null);
      },
    });
  }

  /**
   * Returns our state from before the merge, so that a restarted node learns what we knew about it.
   */
  answer(request: PushPull, from: SocketAddress): PushPull {
    const localState = this.#ownState(request.join);
    this.#merge(request, from);
    return localState;
  }

  #ownState(join: boolean): PushPull {
    const nodes = this.#deps.membership.ownState();
    return { type: 'pushPull', join, nodes, userState: NO_STATE };
  }

  #merge(state: PushPull, from: SocketAddress): RemoteAliveNodes {
    const { membership, problems } = this.#deps;
    const conflict = membership.merge(state.nodes);
    if (conflict !== undefined) {
      const message = `ignored the gossip state from ${formatAddress(from)}: ${conflict}`;
      problems.report('incompatibleVersions', from.addr, message);
      return null;
    }
    return state.nodes.filter((node) => node.state === 'alive');
  }

  #schedule(waitMs: number): void {
    this.#timer = this.#deps.clock.setTimeout(() => this.#round(), waitMs);
  }

  #round(): void {
    const { settings, table, random } = this.#deps;
    this.#schedule(pushPullDelayMs(settings.pushPullIntervalMs, table.size));
    const [peer] = table.sample(1, random, ({ state }) => state === 'alive');
    const to = peer && socketAddressOf(peer);
    if (to !== undefined) this.exchangeWith(to, false);
  }
}
