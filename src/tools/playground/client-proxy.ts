import { connect, createServer, type Server, type Socket } from 'node:net';

const host = '127.0.0.1';
/** etcd's default client port. */
const defaultPort = 2379;

/** A TCP proxy that gives the user's own client one address for a serving member. */
export class ClientProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(server: Server) {
    this.#server = server;
  }

  /** Listens on the default port if it is free. `choose` returns a member as `host:port`. */
  static async open(choose: () => string): Promise<ClientProxy> {
    const server = createServer((clientSocket) => proxy.#forward(clientSocket, choose()));
    const proxy = new ClientProxy(server);
    await listen(server, defaultPort).catch(() => listen(server, 0));
    return proxy;
  }

  get address(): string {
    const address = this.#server.address();
    return address === null || typeof address === 'string' ? host : `${host}:${address.port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(clientSocket: Socket, member: string): void {
    const at = member.lastIndexOf(':');
    const memberSocket = connect(Number(member.slice(at + 1)), member.slice(0, at));
    for (const [socket, other] of [
      [clientSocket, memberSocket] as const,
      [memberSocket, clientSocket] as const,
    ]) {
      this.#sockets.add(socket);
      socket.pipe(other);
      // If the member stops, the client reconnects and is routed to another one.
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
    }
  }
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, () => {
      server.off('error', reject);
      resolve();
    });
  });
}
