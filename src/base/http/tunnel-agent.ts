import { once } from 'node:events';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { HttpsProxyAgent } from 'https-proxy-agent';

type Connect = HttpsProxyAgent<string>['connect'];

/**
 * Sends requests through a proxy's tunnel. The library hands the connection over during the TLS
 * handshake. If the server has answered by then, Node.js takes that for a stray response and hangs up.
 */
export class TunnelAgent extends HttpsProxyAgent<string> {
  override async connect(...args: Parameters<Connect>): Promise<Socket> {
    const socket = await super.connect(...args);
    if (socket instanceof TLSSocket && args[1].secureEndpoint) await once(socket, 'secureConnect');
    return socket;
  }
}
