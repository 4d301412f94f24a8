import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { loadTls } from '../../base/http/network-modules.ts';
import { tlsOptionsLikeEtcd } from '../../e2db/tls-options.ts';
import type { RemoteNode } from './remote-node.ts';

/**
 * Connects over TLS. Trusts only certificates that the given CA issued for the requested host.
 * Throws `E2D_TLS_FILE`.
 */
export function connectTo({ host, port, ca, certificate, key }: RemoteNode): TLSSocket {
  const tlsOptions = tlsOptionsLikeEtcd({ ca, cert: certificate, key });
  try {
    // If the CA file held no certificate, Node.js would trust every public CA instead.
    new X509Certificate(ca);
    return loadTls().connect({
      host,
      port,
      ...tlsOptions,
      minVersion: 'TLSv1.2',
      ...(isIP(host) === 0 ? { servername: host } : {}),
    });
  } catch (cause) {
    throw new E2dError(`Cannot load --ca-cert, --client-cert and --client-key: ${textOf(cause)}.`, {
      code: 'E2D_TLS_FILE',
      remedy: 'Pass PEM files: the CA certificate, a client certificate and its matching key.',
      cause,
    });
  }
}

/** Converts a failed TLS connection into an error for the operator. */
export function remoteConnectionError(address: string, cause: NodeJS.ErrnoException): E2dError {
  const { code = '' } = cause;
  if (code === 'ECONNREFUSED') {
    return new E2dError(`Connection refused at ${address}.`, {
      code: 'E2D_NOT_RUNNING',
      remedy: 'Check the address, and that e2d is running there with --control-addr.',
      cause,
    });
  }
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
    return new E2dError(`The server at ${address} does not use TLS.`, {
      code: 'E2D_CONTROL_FAILED',
      remedy: 'Check that --endpoint uses the port of --control-addr, not an etcd port.',
      cause,
    });
  }
  if (/CERT|SIGNATURE|ISSUER|ALTNAME|SELF_SIGNED/.test(code) && !code.startsWith('ERR_SSL_')) {
    return new E2dError(
      `The certificate of the server at ${address} is not trusted: ${textOf(cause)}.`,
      {
        code: 'E2D_CONTROL_UNTRUSTED',
        remedy: 'Check --ca-cert, and that the server certificate includes the host in --endpoint.',
        cause,
      },
    );
  }
  return new E2dError(`Cannot query the node at ${address}: ${textOf(cause)}.`, {
    code: 'E2D_CONTROL_FAILED',
    remedy: 'Check the address, the network and the e2d log on that node.',
    cause,
  });
}
