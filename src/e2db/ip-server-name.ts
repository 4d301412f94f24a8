import { isIP } from 'node:net';
import type { Etcd3 } from 'etcd3';

/** The private parts of etcd3 and gRPC that lead to the options of `tls.connect`. */
interface Internals {
  readonly pool: { readonly hosts: readonly { readonly channelCredentials: Credentials }[] };
}

interface Credentials {
  /** Missing before gRPC 1.13. */
  _createSecureConnector?: (...args: unknown[]) => {
    readonly connectionOptions?: { servername?: string };
  };
}

/**
 * Stops a new client from sending an IP address as the TLS server name. RFC 6066 forbids that, so
 * Node.js 20 warns and Node.js 26 throws, but gRPC always does it and has no option against it.
 * The certificate is still verified against the address, which gRPC also passes as `host`.
 *
 * The daemon imports this file too. It lives here because e2db must not depend on the daemon.
 */
export function withoutIpServerName(client: Etcd3): Etcd3 {
  // All hosts of a client and its password login share one credentials object.
  const credentials = (client as unknown as Internals).pool.hosts[0]?.channelCredentials;
  const createConnector = credentials?._createSecureConnector?.bind(credentials);
  if (credentials === undefined || createConnector === undefined) return client;
  credentials._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    const options = connector.connectionOptions;
    if (options?.servername !== undefined && isIP(options.servername) !== 0) {
      delete options.servername;
    }
    return connector;
  };
  return client;
}
