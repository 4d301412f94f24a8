import { once } from 'node:events';
import type { Socket } from 'node:net';
import { loadTls } from './network-modules.ts';

/** A request cannot close a connection that it does not have yet. */
const handshakeTimeoutMs = 10_000;

let loading: ReturnType<typeof loadAndRepair> | undefined;

/**
 * Loads the agent that sends requests through a proxy's tunnel, and makes it wait for the TLS
 * handshake. Otherwise Node.js takes a quick server's first answer for a stray response, and hangs
 * up. The class itself is changed, because Azure's and Google's libraries create their own agents.
 */
export function loadProxyAgent() {
  loading ??= loadAndRepair();
  return loading;
}

async function loadAndRepair() {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  const { connect } = HttpsProxyAgent.prototype;
  HttpsProxyAgent.prototype.connect = async function (request, options) {
    const socket = await connect.call(this, request, options);
    if (options.secureEndpoint && socket instanceof loadTls().TLSSocket) await handshakeOf(socket);
    return socket;
  };
  return HttpsProxyAgent;
}

async function handshakeOf(socket: Socket): Promise<void> {
  const error = Object.assign(new Error('the TLS handshake timed out'), { code: 'ETIMEDOUT' });
  const timer = setTimeout(() => socket.destroy(error), handshakeTimeoutMs).unref();
  await once(socket, 'secureConnect').finally(() => clearTimeout(timer));
}
