import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

const allocatedPorts = new Set<number>();

/**
 * Returns a port for another process to listen on. Port 0 is not safe: the kernel may give that
 * port to the next caller or to an outgoing connection before the process binds it.
 */
export async function freePort(address = '127.0.0.1'): Promise<number> {
  for (;;) {
    const port = randomInt(10_000, 32_768);
    if (allocatedPorts.has(port)) continue;
    allocatedPorts.add(port);
    const server = createServer().listen(port, address);
    try {
      await once(server, 'listening');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') continue;
      throw error;
    }
    await once(server.close(), 'close');
    return port;
  }
}
