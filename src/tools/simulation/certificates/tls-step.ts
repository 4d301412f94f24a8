import { schemesOf } from '../../../base/config/listeners.ts';
import type { NodeConfig, TlsFiles } from '../../../base/config/node-config.ts';

/** A node's step in the migration from plain HTTP to TLS, as set by its options. */
export type TlsStep = 'plain' | 'prepare' | 'switch' | 'done';

/** Returns the configuration of a plain HTTP node at this migration step. */
export function configAt(step: TlsStep, plain: NodeConfig): NodeConfig {
  if (step === 'plain') return plain;
  const tls = filesOf(step === 'done' ? null : step);
  const { served, advertised } = schemesOf(tls);
  const withScheme = (scheme: string, url: string) => url.replace(/^http:/, `${scheme}:`);
  const { clientAdvertise, peerAdvertise } = plain.urls;
  const peer = withScheme(advertised, peerAdvertise);
  return {
    ...plain,
    tls,
    urls: {
      clientListen: served.map((scheme) => withScheme(scheme, clientAdvertise)),
      clientAdvertise: withScheme(advertised, clientAdvertise),
      peerListen: [peer],
      peerAdvertise: peer,
    },
  };
}

/** These files are never read, because certificates are not simulated. */
function filesOf(migration: TlsFiles['migration']): TlsFiles {
  const pair = { certFile: '/etc/e2d/node.crt', keyFile: '/etc/e2d/node.key' };
  const caFile = '/etc/e2d/ca.crt';
  return {
    caCertFile: caFile,
    peerCaCertFile: caFile,
    clientCertAuth: true,
    server: pair,
    peer: pair,
    client: pair,
    migration,
  };
}
