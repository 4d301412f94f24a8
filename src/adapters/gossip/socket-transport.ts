import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { connect, createServer, isIPv6, type Server, type Socket as TcpSocket } from 'node:net';
import { canonicalIp, formatAddress, isUnspecified, type SocketAddress } from './address.ts';
import { GossipError } from './gossip-error.ts';
import type { ByteStream, StreamHandlers, Transport, TransportHandlers } from './transport.ts';

/** Absorbs bursts while the event loop is busy. */
const RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;
/** The most pending connections. They are all accepted at once, which blocks other work. */
const BACKLOG = 64;
/** The attempts to find a free port for port 0, because a free TCP port may be in use for UDP. */
const FREE_PORT_ATTEMPTS = 10;

/** The two sockets of one address. */
interface Listener {
  readonly addr: string;
  readonly udp: UdpSocket;
  readonly server: Server;
}

/** UDP and TCP on one port of each bind address, IPv4 or IPv6; `::` takes both. */
export class SocketTransport implements Transport {
  readonly #bind: SocketAddress;
  readonly #alsoBind: readonly string[];
  readonly #tcpSockets = new Set<TcpSocket>();
  readonly #listeners: Listener[] = [];
  /** Sends to the address family that has no listener. Peers answer at our advertised address. */
  #sender: UdpSocket | undefined;
  #stopped = false;

  constructor(bind: SocketAddress, alsoBind: readonly string[] = []) {
    this.#bind = bind;
    this.#alsoBind = alsoBind;
  }

  async start(handlers: TransportHandlers): Promise<SocketAddress> {
    const port = await this.#open(this.#bind, handlers);
    try {
      for (const addr of this.#alsoBind) await this.#open({ addr, port }, handlers);
    } catch (error) {
      await this.#closeSockets();
      throw error;
    }
    if (this.#stopped) await this.stop();
    return { addr: this.#bind.addr, port };
  }

  sendPacket(to: SocketAddress, bytes: Uint8Array, onError?: (error: Error) => void): void {
    const [first] = this.#listeners;
    if (first === undefined || this.#stopped) return;
    const isMapped = isIPv6(first.addr) && isUnspecified(first.addr) && !isIPv6(to.addr);
    const udp = isMapped ? first.udp : this.#socketFor(to.addr);
    udp.send(bytes, to.port, isMapped ? `::ffff:${to.addr}` : to.addr, (error) => {
      if (error !== null && !this.#stopped) onError?.(error);
    });
  }

  openStream(to: SocketAddress, handlers: StreamHandlers): ByteStream {
    const socket = connect({ host: to.addr, port: to.port, noDelay: true });
    return this.#adopt(socket, () => handlers);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const socket of this.#tcpSockets) socket.destroy();
    await this.#closeSockets();
  }

  async #closeSockets(): Promise<void> {
    const sockets = this.#listeners.splice(0).flatMap(({ udp, server }) => [udp, server]);
    if (this.#sender !== undefined) sockets.push(this.#sender);
    this.#sender = undefined;
    await Promise.all(sockets.map((one) => new Promise<void>((done) => one.close(() => done()))));
  }

  #socketFor(target: string): UdpSocket {
    const listener = this.#listeners.find(({ addr }) => isIPv6(addr) === isIPv6(target));
    if (listener !== undefined) return listener.udp;
    // If the kernel lacks that family, the packet is lost, and a probe continues over TCP.
    this.#sender ??= createUdpSocket(target).on('error', () => undefined);
    return this.#sender;
  }

  /** Listens on one address, and returns the port. */
  async #open(bind: SocketAddress, handlers: TransportHandlers): Promise<number> {
    const server = createServer((socket) => this.#accept(socket, handlers));
    const udp = await listen(server, bind, bind.port === 0 ? FREE_PORT_ATTEMPTS : 1);
    this.#listeners.push({ addr: bind.addr, udp, server });
    udp.on('message', (bytes, from) => {
      handlers.onPacket(bytes, {
        addr: canonicalIp(from.address) ?? from.address,
        port: from.port,
      });
    });
    udp.on('error', (error) => handlers.onProblem(`gossip over UDP: ${error.message}`));
    server.on('error', (error) => handlers.onProblem(`gossip over TCP: ${error.message}`));
    return udp.address().port;
  }

  #accept(socket: TcpSocket, handlers: TransportHandlers): void {
    const { remoteAddress: addr, remotePort: port } = socket;
    if (addr === undefined || port === undefined || this.#stopped) {
      socket.destroy();
      return;
    }
    socket.setNoDelay(true);
    const from = { addr: canonicalIp(addr) ?? addr, port };
    this.#adopt(socket, (stream) => handlers.onStream(stream, from));
  }

  #adopt(socket: TcpSocket, handlersFor: (stream: ByteStream) => StreamHandlers): ByteStream {
    const stream: ByteStream = {
      write: (bytes) => {
        if (!socket.destroyed) socket.write(bytes);
      },
      end: () => socket.end(),
      destroy: () => socket.destroy(),
    };
    this.#tcpSockets.add(socket);
    let problem: string | undefined;
    socket.on('error', (error) => {
      problem = error.message;
    });
    const handlers = handlersFor(stream);
    socket.on('data', (chunk: Buffer) => {
      if (!this.#stopped && !socket.destroyed) handlers.onData(chunk);
    });
    socket.on('close', () => {
      this.#tcpSockets.delete(socket);
      if (!this.#stopped) handlers.onClose(problem);
    });
    return stream;
  }
}

async function listen(server: Server, bind: SocketAddress, attempts: number): Promise<UdpSocket> {
  const { addr, port } = bind;
  try {
    await listenTcp(server, bind);
    const address = server.address();
    const bound = typeof address === 'object' && address !== null ? address.port : port;
    return await listenUdp({ addr, port: bound });
  } catch (error) {
    if (server.listening) await new Promise<void>((resolve) => server.close(() => resolve()));
    if (attempts > 1) return listen(server, bind, attempts - 1);
    throw listenError(bind, error);
  }
}

function listenTcp(server: Server, { addr: host, port }: SocketAddress): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port, backlog: BACKLOG }, () => {
      server.off('error', reject);
      resolve();
    });
  });
}

