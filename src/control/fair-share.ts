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

  take(socket: Socket, who: string): void {
    this.#open.set(socket, who);
    socket.once('close', () => this.leave(socket));
    const counts = new Map<string, number>();
    for (const one of this.#open.values()) counts.set(one, (counts.get(one) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const isTooMuch = (counts.get(who) ?? 0) > this.#limits.each;
    if (!isTooMuch && this.#open.size <= this.#limits.connections) return;
    const [giving] = [...this.#open].find(([, one]) =>
      isTooMuch ? one === who : counts.get(one) === most,
    ) ?? [socket];
    this.leave(giving);
    giving.destroy();
  }

  leave(socket: Socket): void {
    this.#open.delete(socket);
  }

  end(): void {
    for (const socket of this.#open.keys()) socket.destroy();
  }
}
