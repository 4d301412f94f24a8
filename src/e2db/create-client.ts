import { isIP, type Socket } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import { Etcd3, type IOptions } from 'etcd3';
import { tlsOptionsLikeEtcd } from './tls-options.ts';

/** The private parts of etcd3 and gRPC that lead to the options of `tls.connect`. */
interface Internals {
  readonly pool: { readonly hosts: readonly { readonly channelCredentials: Credentials }[] };
}

interface Credentials {
  /** Missing before gRPC 1.13. */
  _createSecureConnector?: (...args: unknown[]) => Connector;
}

/** Gets each TCP connection to one address, and adds TLS if that is used. */
interface Connector {
  readonly connectionOptions?: { servername?: string; secureContext: SecureContext };
  connect(socket: Socket): Promise<{ readonly socket: Socket }>;
  /** Called when no channel uses the address any more. */
  destroy(): void;
}

/**
 * Returns a client that accepts the same certificates as etcd, for which etcd3 has no option.
 *
 * It also sends no IP address as the TLS server name. RFC 6066 forbids that, so Node.js throws, but
 * gRPC always does it. The certificate is still verified against the address, which gRPC also
 * passes as `host`.
 *
 * The daemon imports this file too. It lives here because e2db must not depend on the daemon.
 */
export function createClient(options: IOptions): Etcd3 {
  const { rootCertificate: ca, certChain: cert, privateKey: key } = options.credentials ?? {};
  const secureContext =
    options.credentials && createSecureContext(tlsOptionsLikeEtcd({ ca, cert, key }));
  // gRPC does not get the key, because it would fail on some that etcd accepts.
  const client = new Etcd3(
    secureContext ? { ...options, credentials: { rootCertificate: Buffer.alloc(0) } } : options,
  );
  // All hosts of a client and its password login share one credentials object.
  const credentials = (client as unknown as Internals).pool.hosts[0]?.channelCredentials;
  const createConnector = credentials?._createSecureConnector?.bind(credentials);
  if (credentials === undefined || createConnector === undefined) {
    client.close();
    return new Etcd3(options);
  }
  credentials._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    closeUnansweredSockets(connector);
    const socketOptions = connector.connectionOptions;
    if (socketOptions === undefined) return connector;
    if (isIP(socketOptions.servername ?? '') !== 0) delete socketOptions.servername;
    if (secureContext) socketOptions.secureContext = secureContext;
    return connector;
  };
  return client;
}

/**
 * gRPC closes a connection only once the TLS and HTTP/2 handshakes have finished. One to a hung
 * etcd would stay open, and keep the process from exiting.
 */
function closeUnansweredSockets(connector: Connector): void {
  const [connect, destroy] = [connector.connect.bind(connector), connector.destroy.bind(connector)];
  let isDestroyed = false;
  let [tcp, secured]: (Socket | undefined)[] = [];
  connector.connect = async (socket) => {
    // gRPC closes the socket after an error.
    if (isDestroyed) throw new Error('The client was closed.');
    [tcp, secured] = [socket, undefined];
    const result = await connect(socket);
    secured = result.socket;
    return result;
  };
  connector.destroy = () => {
    isDestroyed = true;
    // A connection on which etcd has answered may still have calls to finish.
    if (!secured?.bytesRead) (secured ?? tcp)?.destroy();
    destroy();
  };
}
