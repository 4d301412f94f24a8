import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** Bounds the bytes under way in one direction, like Linux's largest default TCP window. */
const windowBytes = 6 * 1024 * 1024;

/**
 * Starts a TCP proxy that makes a server on loopback seem distant. It listens on a free port of the
 * server's own address, so that the server's certificate stays valid.
 */
export async function startDelayingProxy(targetUrl: string, roundTripMs: number) {
  const { protocol, hostname: host, port } = new URL(targetUrl);
  const options = { noDelay: true, allowHalfOpen: true };
  const sockets = new Set<Socket>();
  const server = createServer(options, (client) => {
    const upstream = connect({ host, port: Number(port), ...options });
    for (const socket of [client, upstream])
      sockets.add(socket.on('close', () => sockets.delete(socket)));
    forward(client, upstream, roundTripMs / 2);
    forward(upstream, client, roundTripMs / 2);
  });
  await once(server.listen(0, host), 'listening');
  return {
    url: `${protocol}//${host}:${(server.address() as AddressInfo).port}`,
    stop() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Timers of the same length fire in the order of their creation, so the bytes stay in order. */
function forward(from: Socket, to: Socket, delayMs: number): void {
  let bytesUnderWay = 0;
  const deliver = (chunk: Buffer) =>
    to.write(chunk, () => {
      bytesUnderWay -= chunk.length;
      if (bytesUnderWay < windowBytes) from.resume();
    });
  from.on('data', (chunk: Buffer) => {
    bytesUnderWay += chunk.length;
    if (bytesUnderWay >= windowBytes) from.pause();
    setTimeout(deliver, delayMs, chunk);
  });
  from.on('end', () => setTimeout(() => to.end(), delayMs));
  from.on('error', () => setTimeout(() => to.destroy(), delayMs));
}
