import type { SocketAddress } from './address.ts';
import type { CoreDeps } from './core-deps.ts';
import type { Membership } from './membership.ts';
import type { PacketMessage, StreamMessage } from './messages.ts';
import type { Responder } from './responder.ts';
import type { StateExchange } from './state-exchange.ts';

export interface InboxDeps extends CoreDeps {
  readonly responder: Responder;
  readonly membership: Membership;
  readonly exchange: StateExchange;
}

/** Passes each received message to the component that handles it. */
export class Inbox {
  readonly #deps: InboxDeps;

  constructor(deps: InboxDeps) {
    this.#deps = deps;
  }

  packet(bytes: Uint8Array, from: SocketAddress): void {
    for (const message of this.#deps.packets.open(bytes, from)) this.#deliver(message, from);
  }

  /** Returns the response to a stream's single request, or undefined if there is none. */
  question(message: StreamMessage, from: SocketAddress): StreamMessage | undefined {
    const { responder, exchange } = this.#deps;
    switch (message.type) {
      case 'pushPull': {
        const nodes = message.nodes.map((node) => this.#withPort(node));
        return exchange.answer({ ...message, nodes }, from);
      }
      case 'ping':
        if (!responder.isForUs(message)) return undefined;
        return { type: 'ack', seqNo: message.seqNo, payload: null };
      case 'user':
      case 'ack':
      case 'error':
        return undefined;
    }
  }

  #deliver(message: PacketMessage, from: SocketAddress): void {
    const { answers, responder, membership } = this.#deps;
    switch (message.type) {
      case 'ping':
        responder.handlePing(message, from);
        break;
      case 'indirectPing':
        responder.handleIndirectPing(this.#withPort(message), from);
        break;
      case 'ack':
        answers.ack(message.seqNo, message.payload);
        break;
      case 'nack':
        answers.nack(message.seqNo);
        break;
      case 'alive':
        membership.handleAlive(this.#withPort(message));
        break;
      case 'suspect':
        membership.handleSuspect(message);
        break;
      case 'dead':
        membership.handleDead(message);
        break;
      case 'user':
        // Other memberlist applications send these to each other. e2d does not use them.
        break;
    }
  }

  /** Port 0 in a message stands for our own port. */
  #withPort<T extends { readonly port: number }>(message: T): T {
    return message.port === 0 ? { ...message, port: this.#deps.table.self.port } : message;
  }
}
