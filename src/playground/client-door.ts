import { connect, createServer, type Server, type Socket } from 'node:net';

const host = '127.0.0.1';
/** etcd's default client port. */
const usualPort = 2379;

/** A TCP proxy that gives the user's own client one address for a serving member. */
export class ClientProxy {
  readonly #server: Server;
  readonly #open = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
  }

  /** Listens on the default port if it is free. `choose` returns a member as `host:port`. */
  static async open(choose: () => string): Promise<ClientProxy> {
    const server = createServer((near) => door.#join(near, choose()));
    const door = new ClientProxy(server);
    await listen(server, usualPort).catch(() => listen(server, 0));
    return door;
  }

  get address(): string {
    const address = this.#server.address();
    return address === null || typeof address === 'string' ? host : `${host}:${address.port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#open) socket.destroy();
  }

  #join(near: Socket, member: string): void {
    const at = member.lastIndexOf(':');
    const far = connect(Number(member.slice(at + 1)), member.slice(0, at));
    for (const [socket, other] of [[near, far] as const, [far, near] as const]) {
      this.#open.add(socket);
      socket.pipe(other);
      // If the member stops, the client reconnects and is routed to another one.
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#open.delete(socket);
        other.destroy();
      });
    }
  }
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((listening, failed) => {
    server.once('error', failed);
    server.listen(port, host, () => {
      server.off('error', failed);
      listening();
    });
  });
}