function createUdpSocket(addr: string): UdpSocket {
  return createSocket({
    type: isIPv6(addr) ? 'udp6' : 'udp4',
    // The destination is always an IP address, so skip the DNS lookup.
    lookup: (host, _options, done) => done(null, host, isIPv6(host) ? 6 : 4),
  });
}

function listenUdp({ addr, port }: SocketAddress): Promise<UdpSocket> {
  return new Promise((resolve, reject) => {
    const socket = createUdpSocket(addr);
    socket.once('error', (error) => {
      socket.close();
      reject(error);
    });
    socket.bind({ address: addr, port }, () => {
      socket.removeAllListeners('error');
      growReceiveBuffer(socket);
      resolve(socket);
    });
  });
}

/** If the system limit is lower, a smaller buffer works too. */
function growReceiveBuffer(socket: UdpSocket): void {
  try {
    socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
  }
}

function listenError(bind: SocketAddress, cause: unknown): GossipError {
  const where = formatAddress(bind);
  const inUse = cause instanceof Error && 'code' in cause && cause.code === 'EADDRINUSE';
  if (inUse) {
    return new GossipError(`the gossip address ${where} is already in use`, {
      code: 'GOSSIP_ADDRESS_IN_USE',
      remedy: 'stop the other process, or choose another gossip port',
      cause,
    });
  }
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new GossipError(`cannot listen for gossip on ${where}: ${reason}`, {
    code: 'GOSSIP_CANNOT_LISTEN',
    remedy: 'use a local address and a port that this user is allowed to bind',
    cause,
  });
}
