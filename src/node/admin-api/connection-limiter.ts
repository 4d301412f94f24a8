import type { Socket } from 'node:net';

export interface ConnectionLimits {
  readonly connections: number;
  /** The maximum number of connections per address or certificate. */
  readonly each: number;
}

/**
 * Limits concurrent connections without ever rejecting a new one. A client over its limit loses its
 * oldest connection. If the total is over the limit, the client with the most connections does. A
 * normal request takes milliseconds, so only idle connections get old.
 */
export class ConnectionLimiter {
  readonly #limits: ConnectionLimits;
  /** The open connections and their clients, oldest first. */
  readonly #open = new Map<Socket, string>();

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  /** Registers a connection, and closes an old one if a limit is now exceeded. */
  take(socket: Socket, client: string): void {
    this.#open.set(socket, client);
    socket.once('close', () => this.leave(socket));
    const counts = new Map<string, number>();
    for (const one of this.#open.values()) counts.set(one, (counts.get(one) ?? 0) + 1);
    const highestCount = Math.max(...counts.values());
    const isOverClientLimit = (counts.get(client) ?? 0) > this.#limits.each;
    if (!isOverClientLimit && this.#open.size <= this.#limits.connections) return;
    const [evicted] = [...this.#open].find(([, one]) =>
      isOverClientLimit ? one === client : counts.get(one) === highestCount,
    ) ?? [socket];
    this.leave(evicted);
    evicted.destroy();
  }

  /** Stops counting a connection, without closing it. */
  leave(socket: Socket): void {
    this.#open.delete(socket);
  }

  /** Closes all connections. */
  end(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }
}
